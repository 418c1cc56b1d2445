/** Damages a copy of a crashed member's data directory. */

import { execFileSync } from 'node:child_process';
import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { EtcdBinaries } from '../../../support/etcd-binaries.js';
import type { SimChance } from '../../simulated/chance.js';
import { loseWrites } from '../lost-writes.js';
import { branchPages, keyPages, pagesInUse } from '../page-faults.js';
import { type Crash, walFiles } from './aged-member.js';

interface Copy {
  readonly dataDir: string;
  readonly database: string;
  readonly binaries: EtcdBinaries;
  /** The copy's number, if the fault affects several members. */
  readonly member: number;
}

type Fault = (copy: Copy, chance: SimChance, crash: Crash) => void;

export const directoryFaults = {
  lostWrites: ({ database }, chance, { versions }) =>
    writeFileSync(database, loseWrites(versions.slice(-chance.pick([2, 4, 9])), chance)),
  zeroedPage: ({ database }, chance) =>
    editFile(database, (file) => chance.pick(pagesInUse(file)).bytes.fill(0, 0, 4096)),
  zeroedBlock: ({ database }, chance) => editFile(database, (file) => chance.pick(blocksInUse(file)).fill(0)),
  /** Members have the same records in different pages, and one is a few transactions behind. */
  damagedMembers: (copy, chance, { versions }) => {
    if (copy.member === 1) defragment(copy);
    if (copy.member === 2) writeFileSync(copy.database, chance.pick(versions.slice(-3)));
    editFile(copy.database, (file) => {
      const branches = branchPages(file).map(({ bytes }) => bytes);
      const damaged = [...chance.shuffled(branches).slice(0, 1), chance.pick(blocksInUse(file))];
      for (const bytes of damaged) bytes.fill(0);
    });
  },
  zeroedMetaPages: ({ database }) => editFile(database, (file) => file.fill(0, 0, 2 * file.readUInt32LE(24))),
  /** The value is one that etcd serves. */
  flippedValue: ({ database }, chance, { served }) =>
    editFile(database, (file) => {
      const pages = keyPages(file);
      for (const { value = '' } of chance.shuffled([...served.keys.values()])) {
        const sought = Buffer.from(value, 'base64');
        const page = pages.findLast(({ bytes }) => bytes.includes(sought))?.bytes;
        if (page === undefined) continue;
        page[page.lastIndexOf(sought) + chance.int(0, sought.length - 1)]! ^= 1 << chance.int(0, 7);
        return;
      }
    }),
  truncatedFile: ({ database }, chance) => truncateDatabase(database, chance.between(0.5, 1)),
  truncatedAfterDefrag: (copy, chance) => {
    defragment(copy);
    truncateDatabase(copy.database, chance.between(0.9, 1));
  },
  missingSnapFiles: ({ database }) => {
    for (const name of readdirSync(dirname(database)))
      if (name.endsWith('.snap')) rmSync(join(dirname(database), name));
  },
  damagedWalRecord: ({ dataDir }, chance) =>
    editWal(dataDir, (descriptor, offsets) => {
      const record = chance.pick(offsets.slice(-chance.pick([10, 400]), -1));
      writeSync(descriptor, Buffer.from(chance.hex(8), 'hex'), 0, 4, record + chance.int(0, 20));
    }),
  zeroedWalTail: ({ dataDir }, chance) =>
    editWal(dataDir, (descriptor, offsets) => {
      const record = chance.pick(offsets.slice(-40, -1));
      const from = record - (record % chance.pick([1, 512, 4096]));
      const zeros = Buffer.alloc(offsets.at(-1)! - from);
      writeSync(descriptor, zeros, 0, zeros.length, from);
    }),
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof directoryFaults;

export function damagesWal(fault: FaultName): boolean {
  return fault === 'damagedWalRecord' || fault === 'zeroedWalTail';
}

export function defragment({ dataDir, binaries }: Pick<Copy, 'dataDir' | 'binaries'>): void {
  execFileSync(binaries.etcdutl ?? binaries.etcdctl, ['defrag', `--data-dir=${dataDir}`], { stdio: 'pipe' });
}

/** The share does not count the preallocated end of the file. */
export function truncateDatabase(database: string, keptShare: number): void {
  const end = Math.max(...pagesInUse(readFileSync(database)).map(({ offset }) => offset));
  truncateSync(database, Math.floor(end * keptShare));
}

function blocksInUse(file: Buffer): Buffer[] {
  return pagesInUse(file).flatMap(({ bytes }) =>
    Array.from({ length: bytes.length / 4096 }, (_, at) => bytes.subarray(at * 4096, (at + 1) * 4096)),
  );
}

export function editFile(path: string, edit: (file: Buffer) => void): void {
  const file = readFileSync(path);
  edit(file);
  writeFileSync(path, file);
}

/** Passes the offset of each record in the last file, and then the offset of the unused space. */
function editWal(dataDir: string, edit: (descriptor: number, offsets: readonly number[]) => void): void {
  const descriptor = openSync(walFiles(dataDir).at(-1)!, 'r+');
  const offsets = [0];
  const frame = Buffer.alloc(8);
  while (readSync(descriptor, frame, 0, 8, offsets.at(-1)!) === 8 && frame.readUInt32LE() > 0)
    offsets.push(offsets.at(-1)! + 8 + frame.readUInt32LE() + (frame[7]! & 7));
  edit(descriptor, offsets);
  closeSync(descriptor);
}
