/**
 * Handles `disk.report`, a read-only request for the state of this node's etcd data. After quorum loss, the reports are
 * used to choose which node to recover from. If etcd responds, the agent queries it using calls that work without
 * quorum. Otherwise, the agent reads etcd's files.
 */
import { basename, dirname, join } from 'node:path';
import {
  BoltError,
  type EtcdAdmin,
  EtcdError,
  isWalSegment,
  type Member,
  type WalTail,
} from '@etcd-agent/etcd';
import { FileError, ignoreErrors, modifiedAt } from '@etcd-agent/platform';
import {
  type DiskReport,
  type MemberSpec,
  type ReportedMember,
  reportedMembersMax,
  reportedQuarantinesMax,
} from '@etcd-agent/protocol';
import { clientCredentials } from '../../certificates/client-certificate.js';
import type { Healer } from '../../heal/healer.js';
import { walTail } from '../../heal/observe/local/local-facts.js';
import type { AgentHost } from '../../host/agent-host.js';
import { activePause } from '../../host/state/heal-store.js';
import { readWal } from '../../member/data/data-dir.js';
import { unmountedWalDisk } from '../../member/data/file-systems.js';
import { quarantinePaths } from '../../member/data/quarantine-data.js';
import { databasePath, databaseReadAttempts, readDatabase } from '../../member/data/read-database.js';
import { usedBytesWithWal } from '../../member/data/wal-links.js';
import { localEndpoint } from '../../member/local-endpoint.js';
import { summarizeService } from '../../member/service/summarize-service.js';
import { summarizeSpec } from '../../reconciler/observe.js';
import { membersOnDisk } from './members-on-disk.js';

/** Timeout for queries to the local etcd, which should respond immediately. */
const responseMsMax = 2_000;

export async function diskReport(node: string, host: AgentHost, healer: Healer): Promise<DiskReport> {
  const [spec, service, memory] = await Promise.all([
    healer.spec(),
    host.services.observe().then(summarizeService),
    host.heal.read(),
  ]);
  const runs = service.kind === 'active' || service.kind === 'activating';
  const etcd =
    spec !== undefined && runs ? await queryEtcd(host, spec, healer) : ({ kind: 'notRunning' } as const);
  const responds = etcd.kind === 'answers';
  const [data, quarantines] = await Promise.all([
    spec === undefined
      ? ({ kind: 'none', why: 'this agent has no data directory configured yet' } as const)
      : readData(host, spec, responds),
    spec === undefined ? [] : findQuarantines(host, spec),
  ]);
  const paused = activePause(memory, host.clock.now().getTime()) !== undefined;
  return {
    node,
    observedAt: host.clock.now().toISOString(),
    spec: summarizeSpec(spec),
    service,
    dataDir: spec?.etcd.dataDir ?? null,
    etcd,
    data,
    quarantines,
    remembered: healer.knownPositions().slice(-32),
    served: healer.served.last() ?? null,
    paused,
  };
}

/**
 * Makes the report include the latest successful linearizable read. The agent records a read only after two later polls
 * have confirmed the member's raft index (see served-reads.ts), and the healing loop's polls are slow without a quorum.
 */
async function confirmLastRead(
  { clock, services }: AgentHost,
  { served }: Healer,
  admin: EtcdAdmin,
): Promise<void> {
  for (let polls = 0; polls < 2; polls++) {
    const started = { at: clock.now(), fromMs: clock.monotonicMs() };
    const service = await services.observe();
    const pid = 'pid' in service ? service.pid : undefined;
    const status = await admin.status().catch(ignoreErrors(EtcdError));
    served.add({ status, list: undefined }, pid, { ...started, untilMs: clock.monotonicMs() });
  }
}

async function queryEtcd(host: AgentHost, spec: MemberSpec, healer: Healer): Promise<DiskReport['etcd']> {
  const credentials = await clientCredentials(host);
  if (credentials === undefined) return { kind: 'silent', why: 'this node has no etcd certificate' };
  const endpoint = await localEndpoint(host, spec);
  let admin: EtcdAdmin | undefined;
  try {
    admin = await host.connectEtcd({ endpoint, ...credentials, deadlineMs: responseMsMax });
    const read = admin.linearizableRead().then(
      () => true,
      () => false,
    );
    const [status, members] = await Promise.all([admin.status(), admin.memberList({ linearizable: false })]);
    await confirmLastRead(host, healer, admin);
    const { raftAppliedIndex, raftIndex } = status;
    // The read could outlast an election, but not an outage that the healing loop has already observed.
    const isQuorumLost =
      status.leader === 'none' && healer.lastAssessment()?.observed.cluster.kind === 'unknown';
    return {
      kind: 'answers',
      version: status.version,
      clusterId: status.clusterId,
      memberId: status.memberId,
      healthy: !isQuorumLost && (await read),
      isLearner: status.isLearner,
      revision: status.revision,
      appliedIndex: raftAppliedIndex === '0' ? raftIndex : raftAppliedIndex,
      term: status.raftTerm,
      members: members.slice(0, reportedMembersMax).map(reported),
    };
  } catch (error) {
    if (error instanceof EtcdError) return { kind: 'silent', why: error.message.slice(0, 1_000) };
    throw error;
  } finally {
    admin?.close();
  }
}

