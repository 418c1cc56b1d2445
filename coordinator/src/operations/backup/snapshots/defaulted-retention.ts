/** Refuses a topology that would delete backups only because it omits a setting. */
import { readStrictYaml } from '@etcd-agent/strict-yaml';
import * as z from 'zod';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { parseDuration } from '../../../base/durations.js';
import { Failure } from '../../../base/failure.js';
import type { ParsedTopology, Topology } from '../../../store/topology/read.js';

const given = z.unknown().optional();
const writtenSchema = z.looseObject({
  snapshots: z.looseObject({ keep: given, maxAge: given, s3: z.looseObject({ keep: given }).optional() }),
});

/** A lower value that the file states is accepted. Removing a whole section deletes nothing. */
export function refuseDefaultedRetention(
  { snapshots: before }: Topology,
  { topology: { snapshots: after }, sources }: ParsedTopology,
  file: string,
): void {
  if (before === undefined || after === undefined) return;
  const reading = readStrictYaml(sources.get('cluster.yaml') ?? '', writtenSchema, file);
  if (reading.kind === 'problems') return;
  const written = reading.value.snapshots;
  const lowered = [
    { path: 'snapshots.keep', from: before.keep, to: after.keep, value: written.keep },
    { path: 'snapshots.maxAge', from: before.maxAge, to: after.maxAge, value: written.maxAge },
    { path: 'snapshots.s3.keep', from: before.s3?.keep, to: after.s3?.keep, value: written.s3?.keep },
  ].filter(({ from, to, value }) => value === undefined && amountOf(to) < amountOf(from));
  if (lowered.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `${file} omits retention settings whose defaults would delete backups`,
    where: lowered.map(({ path, from, to }) => `${path}: ${from} -> ${to}`),
    next: `add the current value to ${file}, or the lower one to delete the backups; then ${rerunAdvice}`,
  });
}

/** A setting of an absent section is neither lower nor higher. */
function amountOf(setting: number | string | undefined): number {
  return (typeof setting === 'string' ? parseDuration(setting) : setting) ?? Number.NaN;
}
