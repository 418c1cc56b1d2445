/** Takes one node and verifies its member. If anything fails, restores the previous configuration of that node. */
import { observeUntil, systemClock } from '@etcd-agent/platform';
import { Failure } from '../../../base/failure.js';
import { isResponseLost, toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { observeMembers } from '../../../cluster/members/observe-members.js';
import type { MemberState } from '../../../cluster/members/plan/member-states.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { IssuedNodeCertificates } from '../../security/certificates/issue-node-certificates.js';
import type { AdoptionState } from './adoption-state.js';
import { memberSwitchMsMax, observeAdoptionAgents } from './observe-agents.js';
import type { OriginalClusterAccess } from './original-cluster-access.js';

/** The agent has already seen the member serve requests, so this only has to outlast an election. */
const verifyMsMax = 20_000;
/** Includes the time that a kubelet needs to notice the manifest and start the pod. */
const restoredMsMax = 180_000;

export interface NodeTakeoverContext {
  readonly cluster: Cluster;
  readonly adoption: AdoptionState;
  readonly access: OriginalClusterAccess;
  readonly link: NodeLink;
}

export async function takeOverNode(
  change: NodeTakeoverContext,
  before: MemberState,
  certificates: IssuedNodeCertificates['certificates'],
): Promise<void> {
  const { adoption, link } = change;
  const { name } = link.nodeAddress;
  const specs = await adoption.save({ taken: [...adoption.taken, name] });
  try {
    await link
      .call('adopt.take', { spec: specs.find(({ node }) => node === name)!, certificates }, memberSwitchMsMax)
      .catch(async (error: unknown) => {
        if (!isResponseLost(error)) throw error;
        const { statuses } = await observeAdoptionAgents({ links: [link], failures: [] });
        if (statuses.get(name)?.stage !== 'taken') throw error;
      });
    await verify(change, before);
  } catch (error) {
    const { parts } = error instanceof Failure ? error : toNodeFailure(link.nodeAddress, error);
    const outcome = await rollBackNodeTakeover(change).then(
      () => `${name} runs with its previous configuration again`,
      (second: Error) =>
        `cannot confirm that ${name} runs with its previous configuration: ${second.message}`,
    );
    const exit = parts.exit === 'refused' ? 'failed' : parts.exit;
    throw new Failure({ ...parts, exit, where: [...(parts.where ?? []), outcome] }, { cause: error });
  }
  // The other agents learn about this one. After the last node, they do so when healing starts.
  const { length } = adoption.taken;
  if (length > 1 && length < change.cluster.nodeAddresses.length) await adoption.publish({});
}

/** Restores the previous configuration of a node. Unless `waits` is false, also waits until its member is healthy. */
export async function rollBackNodeTakeover(
  { adoption, access, link }: NodeTakeoverContext,
  waits = true,
): Promise<void> {
  const { name } = link.nodeAddress;
  await link.call('adopt.undo', {}, memberSwitchMsMax).catch((error: unknown) => {
    throw toNodeFailure(link.nodeAddress, error);
  });
  await adoption.publish({ taken: adoption.taken.filter((node) => node !== name) });
  const member = await access.waitUntilHealthy(name, waits ? restoredMsMax : 0);
  if (waits && !member.healthy)
    throw new Failure({
      exit: 'degraded',
      what: `${name} has its previous configuration, but its member is not healthy`,
      where: [member.why],
      next: `on ${name}, read the log of the previous unit or static pod`,
    });
}

async function verify(
  { cluster, access, link: { nodeAddress } }: NodeTakeoverContext,
  before: MemberState,
): Promise<void> {
  const { name } = nodeAddress;
  const fail = (what: string, why: string) =>
    new Failure({ exit: 'failed', what: `${name} ${what}`, where: [why] });
  const credentials = await readAdminCredentials(cluster.state);
  const untilMs = systemClock.monotonicMs() + verifyMsMax;
  const member = await access.waitUntilHealthy(name, verifyMsMax);
  if (!member.healthy) throw fail('no longer serves the original URL and credentials', member.why);
  if (member.memberId !== before.memberId || member.version !== before.version)
    throw fail('has changed its identity', `it is now member ${member.memberId} with etcd ${member.version}`);
  const [own] = await Promise.all([
    observeUntil(
      async () => (await observeMembers([nodeAddress], credentials)).members[0]!,
      ({ healthy }) => healthy,
      { clock: systemClock, everyMs: 200, untilMs },
    ),
    access.requireEqualHashes(),
  ]);
  if (!own.healthy) throw fail("does not accept the coordinator's credentials", own.why);
}