async function readData(host: AgentHost, spec: MemberSpec, responds: boolean): Promise<DiskReport['data']> {
  const { dataDir } = spec.etcd;
  const walDir = join(dataDir, 'member', 'wal');
  try {
    const wal = await readWal(host.files, walDir);
    const unmounted = wal.kind === 'none' ? await unmountedWalDisk(host, spec.etcd) : undefined;
    if (unmounted !== undefined) return { kind: 'unknown', why: unmounted };
    if (wal.kind === 'none') return { kind: 'none', why: `there is no WAL in ${dataDir}` };
    if (wal.kind === 'unreadable') return { kind: 'unknown', why: wal.why };
    const end = await orUnreadable(async () =>
      logTailOf(await walTail(host, dataDir), await newestChange(host, walDir)),
    );
    const database = responds
      ? ({ kind: 'notRead', why: 'etcd is running, so it was queried instead of its database file' } as const)
      : await reportDatabase(host, dataDir, end.kind === 'read' ? end.commit : '0');
    return { kind: 'wal', clusterId: wal.clusterId, memberId: wal.memberId, end, database };
  } catch (error) {
    if (error instanceof FileError) return { kind: 'unknown', why: error.message.slice(0, 1_000) };
    throw error;
  }
}

type LogTail = Extract<DiskReport['data'], { kind: 'wal' }>['end'];

async function orUnreadable(read: () => Promise<LogTail>): Promise<LogTail> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof FileError) return { kind: 'unreadable', why: error.message.slice(0, 1_000) };
    throw error;
  }
}

function logTailOf(tail: WalTail, changed: Date): LogTail {
  switch (tail.kind) {
    case 'position': {
      const { torn, term, commit, lastTerm, lastIndex } = tail;
      return { kind: 'read', torn, term, commit, lastTerm, lastIndex, changedAt: changed.toISOString() };
    }
    case 'empty':
      return { kind: 'unreadable', why: 'the WAL is empty' };
    case 'corrupt':
      return { kind: 'unreadable', why: tail.why };
  }
}

async function newestChange({ files }: AgentHost, walDir: string): Promise<Date> {
  const newest = (await files.list(walDir)).filter(isWalSegment).at(-1)!;
  return modifiedAt(join(walDir, newest));
}

async function reportDatabase(
  host: AgentHost,
  dataDir: string,
  commit: string,
): Promise<Extract<DiskReport['data'], { kind: 'wal' }>['database']> {
  const path = databasePath(dataDir);
  try {
    const status = await host.files.stat(path);
    if (status.kind !== 'file')
      return { kind: 'notRead', why: `${path} is not a regular file (${status.kind})` };
    // A failed read would exclude a member that is applying its WAL from the recovery.
    const backend = await readDatabase(host, dataDir, databaseReadAttempts.once);
    const { revision, consistentIndex } = backend;
    const known = BigInt(consistentIndex) > BigInt(commit) ? consistentIndex : commit;
    const members = await membersOnDisk(host, dataDir, known, backend);
    return {
      kind: 'read',
      bytes: status.size,
      revision,
      consistentIndex,
      members: (members ?? backend.members.map(reported)).slice(0, reportedMembersMax),
      ...(members === undefined ? {} : { membersFrom: 'log' as const }),
    };
  } catch (error) {
    if (error instanceof FileError || error instanceof BoltError)
      return { kind: 'notRead', why: `${path}: ${error.message}`.slice(0, 1_000) };
    throw error;
  }
}

/**
 * Finds quarantined etcd data, which is stored next to the data directory (or inside it, if the directory is a mount
 * point).
 */
export async function findQuarantines(
  { files }: AgentHost,
  { etcd: { dataDir } }: MemberSpec,
): Promise<DiskReport['quarantines']> {
  const { sibling, inside } = quarantinePaths(dataDir, '');
  const locations = [sibling, inside].map((path) => ({ directory: dirname(path), prefix: basename(path) }));
  const found: DiskReport['quarantines'] = [];
  for (const { directory, prefix } of locations) {
    // A recovery needs the rest of the report even if quarantined data is unreadable.
    const names = (await files.list(directory).catch(ignoreErrors(FileError))) ?? [];
    for (const name of names.filter((each) => each.startsWith(prefix))) {
      const path = join(directory, name);
      if ((await files.exists(join(path, 'member')).catch(ignoreErrors(FileError))) === false) continue;
      const wal = await readWal(files, join(path, 'member', 'wal')).catch(ignoreErrors(FileError));
      found.push({
        path,
        at: timeInName(name.slice(prefix.length)),
        bytes: (await usedBytesWithWal(files, path).catch(ignoreErrors(FileError))) ?? 0,
        clusterId: wal?.kind === 'present' ? wal.clusterId : null,
        memberId: wal?.kind === 'present' ? wal.memberId : null,
      });
    }
  }
  return found.sort((a, b) => ((a.at ?? '') < (b.at ?? '') ? -1 : 1)).slice(-reportedQuarantinesMax);
}

/** Parses the timestamp from a quarantine suffix such as 2026-01-31T235959123Z-1a2b3c4d. */
function timeInName(mark: string): string | null {
  const [, day, hour, minute, second, ms] = /^(\d{4}-\d\d-\d\d)T(\d\d)(\d\d)(\d\d)(\d{3})Z/.exec(mark) ?? [];
  return day === undefined ? null : `${day}T${hour}:${minute}:${second}.${ms}Z`;
}

function reported({ id, name, peerURLs, role }: Pick<Member, keyof ReportedMember>): ReportedMember {
  return { id, name, peerURLs: [...peerURLs], role };
}
