/** Restores the launcher and configuration that etcd had before the takeover. Every step is safe to repeat. */

import { join } from 'node:path';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { readWal } from '../member/data/data-dir.js';
import { databasePath } from '../member/data/read-database.js';
import { walPathOf } from '../member/data/wal-links.js';
import { gracefulStopMsMax } from '../member/service/stop-deadlines.js';
import { findForceNewCluster } from './force-new-cluster.js';
import { removeTakeoverJournal, saveTakeoverJournal, type TakeoverJournal } from './journal.js';
import { restoreManagedMember } from './managed-member.js';
import { chownData, originalOwner, restorePath } from './saved-paths.js';
import { type AdoptionSystem, managedUnitName } from './system.js';
import { managedDropInPath, managedScriptPath, unitLinks } from './unit-files.js';

export async function rollBackTakeover(
  host: AgentHost,
  system: AdoptionSystem,
  journal: TakeoverJournal,
): Promise<void> {
  if (journal.wasManaged) return restoreManagedMember(host, system, journal);
  const { files, paths, services, store, heal } = host;
  const { launcher, saved, owners } = journal;
  const units = system.unitDirectory;
  await saveTakeoverJournal(host, { ...journal, stage: 'undoing' });
  // Without a spec, the healing loop neither starts etcd nor rewrites its files.
  await store.forgetMember();
  // If the drop-in does not exist, a running etcd.service already uses the previous configuration.
  if (units === undefined || (await files.exists(managedDropInPath(units))))
    await services.stop(gracefulStopMsMax);
  const problem = await takeoverRollbackBlocker(host, system, journal);
  if (problem !== undefined) throw new Fault('refused', problem);

  await heal.forget();
  if (!returnsToOwnUnit(journal)) await host.dependents?.forget();
  for (const path of [
    paths.servedVersion,
    paths.uncheckedAlarm,
    paths.independence,
    paths.dispute,
    paths.startedWith,
    paths.diskVerified,
    paths.observedLog,
  ])
    await files.remove(path);
  await removeEtcdCredentials(host);
  await chownData(files, system, journal, (path) => originalOwner(owners, path));
  for (const link of units === undefined ? [] : await unitLinks(files, units, managedUnitName))
    if (!saved.some(({ path, kind }) => path === link && kind === 'link')) await files.remove(link);
  for (const each of saved.toReversed()) await restorePath(host, each);
  if (units !== undefined) await removeOldFormatScript(files, units);
  await system.reload();
  if (launcher.kind === 'unit') await system.unit(launcher.name).start();
  await removeTakeoverJournal(host);
}

/** A journal of formats 6 to 10 does not list the script, which an upgraded agent has added to the drop-in. */
async function removeOldFormatScript(files: AgentHost['files'], units: string): Promise<void> {
  if (!(await files.exists(managedDropInPath(units)))) await files.remove(managedScriptPath(units));
}

/** A unit that is bound to etcd.service could not start again under a static pod or another unit. */
export async function boundUnitProblem(
  { dependents }: AgentHost,
  journal: TakeoverJournal,
): Promise<string | undefined> {
  if (journal.stage !== 'taken' || returnsToOwnUnit(journal)) return undefined;
  const names = (await dependents?.bound())?.join(', ') ?? '';
  return names === ''
    ? undefined
    : `${names} would stop with ${managedUnitName}; remove BindsTo=${managedUnitName} first`;
}

function returnsToOwnUnit({ launcher }: TakeoverJournal): boolean {
  return launcher.kind === 'unit' && launcher.name === managedUnitName;
}

/** Deletes the agent's copies of etcd's certificates and keys, and its etcd password. */
export async function removeEtcdCredentials({ files, paths }: AgentHost): Promise<void> {
  for (const directory of [paths.certificatesDir, paths.keysDir])
    for (const name of await files.list(directory)) await files.remove(join(directory, name));
}

/**
 * The previous launcher has no start conditions, so it would start on an empty directory, with an outdated WAL, or as a
 * new cluster.
 */
export async function takeoverRollbackBlocker(
  host: AgentHost,
  system: AdoptionSystem,
  journal: TakeoverJournal,
): Promise<string | undefined> {
  const { files, heal } = host;
  const { clusterId, dataDir, walDir, wasManaged } = journal;
  if ((await heal.journal()) !== undefined) return 'its member is being repaired';
  if (wasManaged) return undefined;
  const forcing = await findForceNewCluster(host, system, journal);
  if (forcing !== undefined)
    return `the previous etcd would split the cluster; remove force-new-cluster from ${forcing}`;
  const wal = await readWal(files, walDir).catch(ignoreErrors(FileError));
  if (wal?.kind !== 'present' || wal.clusterId !== clusterId)
    return `${walDir} has no WAL of cluster ${clusterId}`;
  if (!(await files.exists(databasePath(dataDir)))) return `${dataDir} has no database`;
  const [previous, current] = await Promise.all([files.stat(walDir), files.stat(walPathOf(dataDir))]);
  const hasMoved =
    current.kind === 'directory' &&
    previous.kind === 'directory' &&
    (current.dev !== previous.dev || current.ino !== previous.ino);
  return hasMoved
    ? `a repair has replaced the WAL in ${walDir}, which the previous configuration uses`
    : undefined;
}
