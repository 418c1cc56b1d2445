/** Implements `coordinator adopt take`. */
import { systemClock } from '@etcd-agent/platform';
import { rerunCommand } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { ensureEtcdLogin } from '../../../cluster/auth/etcd-login.js';
import { stepsAfterChange } from '../../../cluster/patroni/plan/conflicts.js';
import { newClusterRecord } from '../../../cluster/record/cluster-record.js';
import { nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import { recordInstalledCertificates } from '../../../cluster/revocation/node-ledger.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { formatFindings } from '../../backup/snapshots/snapshot-defects.js';
import { createDependentUnitGate } from '../../rolling/await-dependents.js';
import { downtimeWarning } from '../../rolling/plan/check-restarts.js';
import { runRollingChange } from '../../rolling/rolling-change.js';
import type { AuditedSteps, Change } from '../../runner/change.js';
import { settleCertificateRequests } from '../../security/certificates/issue-node-certificates.js';
import type { ForeignConnection } from '../connect/connection.js';
import { writeTopology } from '../inspect/topology-file.js';
import { issueTakeoverCertificates, storeAdoptedPki } from '../pki/store-pki.js';
import { AdoptionState } from './adoption-state.js';
import { observeTakeover, type TakeoverObservation } from './observe-take.js';
import { OriginalClusterAccess } from './original-cluster-access.js';
import { planTakeover, type TakeoverPlan, type TakeoverRequest } from './plan/plan-take.js';
import { installEtcd, rehearseTakeover, saveVerifiedSnapshot } from './prepare-hosts.js';
import { takeOverNode } from './take-node.js';

export interface TakeoverOptions extends TakeoverRequest {
  readonly connection: ForeignConnection;
  readonly dryRun: boolean;
  readonly yes: boolean;
  /** Where to save the snapshot, if not in the state directory. */
  readonly snapshotFile?: string | undefined;
  /** Where to write the operator's copy of the derived topology. */
  readonly topologyFile: string;
}

export interface TakeoverResult {
  readonly snapshot: string | null;
}

export function takeoverChange(
  context: CommandContext,
  order: TakeoverOptions,
): Change<TakeoverObservation, TakeoverPlan, TakeoverResult> {
  const { connection, dryRun, node } = order;
  const rehearse = async ({ nodes, installs, warnings }: TakeoverPlan, observed: TakeoverObservation) => {
    const ready = nodes.filter((each) => !installs.includes(each));
    const [notes] = await Promise.all([
      rehearseTakeover(context, observed, ready),
      accessTo(connection, observed).requireEqualHashes(),
    ]);
    return [...warnings, ...(observed.pki?.warnings ?? []), ...notes];
  };
  return {
    action: 'adopt take',
    interruptsMembers: true,
    patroniCheck: 'own',
    excludesMaintenance: true,
    duringAdoption: 'allowed',
    observe: (scope) =>
      context.progress.phase('Inspect the cluster and its hosts', () =>
        observeTakeover(context.stateDir, connection, scope, !dryRun),
      ),
    plan(observed) {
      if (node !== undefined) nodeAddressOf(observed.cluster, node, 'adopt take');
      return planTakeover(order, observed);
    },
    outline({ nodes, installs, completes }, { cluster, record, version, pki, taken }) {
      const startsHealing = completes && (nodes.length > 0 || record?.adoption?.stage !== 'taken');
      const steps = [
        ...(installs.length > 0 ? [`install etcd ${version} on ${installs.join(', ')}`] : []),
        ...(taken.length === 0 ? [`store the derived topology, and write it to ${order.topologyFile}`] : []),
        ...(nodes.length > 0 ? ['save a snapshot and test that it can be restored'] : []),
        ...(pki?.steps ?? []),
        ...(nodes.length > 0
          ? [`restart ${nodes.join(', ')} under the agent, one at a time, the leader last`]
          : []),
        ...(startsHealing ? ['start healing'] : []),
      ];
      const question = `${downtimeWarning(cluster.nodeAddresses)}Take ${nodes.join(', ')} of cluster ${cluster.topology.name}?`;
      return {
        steps,
        nodes,
        resume: rerunCommand(),
        confirmation: nodes.length > 0 ? { question } : undefined,
      };
    },
    // Without a prompt, `execute` rehearses before its first step. That saves a second inspection of all hosts.
    ...((dryRun || !order.yes) && { rehearse }),
    async execute(plan, observed, operation) {
      if (order.yes) for (const warning of await rehearse(plan, observed)) context.terminal.show(warning);
      const result = await execute(context, order, plan, observed, operation);
      for (const step of stepsAfterChange(observed.patroniConflicts))
        context.terminal.show(`now, for Patroni: ${step}`);
      return result;
    },
    audit: ({ snapshot }) => ({ after: { snapshot } }),
  };
}

async function execute(
  context: CommandContext,
  { connection, snapshotFile, topologyFile }: TakeoverOptions,
  { nodes, installs, completes }: TakeoverPlan,
  observed: TakeoverObservation,
  operation: AuditedSteps,
): Promise<TakeoverResult> {
  const { progress, cancellation, terminal } = context;
  const { cluster, links, members, taken, pki, topologyText } = observed;
  if (installs.length > 0)
    await operation.step('install etcd', async () => {
      await installEtcd(context, observed, installs);
      for (const warning of await rehearseTakeover(context, observed, installs)) terminal.show(warning);
    });
  const adoption = new AdoptionState(
    cluster,
    taken.length > 0 ? observed.record! : firstRecord(observed),
    links,
  );
  const access = accessTo(connection, observed);
  const linkOf = (node: string) => links.find(({ nodeAddress }) => nodeAddress.name === node)!;
  let snapshot: string | null = null;
  try {
    await operation.step('record the adoption', async () => {
      if (taken.length > 0) return adoption.publish({ stage: 'taking', taken: [...taken] });
      await writeTopology(topologyFile, topologyText, true);
      await adoption.begin(topologyText);
    });
    if (nodes.length > 0) {
      // The snapshot must contain the agents' etcd user, or they could not use a cluster that is restored from it.
      await operation.step('give the agents access', () =>
        ensureEtcdLogin(cluster.state, cluster.topology, links, connection),
      );
      snapshot = await operation.step('save a snapshot', async () => {
        const saved = await saveVerifiedSnapshot(cluster, connection, members, snapshotFile, progress);
        for (const line of formatFindings(saved.file, saved)) terminal.show(line);
        return saved.file;
      });
    }
    const certificates = await operation.step('prepare the certificates', () =>
      progress.phase('Prepare the certificates', async () => {
        if (pki !== undefined) await storeAdoptedPki(cluster, pki, links);
        return settleCertificateRequests(
          nodes.map((node) => issueTakeoverCertificates(cluster, linkOf(node))),
        );
      }),
    );
    await runRollingChange({
      ...{ nodes, operation, cancellation, observe: access.observe, connect: access.connect },
      clock: systemClock,
      dependents: await createDependentUnitGate(context, links),
      verb: 'take',
      moreBlockers: () => [],
      resume: () => rerunCommand(),
      changeMember: (member) =>
        cancellation.protect(`${member.node} is being taken`, () =>
          progress.phase(`Take ${member.node}`, () =>
            takeOverNode(
              { cluster, adoption, access, link: linkOf(member.node) },
              member,
              certificates[nodes.indexOf(member.node)]!,
            ),
          ),
        ),
    });
  } catch (error) {
    // If this cleanup fails too, the record remains, and status names the commands that resume or undo the adoption.
    if (adoption.taken.length === 0) await adoption.abandon(connection).catch(() => {});
    throw error;
  }
  if (completes)
    await operation.step('start healing', async () => {
      await recordInstalledCertificates(cluster.state, links);
      await adoption.publish({ stage: 'taken' });
    });
  return { snapshot };
}

function accessTo(connection: ForeignConnection, { members }: TakeoverObservation): OriginalClusterAccess {
  return new OriginalClusterAccess(
    connection,
    members.map(({ node, id, endpoint }) => ({ node, url: endpoint.url, memberId: id })),
  );
}

/** The IDs are those of the running cluster. The new token is used only if a member is ever started without data. */
function firstRecord({
  cluster,
  clusterId,
  members,
  version,
  links,
  record,
}: TakeoverObservation): ClusterRecord {
  const base = newClusterRecord(cluster, version);
  return {
    ...base,
    clusterId,
    members: base.members.map((each) => ({
      ...each,
      memberId: members.find(({ node }) => node === each.name)!.id,
    })),
    generation: Math.max(record?.generation ?? 0, ...links.map(({ hello }) => hello.generation)) + 1,
    specsSha256: '0'.repeat(64),
    completedAt: base.recordedAt,
    adoption: {
      stage: 'taking',
      taken: [],
      endpoints: members.map(({ node, endpoint }) => ({ node, url: endpoint.url })),
    },
  };
}
