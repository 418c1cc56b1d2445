/** The `process` service manager's equivalent of the checks that the systemd unit's script runs after a crash. */
import {
  damageOverrideFile,
  databaseCheckPaths,
  type EtcdUnit,
  linuxFiles,
  startCondition,
} from '@etcd-agent/platform';
import { decideDataUse, findingOf } from '../../host/plan/data-use.js';
import { checkDatabaseFile } from '../data/check-database-file.js';
import { databasePath } from '../data/read-database.js';

/** Returns the reason to leave the start to the healing loop, if any. Never rejects. */
export async function crashRestartBlocker(unit: EtcdUnit): Promise<string | undefined> {
  const condition = await startCondition(linuxFiles, unit).catch(() => undefined);
  // The WAL mark identifies the data that etcd last wrote, so it rules out several hazards.
  const changed = findingOf(condition?.kind === 'unmet' && condition.why);
  const decision = decideDataUse('crash', {
    foreignData: changed,
    otherMember: changed,
    missingData: changed,
    staleWal: changed,
    damagedDatabase: changed === 'absent' ? findingOf(await findDamage(unit)) : 'unchecked',
  });
  return decision.kind === 'permitted' ? undefined : decision.why;
}

async function findDamage({ dataDir, diskVerifiedFile }: EtcdUnit): Promise<string | undefined> {
  if (await linuxFiles.exists(damageOverrideFile(dataDir)).catch(() => false)) return undefined;
  const verdict = await checkDatabaseFile(databasePath(dataDir));
  if (verdict.kind === 'damaged') return `the database is damaged: ${verdict.reason}`;
  if (diskVerifiedFile !== undefined)
    await linuxFiles
      .writeAtomic(databaseCheckPaths(diskVerifiedFile).verdict, JSON.stringify(verdict), {
        mode: 0o644,
        volatile: true,
      })
      .catch(() => {});
  return undefined;
}
