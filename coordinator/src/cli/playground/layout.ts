/** Playground file layout. All files live in one directory, and a marker file identifies that directory as a playground. */

import { randomUUID } from 'node:crypto';
import { realpath } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import {
  isSameProcess,
  isWithinDirectory,
  linuxFiles,
  type ProcessIdentity,
  readMounts,
} from '@etcd-agent/platform';
import * as z from 'zod';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { Failure } from '../../base/failure.js';
import { parseJson } from '../../store/state/state-dir.js';

const processSchema = z.strictObject({ pid: z.int(), startTicks: z.int(), bootId: z.string() });
const markerSchema = z.strictObject({
  apiVersion: z.literal('etcd-agent/v1'),
  kind: z.literal('Playground'),
  createdAt: z.iso.datetime(),
  etcd: z.string(),
  nodes: z.array(z.strictObject({ name: z.string(), agent: processSchema.optional() })),
});
export type PlaygroundMarker = z.infer<typeof markerSchema>;

/** Returns the playground directory: the value of `--dir` if given, otherwise a per-user default. */
export function playgroundDir(flag: string | undefined): string {
  return resolve(
    flag ?? join(process.env.XDG_STATE_HOME ?? join(homedir(), '.local', 'state'), 'etcd-playground'),
  );
}

export function playgroundPaths(dir: string) {
  const node = (name: string) => join(dir, name);
  return {
    dir,
    mark: join(dir, 'playground.json'),
    topology: join(dir, 'cluster.yaml'),
    state: join(dir, 'coordinator'),
    node,
    agentConfig: (name: string) => join(node(name), 'agent.yaml'),
    agentLog: (name: string) => join(node(name), 'agent.log'),
    etcdLog: (name: string) => join(node(name), 'agent', 'etcd.log'),
  };
}
export type PlaygroundPaths = ReturnType<typeof playgroundPaths>;

/**
 * Reads the marker file. Returns undefined if the directory is missing or empty. Throws Failure if the directory is not
 * a playground.
 */
export async function readPlaygroundMarker({
  dir,
  mark,
}: PlaygroundPaths): Promise<PlaygroundMarker | undefined> {
  const status = await linuxFiles.stat(dir);
  if (status.kind === 'missing') return undefined;
  const names = status.kind === 'directory' ? await linuxFiles.list(dir) : undefined;
  if (names?.length === 0) return undefined;
  if (names?.includes('playground.json')) {
    const parsed = markerSchema.safeParse(parseJson(await linuxFiles.readText(mark)));
    if (parsed.success) return parsed.data;
  }
  throw new Failure({
    exit: 'refused',
    what: `${dir} is not a playground`,
    cause: 'the directory contains unrelated files and was left untouched',
    next: 'choose a different directory with --dir',
  });
}

export async function writePlaygroundMarker(
  { mark }: PlaygroundPaths,
  content: PlaygroundMarker,
): Promise<void> {
  await linuxFiles.writeAtomic(mark, `${JSON.stringify(content, null, 2)}\n`, { mode: 0o600 });
}

/** The nodes, the state, the topology, and what an interrupted write or removal leaves. */
const playgroundEntry = /^(etcd\d|coordinator|cluster\.yaml|\..+\.etcd-agent-tmp|\.etcd-agent-deleted-.+)$/;

/**
 * Deletes the playground's files, and its directory unless that has other files. The marker is deleted last, so that an
 * interrupted removal can be repeated.
 */
export async function removePlayground({ dir, mark }: PlaygroundPaths): Promise<void> {
  if (!(await linuxFiles.exists(dir))) return;
  for (const name of await linuxFiles.list(dir))
    if (playgroundEntry.test(name)) await linuxFiles.removeTree(await markForDeletion(join(dir, name)));
  await linuxFiles.remove(mark);
  await linuxFiles.removeIfEmpty(dir);
}

/** Gives a path that the playground created a name that `removeTree` accepts, and returns the new path. */
export async function markForDeletion(path: string): Promise<string> {
  const location = join(await realpath(dirname(path)), basename(path));
  const mount = (await readMounts()).find(({ mountPoint }) => isWithinDirectory(mountPoint, location));
  if (mount !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `cannot delete ${path}: ${mount.mountPoint} is a mount point`,
      next: `umount ${shellQuote(mount.mountPoint)}   # then run the same command again`,
    });
  const renamed = join(dirname(path), `.etcd-agent-deleted-${randomUUID()}`);
  await linuxFiles.move(path, renamed);
  return renamed;
}

export async function runningAgents(mark: PlaygroundMarker): Promise<ReadonlyMap<string, ProcessIdentity>> {
  const running = new Map<string, ProcessIdentity>();
  for (const { name, agent } of mark.nodes) {
    if (agent !== undefined && (await isSameProcess(agent))) running.set(name, agent);
  }
  return running;
}

/** Returns true if the playground has been stopped, removed or recreated since the given marker was read. */
export async function isPlaygroundStoppedSince(
  at: PlaygroundPaths,
  { createdAt }: PlaygroundMarker,
): Promise<boolean> {
  // If the marker file is unreadable, assume that the playground was removed.
  const mark = await readPlaygroundMarker(at).catch(() => undefined);
  return mark?.createdAt !== createdAt || mark.nodes.every(({ agent }) => agent === undefined);
}
