/** Inspects the hosts over ssh. Changes nothing, and works without a state directory. */

import { acceptsConnections } from '@etcd-agent/platform';
import { isLaterBuild } from '@etcd-agent/protocol';
import pMap from 'p-map';
import { rerunCommand } from '../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { combineNodeFailures } from '../../cluster/link/connect.js';
import { readNodeRecord } from '../../cluster/link/node-records.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { version } from '../../version.js';
import type { InstallTarget } from '../setup/install-agent/context.js';
import { desiredHostStateFor } from '../setup/install-agent/desired-state.js';
import { hostFailure, probeHost, probeStorage } from '../setup/install-agent/install-host.js';
import type { DesiredHostState } from '../setup/install-agent/plan/plan.js';
import { observeLostMember, queryAgentVersion } from './lost-host.js';
import {
  type HostFacts,
  type HostSetupPlan,
  planAgentUpgrade,
  planHostReplacement,
  planHostSetup,
} from './plan/plan-host.js';
import {
  enrolledHostFailure,
  hostBlocker,
  memberBlocker,
  unconfirmedBlocker,
} from './plan/plan-replacement.js';
import type { ConvergeRequest, SshAccess } from './request.js';

const connectMsMax = 2_000;

interface HostsRequest extends SshAccess {
  readonly file: string | undefined;
  readonly reading: Pick<Cluster, 'topology'>;
  /** If set, lost hosts are detected, and removed nodes are inspected only for that purpose. */
  readonly replacement?: ConvergeRequest['replacement'];
}

export interface StoredCluster {
  readonly cluster: Cluster;
  readonly record: ClusterRecord | undefined;
}

/** An enrolled host whose agent cannot be upgraded or started. */
export interface SkippedHost {
  readonly node: string;
  readonly failure: Failure;
}

/** Returns the work for each host that needs ssh. Throws a Failure that lists every new host that cannot be used. */
export async function inspectHosts(
  { progress, cancellation }: CommandContext,
  request: HostsRequest,
  targets: readonly InstallTarget[],
  stored: StoredCluster | undefined,
): Promise<{ readonly hosts: HostSetupPlan[]; readonly notUpdated: SkippedHost[] }> {
  const results = await progress.phase('Inspect the hosts', () =>
    cancellation.abortable((signal) =>
      pMap(
        targets,
        (target) =>
          inspectHost(target, request, stored, signal).catch((error: unknown) => hostFailure(target, error)),
        { concurrency: request.parallel },
      ),
    ),
  );
  const failures = results.flatMap((failure, at) =>
    failure instanceof Failure ? [{ nodeAddress: targets[at]!.nodeAddress, failure }] : [],
  );
  if (failures.length > 0)
    throw (
      failures.find(({ failure }) => failure.parts.exit === 'interrupted')?.failure ??
      combineNodeFailures(failures)
    );
  const found = results.flatMap((result) => (result instanceof Failure ? [] : (result ?? [])));
  return {
    hosts: found.filter((each) => 'steps' in each),
    notUpdated: found.filter((each) => 'failure' in each),
  };
}

/** Whether an operator has removed the member of a node that the stored topology still lists. */
export function isRemovedNode(stored: StoredCluster | undefined, node: string): boolean {
  return (
    stored?.record?.unwanted.includes(node) === true &&
    stored.cluster.topology.nodes.some(({ name }) => name === node)
  );
}

