/** Describes the contents and the damage of a salvage's inputs. */

import { mergeRanges, type salvage } from '@etcd-agent/etcd';

const listedMax = 3;

export function databaseContents({ base }: Pick<salvage.DatabaseSurvey, 'base'>): string {
  if (base === null) return 'damaged';
  const position = `revision ${base.revision}, raft entry ${base.index}`;
  return base.kind === 'previousTransaction' ? `damaged; previous transaction at ${position}` : position;
}

export function logContents({ runs }: salvage.LogSurvey): string {
  const ranges = mergeRanges(runs).map(({ after, last }) => `${after + 1} to ${last}`);
  return ranges.length === 0 ? 'no readable entries' : `raft entries ${abridged(ranges).join(', ')}`;
}

export function logDamage({ damage }: salvage.LogSurvey): readonly string[] {
  return abridged(damage.map(describeDamage));
}

function describeDamage({ file, offset, bytes }: salvage.LogDamage): string {
  if (bytes === 0) return `records are missing at offset ${offset} of ${file}`;
  return `${bytes} bytes are unreadable at offset ${offset} of ${file}`;
}

/** Keeps the newest, which matter most. */
function abridged(items: readonly string[]): readonly string[] {
  if (items.length <= listedMax + 1) return items;
  return [...items.slice(-listedMax), `and ${items.length - listedMax} earlier ranges`];
}
