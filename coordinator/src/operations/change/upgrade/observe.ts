/** Collects the upgrade planner's input from every member and its agent. */
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  compareVersions,
  divergesWithAuth,
  type EtcdVersion,
  effectiveQuota,
  minorOf,
  parseEtcdVersion,
} from '@etcd-agent/etcd';
import { ignoreUnknownMethod } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/coordinator.js';
import { refusals } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { agentLevels } from '../../../cluster/agents/ask-agents.js';
import { installedEtcds } from '../../../cluster/agents/etcd-versions.js';
import { requireAgents } from '../../../cluster/agents/plan/require-agents.js';
import { withAccess } from '../../../cluster/auth/with-access.js';
import { combineNodeFailures, type Reached, runOnAllAgents } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import type { MemberState } from '../../../cluster/members/plan/member-states.js';
import type { AdminCredentials } from '../../../cluster/members/probe-members.js';
import { type Maintenance, openMaintenance } from '../../../cluster/record/open-maintenance.js';
import { saveSnapshot } from '../../backup/snapshots/save-snapshot.js';
import { backendOf } from '../../backup/snapshots/snapshot-file.js';
import { stageEtcdOnNodes } from '../../install-etcd/install-on-nodes.js';
import type { Scope } from '../../runner/change.js';
import { downgradeTarget } from './downgrade.js';
import {
  crosses,
  type MemberFacts,
  type StoredMembers,
  type Target,
  type UpgradeFacts,
} from './plan/facts.js';

export interface ObservedUpgrade extends UpgradeFacts {
  readonly maintenance: Maintenance;
  readonly reached: Reached;
}

/**
 * Collects the inputs for the upgrade planner. To avoid uploading etcd again, set `known` to the target returned by an
 * earlier call.
 */
export async function observeUpgrade(
  context: CommandContext,
  scope: Scope,
  snapshot: string | undefined,
  known: Target | undefined,
): Promise<ObservedUpgrade> {
  const maintenance = await openMaintenance(context.stateDir);
  const reached = await scope.agents(maintenance.cluster, maintenance.nodeAddresses);
  return readUpgradeFacts(context, { maintenance, reached }, snapshot, known);
}

/** Like `observeUpgrade`, but uses the given topology and agent connections. */
export async function readUpgradeFacts(
  context: CommandContext,
  { maintenance, reached }: Pick<ObservedUpgrade, 'maintenance' | 'reached'>,
  snapshot: string | undefined,
  known: Target | undefined,
): Promise<ObservedUpgrade> {
  const { cluster, record, credentials } = maintenance;
  if (reached.failures.length > 0) throw combineNodeFailures(reached.failures);
  const levels = await agentLevels(reached);
  // Older agents do not support the requests below.
  requireAgents(levels, 2, 'an upgrade');
  const target = await findTarget(context, maintenance, reached, known);
  const { state, members } = await readMembers({ maintenance, reached, target });
  const needsAuth =
    state.members.some(({ healthy }) => healthy) &&
    (divergesWithAuth(target.version) ||
      members.every(({ running }) => crosses(running, target.version, '3.5.0')));
  return {
    maintenance,
    reached,
    target,
    state,
    members,
    agentLevels: levels,
    options: cluster.topology.etcd.options ?? {},
    archivesLog: cluster.topology.snapshots?.continuous === true,
    quotaBytes: effectiveQuota(cluster.topology.etcd),
    authEnabled: needsAuth ? await withAccess(maintenance, (access) => access.isOn()) : undefined,
    downgradeTarget: await downgradeTarget(state, credentials),
    recorded: record.etcdVersion,
    hasUndeliveredSpec: reached.links.some(({ hello }) => hello.generation < record.generation),
    snapshotExists:
      snapshot !== undefined && (await stat(snapshot).catch(() => undefined))?.isFile() === true,
  };
}

export async function readMembers({
  maintenance,
  reached,
  target,
}: Pick<ObservedUpgrade, 'maintenance' | 'reached' | 'target'>): Promise<
  Pick<UpgradeFacts, 'state' | 'members'>
> {
  const state = await maintenance.observe();
  const members = await runOnAllAgents(reached.links, (link) => {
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
  { cluster }: Maintenance,
  reached: Reached,
  known: Target | undefined,
): Promise<Target> {
  const { install } = cluster.topology.etcd;
  if (install?.from === 'file') {
    if (known?.sha256 === install.sha256) return known;
    const text = await progress.phase('Upload etcd to the hosts', (report) =>
      stageEtcdOnNodes(cluster.state, reached.links, install.sha256, report),
    );
    return { version: parseEtcdVersion(text)!, sha256: install.sha256 };
  }
  const installed = await installedEtcds(reached);
  const [version, ...others] = installed.values();
  if (
    version !== undefined &&
    installed.size === reached.links.length &&
    others.every((each) => compareVersions(each, version) === 0)
  )
    return { version, sha256: undefined };
  throw new Failure({
    exit: 'refused',
    what: 'the hosts have different versions of etcd',
    where: reached.links.map(
      ({ nodeAddress: { name } }) => `${name} has ${installed.get(name)?.text ?? 'none'}`,
    ),
    ...refusals.etcdVersionsDiffer(),
  });
}

async function readMember(
  link: NodeLink,
  member: MemberState,
  to: EtcdVersion,
  credentials: AdminCredentials,
): Promise<MemberFacts> {
  const { node, endpoint, answers } = member;
  const isDown = !answers && (await isDownWithData(link));
  const [disk, { etcd, installed }] = await Promise.all([
    answers || isDown ? link.call('etcd.upgradeFacts', {}) : undefined,
    link.call('install.look', {}),
  ]);
  const running = parseEtcdVersion(member.version ?? (etcd.kind === 'found' ? etcd.version : ''));
  if (running === undefined)
    throw new Failure({
      exit: 'refused',
      what: `cannot determine the etcd version of ${node}`,
      ...refusals.memberUnhealthy({ node }),
    });
  const served = answers ? await servedV2Keys(endpoint, running, credentials) : undefined;
  return {
    node,
    running,
    program: installed?.sha256 ?? 'package',
    isDown,
    fileBytes: member.fileBytes ?? 0,
    freeBytes: disk?.freeBytes ?? 0,
    storedMembers: crosses(running, to, '3.6.0')
      ? await storedMembers(link, endpoint, credentials)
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
async function storedMembers(
  link: NodeLink,
  endpoint: string,
  credentials: AdminCredentials,
): Promise<StoredMembers> {
  try {
    const { members } =
      (await ignoreUnknownMethod(link.call('etcd.storedMembers', {}))) ??
      (await fromSnapshot(link.nodeAddress.name, endpoint, credentials));
    return { kind: 'read', rows: members };
  } catch (error) {
    return { kind: 'unknown', why: (error as Error).message };
  }
}

/** Reads the stored member list from a snapshot of the member's database. This is a fallback for older agents. */
async function fromSnapshot(node: string, endpoint: string, credentials: AdminCredentials) {
  const directory = await mkdtemp(join(tmpdir(), 'etcd-upgrade-'));
  try {
    const { file } = await saveSnapshot({
      node,
      endpoint,
      credentials,
      directory,
      nameOf: () => 'db',
      onProgress: () => {},
    });
    return await backendOf(file);
  } finally {
    await rm(directory, { recursive: true, force: true });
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
