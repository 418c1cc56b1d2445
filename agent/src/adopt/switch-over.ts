/**
 * Replaces the previous launcher and configuration of a running etcd with the agent's. The previous etcd is stopped and
 * prevented from starting before any of its files change, so after a power failure it starts either with all of its own
 * files or not at all. In the second case, the agent finds the journal and runs `rollBackTakeover`.
 */

import { dirname, join } from 'node:path';
import { type Files, observeUntil } from '@etcd-agent/platform';
import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { decideDataUse, requirePermit } from '../host/plan/data-use.js';
import { installConf } from '../member/config/etcd-files.js';
import { recordDataDir } from '../member/data/data-dir.js';
import { walParentName, walPathOf } from '../member/data/wal-links.js';
import { etcdUnit } from '../member/service/etcd-unit.js';
import { etcdFileOwner, startEtcd } from '../member/service/start-etcd.js';
import { gracefulStopMsMax } from '../member/service/stop-deadlines.js';
import {
  adoptionBackupPath,
  adoptionDirectory,
  type PreviousLauncher,
  readTakeoverJournal,
  replacedLaunchers,
  saveTakeoverJournal,
  type TakeoverJournal,
} from './journal.js';
import { managedStatePaths } from './managed-member.js';
import { chownData, dataOwners, savePath } from './saved-paths.js';
import { type AdoptionSystem, managedUnitName } from './system.js';
import {
  blockingDropInPath,
  blockUnit,
  conflictingDropIns,
  foreignUnitName,
  isMasked,
  managedUnitPaths,
  unitLinks,
  unitMaskPath,
} from './unit-files.js';

/** The kubelet reads its manifests every 20 s, and gives a pod 30 s to exit. */
const exitMsMax = 90_000;

export interface PreviousEtcd {
  readonly pid: number;
  readonly launcher: PreviousLauncher;
  readonly walDir: string;
}

/** Backs up everything that `switchToManagedEtcd` changes, and writes the journal. Changes nothing outside the state directory. */
export async function beginTakeover(
  host: AgentHost,
  { unitDirectory: units }: AdoptionSystem,
  { launcher, walDir }: PreviousEtcd,
  { cluster, etcd: { dataDir } }: MemberSpec,
): Promise<TakeoverJournal> {
  const { files, paths, clock } = host;
  const directory = adoptionDirectory(host);
  if ((await readTakeoverJournal(host)) === undefined) await files.removeTree(adoptionBackupPath(host, ''));
  else await files.move(directory, `${directory}-${clock.now().toISOString().replace(/[:.]/g, '')}`);
  await files.makeDirectory(directory, { mode: 0o700 });
  const wasManaged = (await host.store.spec()) !== undefined;
  const touched = new Set([
    ...(wasManaged ? await managedStatePaths(host) : []),
    ...(launcher.kind === 'staticPod' ? [launcher.manifest] : []),
    ...(units === undefined ? [] : await unitPaths(host, units, launcher)),
    paths.etcdConfigDir,
    ...configFiles(host),
    ...(await missingPaths(host, walLinkPaths(dataDir))),
  ]);
  const saved = [];
  for (const path of touched) saved.push(await savePath(host, path));
  const owners = await dataOwners(files, { dataDir, walDir });
  const { clusterId } = cluster;
  const journal = {
    stage: 'switching',
    launcher,
    clusterId,
    dataDir,
    walDir,
    saved,
    owners,
    ...(wasManaged && { wasManaged }),
  } as const;
  await saveTakeoverJournal(host, journal);
  return journal;
}

/** Stops the previous etcd and starts it under the agent. `installCertificates` writes the PEM files. */
export async function switchToManagedEtcd(
  host: AgentHost,
  system: AdoptionSystem,
  { pid, launcher, walDir }: PreviousEtcd,
  spec: MemberSpec,
  installCertificates: () => Promise<void>,
): Promise<void> {
  const { files, paths, services, store, clock } = host;
  const { dataDir } = spec.etcd;
  const units = system.unitDirectory;
  if (launcher.kind === 'unit') await system.unit(launcher.name).stop(gracefulStopMsMax);
  await blockLauncher(host, system, launcher);
  const limits = { clock, everyMs: 50, untilMs: clock.monotonicMs() + exitMsMax };
  if (
    await observeUntil(
      () => system.isRunning(pid),
      (isRunning) => !isRunning,
      limits,
    )
  )
    throw new Fault('failed', `the previous etcd (PID ${pid}) did not exit`);
  if (units !== undefined && (await files.readLink(join(units, managedUnitName))) === '/dev/null') {
    await files.remove(join(units, managedUnitName));
    await system.reload();
  }
  // From here on, the drop-in's conditions keep etcd.service from starting at boot.
  await services.install(await etcdUnit(host, spec));
  // Drop-ins that already coexist with the agent's are deliberate.
  const dropIns =
    units === undefined || (await store.spec()) !== undefined ? [] : await conflictingDropIns(files, units);
  for (const path of dropIns) await files.remove(path);
  if (dropIns.length > 0) await system.reload();

  const owner = await etcdFileOwner(host);
  await chownData(files, system, { dataDir, walDir }, () => owner);
  await linkWal(files, dataDir, walDir);
  await installCertificates();
  await files.remove(paths.etcdConf);
  await installConf(host, spec, 'existing');
  await recordDataDir(host, spec, 'begun');
  await store.saveSpec(spec);
  await startAdoptedEtcd(host, spec);
}

