/**
 * Starts etcd and enforces the main safety rule: a member may start with an empty data directory only once per cluster
 * bootstrap. The agent authorizes that start by writing a marker file, the first-start permit.
 */

import { observeUntil } from '@etcd-agent/platform';
import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import { type AgentHost, etcdAccount } from '../../host/agent-host.js';
import type { DataPermit, StartReason } from '../../host/plan/data-use.js';
import { retryWithoutReservedSpace } from '../../host/state/reserved-space.js';
import { effectiveSpec } from '../config/effective-spec.js';
import { installConf } from '../config/etcd-files.js';
import { claimDataDir, classifyDataDir, recordDataDir } from '../data/data-dir.js';
import { recordFileSystems, requireWalDisk } from '../data/file-systems.js';
import { quarantineDataDir } from '../data/quarantine-data.js';
import { linkExistingWal, linkNewWal } from '../data/wal-links.js';
import { immediateKillMs } from './stop-deadlines.js';

/** How long to wait for etcd to launch after the service manager has accepted the start request. */
const startMsMax = 5_000;

export type ObtainPermit = (spec: MemberSpec) => Promise<DataPermit<StartReason>>;

/**
 * Starts etcd using the stored member spec, and returns once the service manager accepts the request. Does nothing if
 * etcd is already running. Fails without making changes if:
 * - no member spec is stored for the given bootstrap ID
 * - the data directory does not belong to this agent
 * - the WAL is missing because it was lost or a reset moved the data aside
 */
export async function startEtcd(
  host: AgentHost,
  incarnationId: string,
  /** Throws a Fault if etcd must not start. */
  obtainPermit: ObtainPermit,
): Promise<{ started: boolean }> {
  const { store, files, services, paths } = host;
  const spec = await effectiveSpec(host);
  if (spec === undefined || spec.cluster.bootstrapId !== incarnationId) {
    throw new Fault(
      'refused',
      `this node has not received its configuration for bootstrap ${incarnationId}`,
      'Run coordinator bootstrap again.',
    );
  }
  const state = await services.observe();
  if (state.kind === 'active' || state.kind === 'activating') return { started: false };
  const memory = await host.heal.read();
  const record = await store.dataDirRecord();
  const view = await classifyDataDir(files, spec.etcd, { record, spec });
  const hasWal = view.kind === 'ours' && view.wal.kind === 'present';
  if (!hasWal) {
    const joined = memory.member?.bootstrapId === incarnationId;
    if (joined || (record?.bootstrapId === incarnationId && record.stage !== 'claimed')) {
      throw new Fault(
        'refused',
        `data directory ${spec.etcd.dataDir} no longer contains the data of member ${spec.memberId}: starting etcd without that data would lose acknowledged writes`,
        record?.stage === 'retired'
          ? 'The data was moved aside by --reset. Run coordinator bootstrap --reset to finish the reset and start over.'
          : `The agent will remove and re-add the member: coordinator explain ${spec.node}`,
      );
    }
  }
  const permit = await obtainPermit(spec);
  if (!hasWal) {
    await requireWalDisk(host, spec);
    const owner = await etcdFileOwner(host);
    await claimDataDir(host, spec, owner);
    await linkNewWal(host, spec.etcd, owner);
    await installConf(host, spec, 'new');
    await writeForThisBoot(host, paths.firstStartPermit, spec.memberId);
  }
  await linkExistingWal(files, spec.etcd);
  await recordFileSystems(host, spec.etcd);
  await services.enable();
  await launchEtcd(host, permit);
  return { started: true };
}

/**
 * The only way for the agent to start etcd. It writes the `diskVerified` marker file, without which the service manager
 * refuses the start.
 */
export async function launchEtcd(host: AgentHost, _permit: DataPermit<StartReason>): Promise<void> {
  await writeForThisBoot(host, host.paths.diskVerified, await host.machine.bootId());
  await host.services.start();
  await waitForStartJob(host);
}

/** Writes a marker file. No fsync is needed, because the marker is valid only until the next reboot. */
async function writeForThisBoot(
  { files, paths }: Pick<AgentHost, 'files' | 'paths'>,
  path: string,
  line: string,
): Promise<void> {
  if ((await files.stat(paths.runDir)).kind !== 'directory')
    await files.makeDirectory(paths.runDir, { mode: 0o755 });
  await retryWithoutReservedSpace(
    () => files.writeAtomic(path, `${line}\n`, { mode: 0o644, volatile: true }),
    () => files.remove(paths.runReserve),
  );
}

// Waits for systemd to run the queued start job. Until then, the unit is still inactive, so the agent would conclude
// that etcd had stopped and delete the first-start permit too early.
async function waitForStartJob({ services, clock }: AgentHost): Promise<void> {
  const atRest = ['inactive', 'conditionFailed', 'failed'];
  await observeUntil(
    () => services.observe(),
    ({ kind }) => !atRest.includes(kind),
    { clock, everyMs: 20, untilMs: clock.monotonicMs() + startMsMax },
  );
}

/**
 * Stops etcd and moves its data directory aside. Fails if the data does not belong to the cluster identified by
 * `bootstrapId`. Before the move, the agent records the directory as `retired`, which prevents etcd from starting with
 * an empty data directory under the same bootstrap ID.
 */
export async function quarantine(
  host: AgentHost,
  incarnationId: string,
): Promise<{ movedTo: string | null }> {
  const { store, files, services, paths } = host;
  const [spec, record] = await Promise.all([effectiveSpec(host), store.dataDirRecord()]);
  if (spec === undefined) return { movedTo: null };
  const { dataDir } = spec.etcd;
  const view = await classifyDataDir(files, spec.etcd, { record, spec });
  const isSameIncarnation = view.kind === 'ours' && view.bootstrapId === incarnationId;
  if (view.kind !== 'missing' && view.kind !== 'empty' && !isSameIncarnation) {
    throw new Fault(
      'refused',
      `data directory ${dataDir} was not created by this bootstrap (${incarnationId}) and was left unchanged`,
    );
  }
  await services.stop(immediateKillMs);
  await files.remove(paths.firstStartPermit);
  if (spec.cluster.bootstrapId === incarnationId) await recordDataDir(host, spec, 'retired');
  return { movedTo: isSameIncarnation ? await quarantineDataDir(host, dataDir, incarnationId) : null };
}

/**
 * Returns the owner of etcd's files, or undefined if etcd and the agent run as the same user. Throws a Fault if the
 * etcd account does not exist.
 */
export async function etcdFileOwner(host: AgentHost) {
  const account = await etcdAccount(host);
  if (account.kind === 'missing') {
    throw new Fault(
      'failed',
      `account ${account.name} does not exist on this host`,
      'Install the etcd package.',
    );
  }
  return account.kind === 'account' ? account.owner : undefined;
}
