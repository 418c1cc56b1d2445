/** Describes a damaged file in the state directory, and its remedy. */
import { join } from 'node:path';
import { importStateAdvice, noStateExportAdvice } from '../../base/advice/refusals.js';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { type ExitCodeName, Failure } from '../../base/failure.js';

export interface DamagedFile {
  /** Relative to the state directory. */
  readonly path: string;
  /** Never quotes the file, which may hold a key. */
  readonly why: string;
}

export class DamagedStateFailure extends Failure {
  constructor(stateDir: string, damaged: readonly DamagedFile[], exit: ExitCodeName = 'failed') {
    super({
      exit,
      what: damaged.map((file) => describeDamage(stateDir, file)).join('; '),
      cause: 'the file was corrupted or modified outside the coordinator',
      next: damageRemedy(stateDir, damaged).join('\n'),
    });
  }
}

export function describeDamage(stateDir: string, { path, why }: DamagedFile): string {
  return `${join(stateDir, path)} is damaged: ${why}`;
}

/** The files that the coordinator can work without, and the consequence of losing each. */
const dispensable: readonly (readonly [path: RegExp, afterLoss: string])[] = [
  [/^snapshots\.json$/, 'the snapshot files stay, but are no longer listed or pruned'],
  [/^tokens\//, 'if the node is not enrolled yet, it needs a new token'],
  [/^admin\/auth\.json$/, 'status then misses an earlier change to authentication'],
  [/^admin\/etcd-client-next-key\.pem$/, 'the next revocation generates another key'],
  [/^bootstrap\.(etcd-)?before-/, 'that restore can then no longer be undone'],
  [/^migration\.json$/, 'an unfinished migration then starts over'],
  [/^survivors\/.*\/grade\.json$/, 'a resumed recovery then shows no grade'],
  [/^survivors\//, "the survivors' snapshots then stay on the hosts"],
  [/^commit\.json$/, 'then run status, and repeat the interrupted command'],
];

/** The files that `state refresh` rebuilds from the agents. */
const refreshable = /^(bootstrap\.json|admin\/etcd-login)$/;

/** Whether only a backup or the running cluster can replace the file. */
export function isEssential({ path }: DamagedFile): boolean {
  return !dispensable.some(([pattern]) => pattern.test(path));
}

export function damageRemedy(stateDir: string, damaged: readonly DamagedFile[]): string[] {
  const moves: string[] = [];
  const copies: string[] = [];
  for (const { path } of damaged) {
    const file = shellQuote(join(stateDir, path));
    const afterLoss = dispensable.find(([pattern]) => pattern.test(path))?.[1];
    if (afterLoss !== undefined) moves.push(`mv ${file} ${file}.damaged   # ${afterLoss}`);
    else copies.push(`cp -p ${file} ${file}.damaged; cp -p NEWDIR/${shellQuote(path)} ${file}`);
  }
  if (copies.length === 0) return moves;
  const essential = damaged.filter(isEssential).map(({ path }) => path);
  const rebuild = essential
    .map((path) => shellQuote(join(stateDir, path)))
    .map((file) => `mv ${file} ${file}.damaged && `)
    .join('');
  return [
    ...moves,
    `restore it from a backup, or ${importStateAdvice}   # from S3: state import s3:latest --recovery-file FILE --credentials-file FILE`,
    ...copies,
    essential.every((path) => refreshable.test(path))
      ? `if you have no export: ${rebuild}${coordinator()} state refresh`
      : noStateExportAdvice,
  ];
}
