/**
 * Generates databases that have lost writes, as on a disk that ignores syncs, and lets real etcd judge them. The seed
 * determines the writes and the losses, but etcd's timing decides which writes share a transaction.
 */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkDatabase, type DatabaseVerdict, lastTransaction } from '@etcd-agent/etcd';
import type { EtcdBinaries } from '../../support/etcd-binaries.js';
import { SimChance } from '../simulated/chance.js';
import { GatewayEtcd, readerOf } from './gateway-etcd.js';
import { pagesInUse } from './page-faults.js';
import { fillDatabase, recordVersions, writeKeys } from './workload.js';

export interface LostWriteTrial {
  /** What etcd does with the file and an intact WAL, compared with the undamaged file. */
  readonly outcome: 'sameKeys' | 'wrongKeys' | 'fails';
  readonly verdict: DatabaseVerdict;
  /** Whether the file equals one of the versions, apart from its free pages. */
  readonly isIntact: boolean;
}

export interface LostWriteRun {
  readonly trials: readonly LostWriteTrial[];
  /** The verdicts on the versions as etcd wrote them. */
  readonly originals: readonly DatabaseVerdict[];
}

const blockBytes = 4096;
const trialsPerCrash = 6;
const versionsPerCrash = 9;
/** etcd can loop forever on a cycle of pages. */
const damagedStartMsMax = 20_000;

export async function runLostWrites(
  binaries: EtcdBinaries,
  seed: string,
  files: number,
): Promise<LostWriteRun> {
  const dir = mkdtempSync(join(tmpdir(), 'lost-writes-'));
  const chance = new SimChance(`${seed}/${binaries.version}`);
  const writes = chance.stream('writes');
  const source = await GatewayEtcd.create(join(dir, 'source'));
  const copy = await GatewayEtcd.create(join(dir, 'copy'));
  const trials: LostWriteTrial[] = [];
  const originals: DatabaseVerdict[] = [];

  async function servedKeys(database: Buffer, timeoutMs?: number): Promise<string | undefined> {
    rmSync(copy.dataDir, { recursive: true, force: true });
    execFileSync('cp', ['-a', '--sparse=always', source.dataDir, copy.dataDir]);
    writeFileSync(copy.database, database);
    const hash = (await copy.start(binaries, timeoutMs))
      ? await copy.keysHash().catch(() => undefined)
      : undefined;
    await copy.kill();
    return hash;
  }

  try {
    for (let crash = 0; trials.length < files; crash++) {
      if (!(await source.start(binaries))) throw new Error(source.log);
      if (crash === 0) await fillDatabase(source, writes);
      await writeKeys(source, writes, 100);
      const compactAt = crash % 2 === 0 ? chance.int(4, versionsPerCrash - 1) : undefined;
      const versions = await recordVersions(source, writes, versionsPerCrash, compactAt);
      await source.kill();
      const last = readFileSync(source.database);
      if (!last.equals(versions.at(-1)!)) versions.push(last);
      for (const version of versions) originals.push(await checkDatabase(readerOf(version)));
      const expected = await servedKeys(last);
      if (expected === undefined) throw new Error(copy.log);
      for (let trial = 0; trial < trialsPerCrash && trials.length < files; trial++) {
        const damaged = loseWrites(
          versions.slice(-chance.pick([2, 4, 9])),
          chance.stream(`${crash}/${trial}`),
        );
        const served = await servedKeys(damaged, damagedStartMsMax);
        const outcome = served === undefined ? 'fails' : served === expected ? 'sameKeys' : 'wrongKeys';
        const verdict = await checkDatabase(readerOf(damaged));
        trials.push({ outcome, verdict, isIntact: await matchesVersion(damaged, versions) });
      }
    }
    return { trials, originals };
  } finally {
    await Promise.all([source.kill(), copy.kill()]);
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Takes each block from a random version. A block that did not exist in that version reads as zeros. */
export function loseWrites(versions: readonly Buffer[], chance: SimChance): Buffer {
  const result = Buffer.alloc(versions.at(-1)!.length);
  for (let offset = 0; offset < result.length; offset += blockBytes)
    result.set(chance.pick(versions).subarray(offset, offset + blockBytes), offset);
  return result;
}

async function matchesVersion(file: Buffer, versions: readonly Buffer[]): Promise<boolean> {
  const transaction = await lastTransaction(readerOf(file));
  for (const version of versions) {
    if ((await lastTransaction(readerOf(version))) !== transaction) continue;
    return pagesInUse(version).every(({ offset, bytes }) =>
      bytes.equals(file.subarray(offset, offset + bytes.length)),
    );
  }
  return false;
}

/** A warning counts, because it makes the agent compare the member with the others. */
export function isFlagged(verdict: DatabaseVerdict): boolean {
  return verdict.kind === 'damaged' || (verdict.kind === 'sound' && verdict.warnings.length > 0);
}
