/**
 * Remembers the snapshots that differed from other members without being outvoted. Such a snapshot turns out to be wrong
 * if its member's data is later discarded in favor of theirs.
 */

import { join } from 'node:path';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import { storedSnapshotsMax } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../../host/agent-host.js';
import { StateFile } from '../../../host/state/state-file.js';

const entrySchema = z.object({
  name: z.string(),
  reason: z.string(),
  memberId: z.string(),
  /** The members that had other keys. */
  against: z.array(z.string()),
});
type UndecidedSnapshot = z.infer<typeof entrySchema>;
type Host = Pick<AgentHost, 'files' | 'paths' | 'heal'>;

/** Other repairs say nothing about which data was correct. */
const decidingRules: readonly string[] = ['replaceMember', 'rejoinHashDiffers'];

export async function recordUndecided(host: Host, entry: UndecidedSnapshot): Promise<void> {
  const entries = [...((await fileOf(host).read()) ?? []), entry].slice(-storedSnapshotsMax);
  await fileOf(host).save(entries).catch(ignoreErrors(FileError));
}

/**
 * Calls `markWrong` for the snapshots whose side has lost, and forgets those whose side has won.
 * @param members the IDs of the current members
 */
export async function settleUndecided(
  host: Host,
  members: readonly string[],
  markWrong: (entry: UndecidedSnapshot) => Promise<void>,
): Promise<void> {
  const entries = await fileOf(host).read();
  if (entries === undefined) return;
  const { history } = await host.heal.read();
  const open: UndecidedSnapshot[] = [];
  for (const entry of entries) {
    if (!entry.against.some((id) => members.includes(id))) continue;
    const hasLost = history.some(
      ({ rule, oldMemberId }) => oldMemberId === entry.memberId && decidingRules.includes(rule),
    );
    if (hasLost) await markWrong(entry);
    else open.push(entry);
  }
  if (open.length < entries.length)
    await fileOf(host)
      .save(open.length === 0 ? undefined : open)
      .catch(ignoreErrors(FileError));
}

function fileOf({ files, paths }: Host): StateFile<UndecidedSnapshot[]> {
  const format = { schema: z.array(entrySchema), onDamage: 'absent', onReadError: 'absent' } as const;
  return new StateFile(files, join(paths.stateDir, 'undecided-snapshots.json'), format);
}
