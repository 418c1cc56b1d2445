/** Finds the snapshots that a change of `snapshots.dir` has left behind. The agent neither moves nor prunes them. */

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FileError, ignoreErrors, missingAsUndefined } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';
import { Layouts } from '../snapshots/layout/layouts.js';
import { SnapshotStore } from '../snapshots/snapshot-store.js';

/** Each directory that stays unreachable costs a probe. */
const directoriesMax = 8;
/** The protocol's limit for one item of evidence. */
export const remedyCharsMax = 500;

type Host = Pick<AgentHost, 'files' | 'paths' | 'store' | 'heal'>;

export interface LeftSnapshots {
  readonly reason: string;
  readonly remedy: string;
}

/**
 * Records the current directory, and forgets the previous ones that have no more snapshots of this node.
 * @param including covers a directory with the gate during an action
 */
export async function findLeftSnapshots(
  host: Host,
  spec: MemberSpec,
  current: string,
  including: <T>(directory: string, act: () => Promise<T>) => Promise<T>,
): Promise<LeftSnapshots | undefined> {
  const { files, paths } = host;
  const format = { schema: z.array(z.string()), onDamage: 'absent' } as const;
  const file = new StateFile(files, join(paths.stateDir, 'snapshot-directories.json'), format);
  const known = (await file.read()) ?? [paths.snapshotsDir];
  const kept = [current];
  let found: LeftSnapshots | undefined;
  for (const previous of known.filter((each) => each !== current).slice(0, directoriesMax)) {
    const names = await including(previous, () => listLeft(host, spec, previous, current)).catch(
      ignoreErrors(FileError),
    );
    if (names?.length === 0) continue;
    kept.push(previous);
    if (names === undefined) continue;
    found ??= {
      reason: `the previous snapshot directory ${previous} still has ${names.length} of this node's snapshots`,
      remedy: moveCommand(names, previous, current),
    };
  }
  if (!isDeepStrictEqual(kept, known)) await file.save(kept);
  return found;
}

/** A shared directory also has the snapshots of other nodes and clusters, which the advice must not touch. */
async function listLeft(host: Host, spec: MemberSpec, previous: string, current: string): Promise<string[]> {
  const layout = await new Layouts(host).at(previous, spec);
  const own = await new SnapshotStore(host.files, previous, undefined, layout).list();
  // Both paths may lead to one directory, or the operator may have copied the files.
  const present = (await host.files.list(current).catch(missingAsUndefined)) ?? [];
  return own.map(({ name }) => name).filter((name) => !present.includes(name));
}

/** Names as many snapshots as fit. The next report names the others. */
function moveCommand(names: readonly string[], previous: string, current: string): string {
  const target = shellQuote(current);
  let command = `mkdir -p ${target} && cd ${shellQuote(previous)} && mv -n -t ${target}`;
  for (const [at, name] of names.entries()) {
    const longer = `${command} ${name.replace(/snapshot\.db$/, '*')}`;
    if (at > 0 && longer.length > remedyCharsMax) break;
    command = longer;
  }
  return command;
}
