import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { memberId } from '../ids.js';
import { MalformedDataError } from '../protobuf.js';
import { applyConfChanges, emptyRaftMembers, readSnapMembers } from './raft-members.js';
import { walSegmentsFrom } from './wal.js';
import { WalTailReader } from './wal-tail.js';

/** Files captured from a real etcd member, and the member list it reported just before it stopped. */
interface Disk {
  readonly name: string;
  readonly members: Readonly<Record<string, string>>;
  readonly commit: string;
  readonly consistentIndex: string;
  readonly rows: readonly {
    readonly id: string;
    readonly role: string;
    readonly peerURLs: readonly string[];
  }[];
  readonly snap: string | null;
  readonly wal: string;
}

const disks = JSON.parse(
  readFileSync(new URL('../testdata/disks.json', import.meta.url), 'utf8'),
) as readonly Disk[];

function unpacked(text: string): Uint8Array {
  return gunzipSync(Buffer.from(text, 'base64'));
}

it.each(disks)('etcd $name: the member list is reconstructed from the data directory', (disk) => {
  const reader = new WalTailReader();
  reader.feed(unpacked(disk.wal));
  const before = disk.snap === null ? emptyRaftMembers : readSnapMembers(unpacked(disk.snap));
  const members = disk.rows.map(({ id, peerURLs }) => ({ id: memberId(id), peerURLs }));
  const { roles } = applyConfChanges(before, reader.confChanges, disk.commit, {
    consistentIndex: disk.consistentIndex,
    members,
  });
  expect(Object.fromEntries(roles)).toEqual(disk.members);
});

it('without the raft log, the backend database lists wrong roles or stale members in some repaired or restored clusters', () => {
  const wrong = disks.filter(({ rows, members }) => rows.some(({ id, role }) => members[id] !== role));
  expect(wrong.map(({ name }) => name)).toEqual([
    '3.3.25, restored from a snapshot',
    '3.4.23, restored from a snapshot, one member repaired since',
    '3.5.16, every member repaired, and an add refused',
  ]);
});

it('a corrupt .snap file is rejected', () => {
  const bytes = new Uint8Array(unpacked(disks.find(({ snap }) => snap !== null)!.snap!));
  bytes[100]! ^= 1;
  expect(() => readSnapMembers(bytes)).toThrow(MalformedDataError);
});

it('selects the WAL segments that contain the entries after an index', () => {
  const names = [0, 100, 200].map(
    (first, at) => `${String(at).padStart(16, '0')}-${first.toString(16).padStart(16, '0')}.wal`,
  );
  expect(walSegmentsFrom(names, '0')).toEqual(names);
  expect(walSegmentsFrom(names, '98')).toEqual(names);
  expect(walSegmentsFrom(names, '99')).toEqual(names.slice(1));
  expect(walSegmentsFrom(names, '300')).toEqual(names.slice(2));
  expect(walSegmentsFrom(names.slice(1), '5')).toEqual([]);
});