export async function startAdoptedEtcd(host: AgentHost, spec: MemberSpec): Promise<void> {
  // `startEtcd` requests the permit only after it has found this member's WAL.
  const evidence = { foreignData: 'absent', otherMember: 'absent', missingData: 'absent' } as const;
  await startEtcd(host, spec.cluster.bootstrapId, async () =>
    requirePermit(decideDataUse('adoption', evidence)),
  );
}

/** Keeps a static pod, or a unit other than etcd.service, from starting etcd. Safe to repeat. */
export async function blockLauncher(
  { files }: AgentHost,
  system: AdoptionSystem,
  launcher: PreviousLauncher,
): Promise<void> {
  if (launcher.kind === 'staticPod') return files.remove(launcher.manifest);
  const other = foreignUnitName(launcher);
  if (other === undefined) return;
  await blockUnit(files, system.unitDirectory!, other);
  await system.reload();
}

/** Masks the previous units that a takeover of formats 6 to 10 blocked only with a condition. */
export async function maskOldFormatUnits(host: AgentHost, system: AdoptionSystem): Promise<void> {
  const units = system.unitDirectory;
  if (units === undefined) return;
  for (const launcher of await replacedLaunchers(host)) {
    const other = foreignUnitName(launcher);
    if (other === undefined || (await isMasked(host.files, units, other))) continue;
    await addMaskToJournal(host, units, other);
    await blockLauncher(host, system, launcher);
  }
}

/** Lets `rollBackTakeover` remove the mask, even after a downgrade of the agent. */
async function addMaskToJournal(host: AgentHost, units: string, unit: string): Promise<void> {
  const journal = await readTakeoverJournal(host);
  const mask = unitMaskPath(units, unit);
  if (journal === undefined || foreignUnitName(journal.launcher) !== unit) return;
  if (journal.saved.some(({ path }) => path === mask)) return;
  const added = [await savePath(host, dirname(mask)), await savePath(host, mask)];
  await saveTakeoverJournal(host, { ...journal, saved: [...added, ...journal.saved] });
}

async function unitPaths({ files }: AgentHost, units: string, launcher: PreviousLauncher): Promise<string[]> {
  const other = foreignUnitName(launcher);
  return [
    ...(other === undefined ? [] : [unitMaskPath(units, other), blockingDropInPath(units, other)]).flatMap(
      (path) => [dirname(path), path],
    ),
    ...(other === undefined ? [] : await unitLinks(files, units, other)),
    ...managedUnitPaths(units),
    ...(await unitLinks(files, units, managedUnitName)),
    ...(await conflictingDropIns(files, units)),
  ];
}

function configFiles({ paths }: AgentHost): string[] {
  const { etcdConf, etcdCa, etcdCert, etcdKey, etcdCrl, peerCa, peerCert, peerKey, peerCrl } = paths;
  return [etcdConf, etcdCa, etcdCert, etcdKey, etcdCrl, peerCa, peerCert, peerKey, peerCrl];
}

async function missingPaths({ files }: AgentHost, paths: readonly string[]): Promise<string[]> {
  const present = await Promise.all(paths.map((path) => files.exists(path)));
  return paths.filter((_, at) => !present[at]);
}

/** The paths that `linkWal` and `linkExistingWal` may create, parents first. */
function walLinkPaths(dataDir: string): string[] {
  return [walPathOf(dataDir), join(dataDir, 'member', walParentName), ...blockerPaths(dataDir)];
}

/**
 * Makes a separate WAL directory reachable through the data directory, without moving it. If etcd cannot read the
 * link's target, it assumes that it has no WAL, and replaces the link with an empty one. It builds that WAL in
 * `wal.tmp`, so a directory of that name that it cannot delete makes it exit instead.
 */
async function linkWal(files: Files, dataDir: string, walDir: string): Promise<void> {
  if (await files.exists(walPathOf(dataDir))) return;
  const [directory, note] = blockerPaths(dataDir);
  await files.makeDirectory(directory, { mode: 0o700 });
  await files.writeAtomic(note, 'Written by etcd-agent. Keeps etcd from creating an empty WAL.\n', {
    mode: 0o600,
  });
  await files.writeLink(walPathOf(dataDir), walDir);
}

function blockerPaths(dataDir: string): [string, string] {
  const directory = `${walPathOf(dataDir)}.tmp`;
  return [directory, join(directory, 'README')];
}
