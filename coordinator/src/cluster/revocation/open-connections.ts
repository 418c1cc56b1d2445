/**
 * Tracks the members that need a restart because of a revocation. etcd checks a certificate only during the handshake,
 * so an open connection outlives its certificate. The agents cannot report this restart, as they do for other changes.
 */
import { ignoreErrors } from '@etcd-agent/platform';
import * as z from 'zod';
import { DamagedStateFailure } from '../../store/state/damaged-file.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { readClusterRecord } from '../record/open-cluster.js';

const file = 'revocation-restarts.json';

const schema = z.object({
  /** A restore changes this ID, and restarts every member. */
  bootstrapId: z.string(),
  nodes: z.array(z.string()),
  /** The application certificates for which a restart was scheduled, so that a repeated command schedules no other. */
  serials: z.array(z.string()),
});
type RevocationRestarts = z.infer<typeof schema>;

/** Returns the nodes whose members may still serve a revoked certificate. */
export async function nodesWithRevokedConnections(state: StateDir): Promise<string[]> {
  return (await read(state))?.nodes ?? [];
}

export async function serialsWithScheduledRestart(state: StateDir): Promise<string[]> {
  return (await read(state))?.serials ?? [];
}

/** Call this before the revocation, so that an interruption cannot lose the restart. */
export async function scheduleRevocationRestart(
  state: StateDir,
  nodes: readonly string[],
  serials: readonly string[] = [],
): Promise<void> {
  const stored = await read(state);
  if (stored === undefined || nodes.length === 0) return;
  await state.writeJson(
    {
      ...stored,
      nodes: [...new Set([...stored.nodes, ...nodes])].sort(),
      serials: [...new Set([...stored.serials, ...serials])],
    },
    file,
  );
}

/** Call this for members that have restarted with the current revocation lists. */
export async function recordClosedConnections(state: StateDir, nodes: readonly string[]): Promise<void> {
  const stored = await read(state);
  if (stored === undefined || !stored.nodes.some((node) => nodes.includes(node))) return;
  await state.writeJson({ ...stored, nodes: stored.nodes.filter((node) => !nodes.includes(node)) }, file);
}

/** Returns undefined if no member has started yet. If the file is damaged, every member needs the restart. */
async function read(state: StateDir): Promise<RevocationRestarts | undefined> {
  const record = await readClusterRecord(state);
  if (record?.completedAt === undefined) return undefined;
  const { bootstrapId, unwanted } = record;
  const members = record.members.map(({ name }) => name).filter((name) => !unwanted.includes(name));
  const empty = { bootstrapId, nodes: [], serials: [] };
  if ((await state.text(file)) === undefined) return empty;
  const stored = await state.json(schema, file).catch(ignoreErrors(DamagedStateFailure));
  if (stored === undefined) return { ...empty, nodes: members };
  if (stored.bootstrapId !== bootstrapId) return empty;
  return { ...stored, nodes: stored.nodes.filter((node) => members.includes(node)) };
}
