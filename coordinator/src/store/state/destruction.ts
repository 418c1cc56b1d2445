/** Records the progress of `coordinator destroy`, and finally moves the state directory's contents aside. */
import { basename, join } from 'node:path';
import { destroyedNodeSchema, destroyMarkSchema, nameSchema, sha256Schema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { localDisk } from '../../base/local-disk.js';
import { destructionFile, isStateFile } from './leftovers.js';
import { StateDir } from './state-dir.js';

const nodeOutcomeSchema = z.object({
  node: nameSchema,
  address: z.string(),
  status: z.enum(['destroyed', 'untouched', 'missed']),
  /** Set unless the node was destroyed. */
  why: z.string().optional(),
  /** Recorded before the un-enrolment, after which the agent can no longer report it. */
  moved: destroyedNodeSchema.optional(),
  missingData: z.string().optional(),
  /** Identifies the enrolment, because an operator can add the node again after an interruption. */
  certificateSha256: sha256Schema.optional(),
});
export type NodeOutcome = z.infer<typeof nodeOutcomeSchema>;

export const destructionSchema = z.object({
  cluster: nameSchema,
  mark: destroyMarkSchema,
  nodes: z.array(nodeOutcomeSchema),
  /** The recovery file's new path. */
  recoveryFile: z.string().optional(),
  /** The location of the backups in S3. */
  bucket: z.string().optional(),
});
export type Destruction = z.infer<typeof destructionSchema>;

export function readDestruction(state: StateDir): Promise<Destruction | undefined> {
  return state.json(destructionSchema, destructionFile);
}

export function saveDestruction(state: StateDir, destruction: Destruction): Promise<void> {
  return state.writeJson(destruction, destructionFile);
}

/** Throws Failure once `destroy` has begun, because the hosts then look like lost ones. */
export async function refuseDestroyedCluster(state: StateDir): Promise<void> {
  const destruction = await readDestruction(state);
  if (destruction === undefined) return;
  const isMoved = movedStatePath(state.path, destruction.mark) === state.path;
  throw new Failure({
    exit: 'refused',
    what: isMoved
      ? `${destruction.cluster} was destroyed`
      : `the destruction of ${destruction.cluster} is unfinished`,
    next: `${coordinator()} destroy   # ${isMoved ? 'shows where its files are, and retries any missed host' : 'finishes it'}`,
  });
}

/** Whether `moveStateAside` was interrupted. Such a directory is no longer a state directory. */
export async function isPartlyMoved(path: string): Promise<boolean> {
  const has = async (name: string) => (await localDisk.files.stat(join(path, name))).kind;
  return (await has(destructionFile)) === 'file' && (await has('cluster.yaml')) === 'missing';
}

/** Returns the directory that holds the state after `moveStateAside`. A directory that was already moved stays. */
export function movedStatePath(path: string, mark: string): string {
  return basename(path) === mark ? path : join(path, mark);
}

/**
 * Moves the state into a subdirectory, which also works for a mount point. Other programs' files stay. The topology goes
 * first, so that no other command uses the remainder. The record goes last, so that an interrupted move can be resumed.
 */
export async function moveStateAside(path: string): Promise<Destruction> {
  const state = StateDir.unchecked(path);
  return state.whileLocked('coordinator destroy', async () => {
    const destruction = (await readDestruction(state))!;
    const { mark } = destruction;
    if (movedStatePath(path, mark) === path) return destruction;
    await state.makeDirectory(mark);
    const rank = (name: string) => Number(name === destructionFile) - Number(name === 'cluster.yaml');
    const names = (await state.names()).filter(isStateFile);
    for (const name of names.sort((a, b) => rank(a) - rank(b))) await state.move([name], [mark, name]);
    return destruction;
  });
}
