/**
 * Stores the coordinator's encrypted state. The file is a plain export, so that any coordinator can import it. A second
 * file maps its checksum to its version.
 */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  Fault,
  type StateVersion,
  sha256Schema,
  stateCopyBytesMax,
  stateVersionSchema,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../agent-host.js';
import { Mutex } from '../mutex.js';

type CopyHost = Pick<AgentHost, 'files' | 'paths'>;

const labelsSchema = z.array(z.object({ sha256: sha256Schema, version: stateVersionSchema }));
type CopyLabel = z.infer<typeof labelsSchema>[number];

/** Serializes the writes and a retirement. The reconciler's mutex would delay a write for the duration of a repair. */
export const stateCopyMutex = new Mutex();

export async function readStateCopy({ files, paths }: CopyHost): Promise<string | undefined> {
  const status = await files.stat(paths.stateCopy);
  if (status.kind === 'missing') return undefined;
  if (status.kind === 'file' && (status.size === 0 || status.size > stateCopyBytesMax)) return undefined;
  return files.readText(paths.stateCopy, stateCopyBytesMax);
}

/** Returns undefined if either file is missing or damaged. */
export async function stateCopyVersion(host: CopyHost): Promise<StateVersion | undefined> {
  return (await storedLabel(host))?.version;
}

/** Throws Fault unless `replaces` or `version` is the stored version. Calls must not overlap. */
export async function writeStateCopy(
  host: CopyHost,
  text: string,
  version: StateVersion,
  replaces: StateVersion | undefined,
): Promise<void> {
  const { files, paths } = host;
  const stored = await storedLabel(host);
  if (isDeepStrictEqual(stored?.version, version)) return;
  if (stored !== undefined && !isDeepStrictEqual(stored.version, replaces))
    throw new Fault('refused', 'another coordinator has just replaced the copy of the state');
  // The previous label stays, because a power cut can leave the previous copy in place.
  const labels = [{ sha256: checksum(text), version }, ...(stored === undefined ? [] : [stored])];
  await files.writeAtomic(paths.stateCopyLabels, `${JSON.stringify(labels)}\n`, { mode: 0o600 });
  await files.writeAtomic(paths.stateCopy, text, { mode: 0o600 });
}

export async function deleteStateCopy({ files, paths }: CopyHost): Promise<void> {
  await files.remove(paths.stateCopy);
  await files.remove(paths.stateCopyLabels);
}

async function storedLabel(host: CopyHost): Promise<CopyLabel | undefined> {
  const text = await readStateCopy(host);
  if (text === undefined) return undefined;
  const sha256 = checksum(text);
  return (await readLabels(host)).find((label) => label.sha256 === sha256);
}

async function readLabels({ files, paths }: CopyHost): Promise<CopyLabel[]> {
  if (!(await files.exists(paths.stateCopyLabels))) return [];
  const text = await files.readText(paths.stateCopyLabels);
  try {
    return labelsSchema.parse(JSON.parse(text));
  } catch {
    return [];
  }
}

function checksum(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
