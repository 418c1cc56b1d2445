/** The errors with which a salvage stops after it has read its inputs. */

import type { salvage } from '@etcd-agent/etcd';
import { rerunCommandWithOption } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { Findings } from './findings.js';
import type { SourceReport } from './source-report.js';
import { describeV2Keys, exportV2KeysAdvice } from './v2-advice.js';

const otherBaseAdvice = 'pass another snapshot of this cluster to --base, or omit --base';
export const damagedBaseAdvice = `${otherBaseAdvice}\nto salvage a damaged file, pass it to --data-dir`;

export function forkedLogs(index: number, between: readonly salvage.SourceName[]): Failure {
  return new Failure({
    exit: 'refused',
    what: `the logs are from different histories: they differ at raft entry ${index}`,
    where: between.map(({ name }) => name),
    cause: 'a member was restored or started with --force-new-cluster',
    next: 'salvage each directory separately, and choose one of the results',
  });
}

export function foreignBase(cause: string): Failure {
  return new Failure({
    exit: 'refused',
    what: 'the snapshot of --base does not match the history of the data directories',
    cause,
    next: otherBaseAdvice,
  });
}

export function targetTooEarly(until: number, oldest: number): Failure {
  return new Failure({
    exit: 'usage',
    what: `cannot stop at revision ${until}: the oldest usable database or snapshot is at revision ${oldest}`,
    next: `pass an older snapshot to --base, or run: ${rerunCommandWithOption('--until', String(oldest))}`,
  });
}

export function targetTooLate(until: number, newest: number): Failure {
  return new Failure({
    exit: 'usage',
    what: `cannot reach revision ${until}: the usable log ends at revision ${newest}`,
    next: `omit --until, or run: ${rerunCommandWithOption('--until', String(newest))}`,
  });
}

/** Its WAL lacks the v3 writes without a trace, so a replay would yield an empty snapshot that looks exact. */
export function refuseV2Backup(findings: Findings): void {
  const backup = findings.databases.find(({ backupKind }) => backupKind === 'v2Only');
  if (backup === undefined) return;
  throw new Failure({
    exit: 'failed',
    what: `${backup.owner} has no data of the v3 API, which is all that a snapshot can hold`,
    where: [`it has ${describeV2Keys(findings) ?? 'no keys of the v2 API either'}`],
    cause: 'etcdctl backup wrote it without --with-v3',
    next: [
      ...exportV2KeysAdvice(findings),
      "for the v3 keys, pass a member's own data directory to --data-dir, or restore a snapshot",
    ].join('\n'),
  });
}

export function nothingUsable(
  sources: readonly SourceReport[],
  findings: Findings,
  canReplay: boolean,
): Failure {
  const v2Keys = describeV2Keys(findings);
  return new Failure({
    exit: 'failed',
    what: 'nothing can be salvaged: there is no usable database or snapshot that the log continues',
    where: sources.map(({ path, contents, problems }) => `${path}: ${[contents, ...problems].join('; ')}`),
    next: [
      'add the directory of another member with --data-dir DIR',
      `or ${snapshotAdvice(findings)}`,
      ...(canReplay ? [] : ['or pass etcd 3.4 to --etcd, because etcd 3.3 cannot replay the log']),
      ...(v2Keys === undefined ? [] : [`to export the ${v2Keys}:`, ...exportV2KeysAdvice(findings)]),
    ].join('\n'),
  });
}

function snapshotAdvice({ wals, snapshot }: Findings): string {
  if (wals.every(({ survey }) => survey.runs.length === 0))
    return `restore ${snapshot?.name ?? 'your newest snapshot'} as it is, because no log has the later writes`;
  if (snapshot === undefined) return 'add a snapshot that was taken after the last restore, with --base FILE';
  return 'pass a newer snapshot to --base, or restore this one as it is, without the later writes';
}
