/**
 * The journal of a takeover: how etcd was started before, and the original state of everything that the agent changes.
 * It is complete and on disk before the first change.
 */
import { join } from 'node:path';
import { hexIdSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../host/agent-host.js';
import { StateFile } from '../host/state/state-file.js';

const ownerSchema = z.strictObject({ uid: z.int(), gid: z.int() });
const ownedSchema = { path: z.string(), mode: z.int(), owner: ownerSchema };

/** The original state of a path. The content of a file is stored under `adoptionBackupPath(path)`. */
const savedPathSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('absent'), path: z.string() }),
  z.strictObject({ kind: z.literal('link'), path: z.string(), target: z.string() }),
  z.strictObject({ kind: z.literal('file'), ...ownedSchema }),
  z.strictObject({ kind: z.literal('directory'), ...ownedSchema }),
]);
export type SavedPath = z.infer<typeof savedPathSchema>;

const launcherSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('unit'), name: z.string() }),
  z.strictObject({ kind: z.literal('staticPod'), manifest: z.string() }),
]);
export type PreviousLauncher = z.infer<typeof launcherSchema>;

const journalSchema = z.strictObject({
  /** The agent restores the previous etcd at startup if the stage is `switching` or `undoing`. */
  stage: z.enum(['switching', 'taken', 'undoing', 'finished']),
  launcher: launcherSchema,
  /** Set if the agent already ran this member for a previous coordinator. */
  wasManaged: z.literal(true).optional(),
  clusterId: hexIdSchema,
  dataDir: z.string(),
  /** The WAL directory that the previous configuration uses. */
  walDir: z.string(),
  /** Restored in reverse order, so the entries that keep the previous etcd from starting come first. */
  saved: z.array(savedPathSchema),
  /** The owners of the data directory, the WAL directory and their contents, by path. */
  owners: z.record(z.string(), ownerSchema),
});
export type TakeoverJournal = z.infer<typeof journalSchema>;

type Host = Pick<AgentHost, 'files' | 'paths'>;

export function adoptionDirectory({ paths }: Pick<AgentHost, 'paths'>): string {
  return join(paths.stateDir, 'adoption');
}

export function adoptionBackupPath(host: Pick<AgentHost, 'paths'>, path: string): string {
  return join(adoptionDirectory(host), 'files', path);
}

function journalFile(host: Host, directory = adoptionDirectory(host)): StateFile<TakeoverJournal> {
  return new StateFile(host.files, join(directory, 'journal.json'), {
    schema: journalSchema,
    onDamage: 'fail',
    damageText: 'is not a valid journal',
    afterLoss: `adopt undo is then impossible; the original files stay in ${join(directory, 'files')}`,
  });
}

export function readTakeoverJournal(host: Host): Promise<TakeoverJournal | undefined> {
  return journalFile(host).read();
}

/** Returns the launchers that completed takeovers have replaced, including the takeovers of a previous coordinator. */
export async function replacedLaunchers(host: Host): Promise<PreviousLauncher[]> {
  const { stateDir } = host.paths;
  const names = (await host.files.list(stateDir)).filter((name) => /^adoption(-|$)/.test(name));
  const journals = await Promise.all(names.map((name) => journalFile(host, join(stateDir, name)).read()));
  return journals.flatMap((each) =>
    each?.stage === 'taken' || each?.stage === 'finished' ? [each.launcher] : [],
  );
}

export function saveTakeoverJournal(host: Host, journal: TakeoverJournal): Promise<void> {
  return journalFile(host).save(journal);
}

/** Removes the journal first, so that an interruption cannot leave a journal without its backups. */
export async function removeTakeoverJournal(host: Host): Promise<void> {
  await journalFile(host).save(undefined);
  await host.files.removeTree(adoptionBackupPath(host, ''));
  await host.files.removeIfEmpty(adoptionDirectory(host));
}
