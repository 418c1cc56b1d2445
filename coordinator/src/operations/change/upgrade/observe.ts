/** Collects the upgrade planner's input from every member and its agent. */

import { stat } from 'node:fs/promises';
import {
  compareVersions,
  divergesWithAuth,
  type EtcdVersion,
  effectiveQuota,
  minorOf,
  parseEtcdVersion,
} from '@etcd-agent/etcd';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { installedEtcdVersions } from '../../../cluster/agents/etcd-versions.js';
import { withAuthClient } from '../../../cluster/auth/auth-state.js';
import { type AgentConnections, combineNodeFailures, runOnAllAgents } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import type { MemberState } from '../../../cluster/members/plan/member-states.js';
import type { AdminCredentials } from '../../../cluster/members/probe-members.js';
import { observePatroni } from '../../../cluster/patroni/observe-patroni.js';
import { type MaintenanceContext, openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { provideEtcdFile } from '../../install-etcd/etcd-source.js';
import { stageEtcdOnNodes } from '../../install-etcd/install-on-nodes.js';
import { refuseHiddenFiles } from '../../rolling/plan/check-restarts.js';
import type { ResourceScope } from '../../runner/change.js';
import { downgradeTarget } from './downgrade.js';
import { commonInstalledVersion } from './plan/installed-version.js';
import {
  crossesVersion,
  type MemberUpgradeFacts,
  type StoredMembers,
  type UpgradeFacts,
  type UpgradeTarget,
} from './plan/upgrade-facts.js';

export interface UpgradeObservation extends UpgradeFacts {
  readonly maintenance: MaintenanceContext;
  readonly connections: AgentConnections;
}

/**
 * Collects the inputs for the upgrade planner. To avoid uploading etcd again, set `known` to the target returned by an
 * earlier call.
 */
export async function observeUpgrade(
  context: CommandContext,
  scope: ResourceScope,
  snapshot: string | undefined,
  known: UpgradeTarget | undefined,
): Promise<UpgradeObservation> {
  const maintenance = await openMaintenanceContext(context.stateDir);
  const connections = await scope.agents(maintenance.cluster, maintenance.nodeAddresses);
  return readUpgradeFacts(context, { maintenance, connections }, snapshot, known);
}

/** Like `observeUpgrade`, but uses the given topology and agent connections. */
export async function readUpgradeFacts(
  context: CommandContext,
  { maintenance, connections }: Pick<UpgradeObservation, 'maintenance' | 'connections'>,
  snapshot: string | undefined,
  known: UpgradeTarget | undefined,
): Promise<UpgradeObservation> {
  const { cluster, record, credentials } = maintenance;
  if (connections.failures.length > 0) throw combineNodeFailures(connections.failures);
  const hidden = await runOnAllAgents(connections.links, async (link) => {
    const { node, waiting } = await link.call('node.observe', { etcd: 'leave' });
    return waiting.some(({ rule }) => rule === 'filesHidden') ? [node] : [];
  });
  refuseHiddenFiles(hidden.flat(), 'the members cannot be upgraded now');
  const target = await findTarget(context, maintenance, connections, known);
  const { state, members } = await readUpgradeMembers({ maintenance, connections, target });
  const needsAuth =
    state.members.some(({ healthy }) => healthy) &&
    (divergesWithAuth(target.version) ||
      members.every(({ running }) => crossesVersion(running, target.version, '3.5.0')));
  return {
    maintenance,
    connections,
    target,
    state,
    members,
    archivesLog: cluster.topology.snapshots?.continuous === true,
    quotaBytes: effectiveQuota(cluster.topology.etcd),
    authEnabled: needsAuth ? await withAuthClient(maintenance, (access) => access.isOn()) : undefined,
    downgradeTarget: await downgradeTarget(state, credentials),
    patroni: members.some(({ running }) => compareVersions(running, target.version) !== 0)
      ? await observePatroni(cluster, state.members)
      : undefined,
    recorded: record.etcdVersion,
    hasUndeliveredSpec: connections.links.some(({ hello }) => hello.generation < record.generation),
    snapshotExists:
      snapshot !== undefined && (await stat(snapshot).catch(() => undefined))?.isFile() === true,
  };
}

export async function readUpgradeMembers({
  maintenance,
  connections,
  target,
}: Pick<UpgradeObservation, 'maintenance' | 'connections' | 'target'>): Promise<
  Pick<UpgradeFacts, 'state' | 'members'>
> {
  const state = await maintenance.observe();
  const members = await runOnAllAgents(connections.links, (link) => {
    const member = state.members.find(({ node }) => node === link.nodeAddress.name)!;
    return readMember(link, member, target.version, maintenance.credentials);
  });
  return { state, members };
}

/**
 * Determines the etcd version to upgrade to. If the topology specifies an archive, the version can be determined only
 * by running the binary. The archive is therefore first unpacked on the hosts, alongside the active etcd.
 */
async function findTarget(
  { progress }: CommandContext,
  { cluster }: MaintenanceContext,
  connections: AgentConnections,
  known: UpgradeTarget | undefined,
): Promise<UpgradeTarget> {
  const { install } = cluster.topology.etcd;
  if (install?.from === 'file' && known?.sha256 === install.sha256) return known;
  if (install?.from === 'release' && known?.version.text === install.version) return known;
  const sha256 = await provideEtcdFile(progress, cluster.state, install, connections.links);
  if (sha256 !== undefined) {
    const text = await progress.phase('Upload etcd to the hosts', (report) =>
      stageEtcdOnNodes(cluster.state, connections.links, sha256, report),
    );
    return { version: parseEtcdVersion(text)!, sha256 };
  }
  const nodes = connections.links.map(({ nodeAddress }) => nodeAddress.name);
  const version = commonInstalledVersion(nodes, await installedEtcdVersions(connections));
  return { version, sha256: undefined };
}

async function readMember(
  link: NodeLink,
  member: MemberState,
  to: EtcdVersion,
  credentials: AdminCredentials,
): Promise<MemberUpgradeFacts> {
  const { node, endpoint, responds } = member;
  const isDown = !responds && (await isDownWithData(link));
  const [disk, { etcd }] = await Promise.all([
    responds || isDown ? link.call('etcd.upgradeFacts', {}) : undefined,
    link.call('install.look', {}),
  ]);
  const running = parseEtcdVersion(member.version ?? (etcd.kind === 'found' ? etcd.version : ''));
  if (running === undefined)
    throw new Failure({
      exit: 'refused',
      what: `cannot determine the etcd version of ${node}`,
      ...refusalAdvice.memberUnhealthy({ node }),
    });
  const served = responds ? await servedV2Keys(endpoint, running, credentials) : undefined;
  return {
    node,
    running,
    isDown,
    fileBytes: member.fileBytes ?? 0,
    freeBytes: disk?.freeBytes ?? 0,
    storedMembers: crossesVersion(running, to, '3.6.0')
      ? await storedMembers(link)
      : { kind: 'unknown', why: 'not requested' },
    v2Keys: served ?? disk?.v2Keys ?? null,
    v2Requests: disk?.v2Requests ?? null,
  };
}

/**
 * Whether the member is down but still has its data. This queries the agent, because a member that the coordinator
 * cannot reach may still be running.
 */
async function isDownWithData(link: NodeLink): Promise<boolean> {
  const [{ dataDir, etcd }, { repair }] = await Promise.all([
    link.call('node.observe', {}),
    link.call('heal.status', {}),
  ]);
  return (
    etcd.kind !== 'answering' && repair === null && dataDir.kind === 'ours' && dataDir.wal.kind === 'present'
  );
}

/**
 * Reads the member list from a member's database. This copy of the list may be out of date, because etcd 3.5 does not
 * rely on it.
 */
async function storedMembers(link: NodeLink): Promise<StoredMembers> {
  try {
    const { members } = await link.call('etcd.storedMembers', {});
    return { kind: 'read', rows: members };
  } catch (error) {
    return { kind: 'unknown', why: (error as Error).message };
  }
}

const limits = { msMax: 10_000, bytesMax: 64 * 1024 * 1024 };

interface V2Node {
  readonly nodes?: readonly V2Node[];
}

/**
 * Counts the v2 keys on an etcd 3.3 member. Returns undefined for later versions. Throws Failure if the request fails.
 *
 * Only etcd 3.3 enables that API by default.
 */
async function servedV2Keys(
  endpoint: string,
  version: EtcdVersion,
  credentials: AdminCredentials,
): Promise<number | undefined> {
  if (minorOf(version) !== '3.3') return undefined;
  const text = await etcdNetwork
    .getText(`${endpoint}/v2/keys/?recursive=true`, credentials, limits)
    .catch((error: Error) => {
      throw new Failure(
        {
          exit: 'failed',
          what: `cannot check ${endpoint} for keys in the etcd v2 API: ${error.message}`,
          next: `${coordinator()} status`,
        },
        { cause: error },
      );
    });
  const { node } = JSON.parse(text || '{}') as { node?: V2Node };
  return countAll(node?.nodes);
}

/** Counts v2 keys recursively. Empty directories are included, because they also prevent etcd 3.6 from starting. */
function countAll(nodes: readonly V2Node[] = []): number {
  return nodes.reduce((sum, each) => sum + Math.max(1, countAll(each.nodes)), 0);
}
