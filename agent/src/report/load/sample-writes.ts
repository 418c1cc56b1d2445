/** Counts the writes in a member's WAL: first those that are already there, and then those that arrive during a sample. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatKey, keyPrefixOf, type RaftEntry, readRaftRequest, WalEntryReader } from '@etcd-agent/etcd';
import { modifiedAt } from '@etcd-agent/platform';
import { loadReportLimits, type WriteLoad } from '@etcd-agent/protocol';
import { walFiles } from '../../member/data/wal-files.js';
import { HeavyHitters } from './heavy-hitters.js';
import type { WriteLoadJob } from './job.js';

/** The current segment and two complete ones, which have 64 MB each. */
const recentSegments = 3;
/** Short enough to finish a segment before etcd deletes it. */
const pollMs = 500;
/** Leaves time to return partial counts before the agent kills the worker. */
const catchUpMsMax = loadReportLimits.readMsMax - 30_000;

export async function sampleWrites(
  { walDir, sampleMs, limit }: WriteLoadJob,
  readMsMax = catchUpMsMax,
): Promise<WriteLoad> {
  const files = walFiles(walDir);
  const segments = await files.segments();
  const [first] = segments.slice(-recentSegments);
  if (first === undefined) throw new Error(`${walDir} contains no WAL`);
  // The WAL has no timestamps, but a segment begins when its predecessor was last modified.
  const previous = segments.at(-recentSegments - 1);
  const startedAt = previous === undefined ? undefined : await modifiedAt(join(walDir, previous));
  const reader = new WalEntryReader(files, first);
  const tally = new WriteTally();
  const deadlineMs = performance.now() + readMsMax;
  /** Returns false if the time ran out. */
  const catchUp = async (untilMs: number) => {
    for await (const entries of reader.read()) {
      for (const entry of entries) tally.add(entry);
      if (performance.now() >= untilMs) return false;
    }
    return true;
  };

  let isCurrent = await catchUp(deadlineMs);
  tally.sampleAfter = reader.lastIndex;
  const startMs = performance.now();
  const elapsedMs = () => performance.now() - startMs;
  while (isCurrent && elapsedMs() < sampleMs) {
    await sleep(Math.min(pollMs, sampleMs));
    isCurrent = await catchUp(deadlineMs + sampleMs);
  }
  for (const entry of reader.uncommitted) tally.add(entry);

  return {
    sampleMs: Math.max(1, Math.ceil(elapsedMs())),
    partial: !isCurrent,
    recentMs: startedAt === undefined || !isCurrent ? null : Math.max(0, Date.now() - startedAt.getTime()),
    firstIndex: String(tally.firstIndex ?? 0),
    lastIndex: String(reader.lastIndex),
    total: tally.users.total,
    operations: tally.operations,
    keys: tally.keys.ranking(limit),
    prefixes: tally.prefixes.ranking(limit),
    users: tally.users.ranking(limit),
  };
}

class WriteTally {
  readonly keys = new HeavyHitters(loadReportLimits.keyBytesMax);
  readonly prefixes = new HeavyHitters(loadReportLimits.keyBytesMax);
  /** Also counts lease requests, which have no key. */
  readonly users = new HeavyHitters(loadReportLimits.userBytesMax);
  readonly operations = { puts: 0, deletes: 0, rangeDeletes: 0, leaseGrants: 0, leaseRevocations: 0 };
  firstIndex: number | undefined;
  /** Entries with a higher index belong to the sample. */
  sampleAfter = Number.POSITIVE_INFINITY;
  /** Escaping is slow, and a few users write most entries. */
  private readonly userTexts = new Map<string, string>();

  add(entry: RaftEntry): void {
    this.firstIndex ??= entry.index;
    const request = readRaftRequest(entry);
    if (request === undefined) return;
    const user = this.userText(request.user.subarray(0, loadReportLimits.userBytesMax));
    for (const each of request.writes) {
      const write = {
        user,
        bytes: 'key' in each ? each.key.length + (each.kind === 'puts' ? each.operand.length : 0) : 0,
        isSampled: entry.index > this.sampleAfter,
      };
      this.operations[each.kind] += 1;
      this.users.add(request.user, write);
      if (!('key' in each)) continue;
      this.keys.add(each.key, write);
      this.prefixes.add(keyPrefixOf(each.key), write);
    }
  }

  private userText(user: Uint8Array): string {
    if (this.userTexts.size >= userTextsMax) this.userTexts.clear();
    const id = Buffer.from(user).toString('latin1');
    const text = this.userTexts.get(id) ?? formatKey(user);
    this.userTexts.set(id, text);
    return text;
  }
}

const userTextsMax = 1_000;
