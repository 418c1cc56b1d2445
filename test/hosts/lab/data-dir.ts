/** Inspects and corrupts a host's etcd data from outside the host. etcd must not be running on the data. */
import { createHash } from 'node:crypto';
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { isWalSegment, WalTailReader } from '@etcd-agent/etcd';

export function walDir(dataDir: string): string {
  return join(dataDir, 'member', 'wal');
}

/** Hashes the names and contents of etcd's files in a data directory or quarantine. */
export function treeHash(dataDir: string): string {
  const directory = join(dataDir, 'member');
  const hash = createHash('sha256');
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  const files = entries.filter((each) => each.isFile()).map((each) => join(each.parentPath, each.name));
  for (const path of files.sort()) hash.update(path.slice(directory.length)).update(readFileSync(path));
  return hash.digest('hex');
}

/** Returns the index of the last WAL entry. */
export function lastWalIndex(walDirectory: string): number {
  const reader = new WalTailReader();
  for (const [at, path] of segments(walDirectory).slice(-2).entries()) {
    if (at > 0) reader.nextSegment();
    reader.feed(readFileSync(path));
  }
  const tail = reader.end();
  if (tail.kind !== 'position') throw new Error(`${walDirectory}: ${tail.kind}`);
  return Number(tail.lastIndex);
}

/**
 * Flips bytes halfway through the written part of the newest segment, inside a key that contains `text`. No record
 * length changes, because a wrong length could look like a torn write, which is a different fault.
 */
export function flipWalBytes(walDirectory: string, text: string): void {
  const newest = segments(walDirectory).at(-1);
  if (newest === undefined) throw new Error(`${walDirectory} has no segment`);
  const file = openSync(newest, 'r+');
  try {
    const bytes = readFileSync(file);
    const at = bytes.indexOf(text, bytes.lastIndexOf(text) / 2);
    if (at < 0) throw new Error(`${newest} has no ${text}`);
    const flipped = bytes.subarray(at, at + text.length).map((byte) => byte ^ 0xff);
    writeSync(file, flipped, 0, flipped.length, at);
  } finally {
    closeSync(file);
  }
}

function segments(walDirectory: string): string[] {
  const names = readdirSync(walDirectory).filter(isWalSegment).sort();
  return names.map((name) => join(walDirectory, name));
}