async function inspectHost(
  target: InstallTarget,
  request: HostsRequest,
  stored: StoredCluster | undefined,
  signal: AbortSignal,
): Promise<HostSetupPlan | SkippedHost | undefined> {
  const { file, packages, settings, replacement } = request;
  const { topology } = request.reading;
  const { name, address, agentPort, clientPort, peerPort } = target.nodeAddress;
  const source = { kind: 'files', files: packages, keepsAgent: true } as const;
  const hasPackage = packages.length > 0;
  const bootstrapped = stored?.record?.completedAt !== undefined;
  const desired =
    stored === undefined
      ? { cluster: topology.name, node: name, source, enrolled: false, tokenOut: undefined, bootstrapped }
      : await desiredHostStateFor(target, { cluster: stored.cluster, source, bootstrapped });
  const isEnrolled = stored !== undefined && (await readNodeRecord(stored.cluster.state, name)) !== undefined;
  const isSettled = isEnrolled && desired.tokenOut === undefined;
  const mayBeLost = replacement !== undefined && bootstrapped && isSettled;
  const isRemoved = replacement !== undefined && isRemovedNode(stored, name);
  // No problem with such a host may block the other changes.
  const isOptional = isSettled || isRemoved;
  const mayUpdate = isSettled && hasPackage && !isRemoved;
  const running = isSettled ? await queryAgentVersion(stored.cluster, target.nodeAddress) : undefined;
  if (running !== undefined)
    return isRemoved ? undefined : inspectRunningAgent(target, request, { running, desired }, signal);
  if (isOptional && !mayBeLost && !mayUpdate) return undefined;

  const isListening = (port: number) => acceptsConnections(address, port, connectMsMax);
  const probed = await probeHost(target, { settings, signal }).catch(async (error: unknown) => {
    if (signal.aborted || !(error instanceof Failure)) throw error;
    if (isOptional) return undefined;
    // The operator may have delivered the join token manually. In that case, `bootstrap` enrols the node without ssh.
    if (desired.tokenOut !== undefined && (await isListening(agentPort))) return undefined;
    const next = [
      error.parts.next ?? [],
      'to enrol hosts without ssh, follow docs/guides/manual-stages.md#without-ssh',
    ]
      .flat()
      .join('\n');
    throw new Failure({ ...error.parts, next }, { cause: error });
  });
  if (probed === undefined) return undefined;
  const ports = desired.enrolled ? [] : [clientPort, peerPort];
  const open = await Promise.all(ports.map(isListening));
  const facts = {
    ...probed,
    desired,
    hasPackage,
    installsEtcd: topology.etcd.install !== undefined,
    clusterId: stored?.record?.clusterId,
    addedBy: stored?.cluster.nodeAddresses.some((node) => node.name === name) ? undefined : file,
    busyPorts: ports.filter((_, at) => open[at]),
  };
  const { status } = probed.probe;
  const lacksIdentity =
    status.kind === 'absent' || (status.kind === 'known' && status.identity === undefined);
  // The new host of an unfinished replacement has taken the node's identity, so its previous host needs a token, too.
  if (mayBeLost && isPreviousHost(stored, target.nodeAddress, probed)) return planHostReplacement(facts);
  if (!mayBeLost || !lacksIdentity) {
    if (!isOptional) return planHostSetup(facts);
    if (mayUpdate) return Promise.try(planHostSetup, facts).catch(skipHost(name, signal));
    const notReplaced = isRemoved ? enrolledHostFailure(name, probed.probe) : undefined;
    return notReplaced && { node: name, probe: probed.probe, steps: [], notReplaced };
  }
  try {
    const plan = await inspectLostHost(target, request, stored!.cluster, facts, signal);
    return plan.replaces || mayUpdate ? plan : undefined;
  } catch (error) {
    if (signal.aborted || !(error instanceof Failure)) throw error;
    return { node: name, probe: probed.probe, steps: [], notReplaced: error };
  }
}

function isPreviousHost(
  { cluster, record }: StoredCluster,
  { name, address }: NodeAddress,
  { probe: { status } }: Pick<HostFacts, 'probe'>,
): boolean {
  return (
    status.kind === 'known' &&
    status.hasMember === true &&
    status.identity?.node === name &&
    status.identity.cluster === cluster.topology.name &&
    record?.replaces.some(({ node }) => node === name) === true &&
    cluster.nodeAddresses.some((node) => node.name === name && node.address !== address)
  );
}

/** Uses ssh only if the agent is older than a package. */
async function inspectRunningAgent(
  target: InstallTarget,
  { packages, settings }: HostsRequest,
  { running, desired }: { readonly running: string; readonly desired: DesiredHostState },
  signal: AbortSignal,
): Promise<HostSetupPlan | SkippedHost | undefined> {
  const { node } = desired;
  if (packages.length === 0 && isLaterBuild(version, running)) {
    const what = `this coordinator (${version}) is newer, but contains no agent package`;
    return { node, failure: new Failure({ exit: 'refused', what, next: rerunCommand('--package FILE') }) };
  }
  if (!packages.some((file) => isLaterBuild(file.version, running))) return undefined;
  return probeHost(target, { settings, signal })
    .then(({ probe }) => planAgentUpgrade(probe, { ...desired, source: { kind: 'files', files: packages } }))
    .catch(skipHost(node, signal));
}

function skipHost(node: string, signal: AbortSignal): (error: unknown) => SkippedHost {
  return (failure) => {
    if (signal.aborted || !(failure instanceof Failure)) throw failure;
    return { node, failure };
  };
}

/** Plans the replacement of a host that has no agent identity. If that is not safe, the usual refusals apply. */
async function inspectLostHost(
  target: InstallTarget,
  { settings, replacement }: HostsRequest,
  cluster: Cluster,
  facts: HostFacts,
  signal: AbortSignal,
): Promise<HostSetupPlan> {
  const { name, address } = target.nodeAddress;
  const plan = planHostReplacement(facts);
  const [member, storage] = await Promise.all([
    observeLostMember(cluster, name),
    probeStorage(target, { settings, signal }, facts.probe),
  ]);
  const blocker =
    memberBlocker(member, address) ??
    hostBlocker(name, { runsEtcd: facts.probe.runsEtcd === true, storage }) ??
    (replacement === 'unconfirmed' ? unconfirmedBlocker(cluster.topology.name) : undefined);
  if (blocker === undefined) return { ...plan, wasDrained: member.isDrained };
  try {
    // An agent that was only uninstalled finds its identity again, and its etcd has kept running.
    return planHostSetup(facts);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new Failure({ ...error.parts, ...blocker }, { cause: error });
  }
}
