/** Times the salvage of one large, damaged database with a short log. The floor is etcdutl's restore of the snapshot. */

import { closeSync, mkdtempSync, openSync, rmSync, statSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openGrpcClient } from '@etcd-agent/platform';
import { defaultEtcdVersion, etcdBinaries } from '../../support/etcd-binaries.js';
import { describeOutcome, programPaths, runProgram } from '../../support/programs.js';
import { GatewayEtcd } from '../../worlds/damage/gateway-etcd.js';
import { fillFirstWalFile, saveSnapshot, walFiles } from '../../worlds/damage/salvage/aged-member.js';
import { salvageArguments } from '../../worlds/damage/salvage/salvage-trials.js';
import { restoreSnapshot } from '../../worlds/damage/salvage/served-state.js';
import { fillDatabase, writeKeys } from '../../worlds/damage/workload.js';
import { SimChance } from '../../worlds/simulated/chance.js';
import { operationMsMax, writeBenchKeys } from './loaded-cluster.js';
import { PeakMemory } from './peak-memory.js';

interface TimedPair {
  readonly base: string;
  readonly oursMs: number;
  readonly floorMs: number;
  /** Without the temporary etcd. */
  readonly peakMB: number | undefined;
}

const binaries = etcdBinaries(defaultEtcdVersion);
const writesAfterSnapshot = 1_000;
/** etcd's default, which it enforces only every 30 s. */
const walFilesMax = 5;

/** Runs three pairs with the snapshot, and one without. */
export async function measureSalvage(
  keys: number,
): Promise<{ readonly etcd: string; readonly megabytes: number; readonly pairs: readonly TimedPair[] }> {
  const dir = mkdtempSync(join(tmpdir(), 'salvage-size-'));
  const snapshot = join(dir, 'older.db');
  const output = join(dir, 'salvaged.db');
  const source = await GatewayEtcd.create(join(dir, 'source'));
  try {
    const revision = await createDamagedDirectory(source, keys, snapshot);
    const pairs: TimedPair[] = [];
    for (const hasBase of [true, true, true, false]) {
      const floor = await restoreSnapshot(binaries, [snapshot], join(dir, 'restored'), operationMsMax);
      if (floor.code !== 0) throw new Error(`etcdutl ${describeOutcome(floor)}`);
      const args = [
        ...salvageArguments(output, [source.dataDir], binaries),
        ...(hasBase ? ['--base', snapshot] : []),
      ];
      const memory = new PeakMemory();
      const ours = await runProgram(programPaths.coordinator, args, { cwd: dir, timeoutMs: operationMsMax });
      memory.stop();
      const result = ours.code === 0 || ours.code === 3 ? JSON.parse(ours.stdout) : undefined;
      if (Number(result?.revision) !== revision || (hasBase && result.grade !== 'exact'))
        throw new Error(`the salvage of revision ${revision} ${describeOutcome(ours)}`);
      rmSync(output);
      pairs.push({
        base: result.base.kind,
        oursMs: ours.tookMs,
        floorMs: floor.tookMs,
        peakMB: memory.peaks.coordinator,
      });
    }
    return { etcd: binaries.version, megabytes: Math.round(statSync(snapshot).size / 1e6), pairs };
  } finally {
    await source.kill();
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Zeroes 64 KiB in the middle of the database. Returns the last revision. */
async function createDamagedDirectory(source: GatewayEtcd, keys: number, snapshot: string): Promise<number> {
  process.stderr.write(`writing ${keys} keys\n`);
  if (!(await source.start(binaries))) throw new Error(source.log);
  const chance = new SimChance('size');
  await fillDatabase(source, chance);
  await fillFirstWalFile(source);
  await writeBenchKeys(openGrpcClient({ endpoint: source.clientURL }), keys);
  await saveSnapshot(source, binaries, snapshot);
  for (let written = 0; written < writesAfterSnapshot; written++) await writeKeys(source, chance, 1);
  const revision = await source.revision();
  await source.kill();
  const files = walFiles(source.dataDir);
  for (const file of files.slice(0, Math.max(1, files.length - walFilesMax))) rmSync(file);
  const zeros = Buffer.alloc(64 * 1024);
  const middle = Math.floor(statSync(snapshot).size / 2 / zeros.length) * zeros.length;
  const descriptor = openSync(source.database, 'r+');
  writeSync(descriptor, zeros, 0, zeros.length, middle);
  closeSync(descriptor);
  return revision;
}
