/**
 * Generates damaged data directories, and tries each remedy on them. The seed determines the writes and the damage, but
 * etcd's timing decides which writes share a transaction. ETCD_AGENT_TEST_KEEP=1 keeps the directories.
 */

import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EtcdBinaries } from '../../../support/etcd-binaries.js';
import { programPaths, runProgram } from '../../../support/programs.js';
import { SimChance } from '../../simulated/chance.js';
import { GatewayEtcd } from '../gateway-etcd.js';
import { AgedMember, type Crash } from './aged-member.js';
import { clients } from './clients.js';
import { damagesWal, directoryFaults, type FaultName } from './directory-faults.js';
import { restoreSnapshot, type ServedState, servedState } from './served-state.js';
import { type SurvivingKeys, survivingKeys } from './surviving-keys.js';
import { type Evaluation, evaluate, type Grade } from './verdict.js';

interface Damage {
  readonly fault: FaultName;
  /** Whether etcd is started on the damaged directory, as a service manager would do. */
  readonly isStarted: boolean;
}

interface DamagedCopies {
  readonly dataDirs: readonly string[];
  readonly served: ServedState;
  readonly surviving: SurvivingKeys;
}

export interface TrialSeries {
  readonly binaries: EtcdBinaries;
  readonly workload: keyof typeof clients;
  readonly seed: string;
  readonly damages: readonly Damage[];
}

export const remedies = ['withSnapshot', 'withoutSnapshot', 'etcdutl'] as const;

interface RemedyResult extends Evaluation {
  /** The base and the caveats that the command reported, or its error. */
  readonly detail: string;
}

export interface SalvageTrial extends Damage, Record<(typeof remedies)[number], RemedyResult> {
  readonly name: string;
}

const directoriesPerCrash = 6;
const failedStartsMax = 2;
/** etcd and its tools can loop forever on a cycle of pages. */
const damagedMsMax = 10_000;
const soundMsMax = 120_000;

export async function* runSalvageTrials(series: TrialSeries): AsyncGenerator<SalvageTrial> {
  const { binaries, workload, seed, damages } = series;
  const keeps = process.env.ETCD_AGENT_TEST_KEEP === '1';
  const label = `${binaries.version}-${workload}`;
  const dir = mkdtempSync(join(tmpdir(), `salvage-${label}-`));
  const snapshot = join(dir, 'older.db');
  const chance = new SimChance(`${seed}/${label}`);
  const source = await GatewayEtcd.create(join(dir, 'source'));
  const copy = await GatewayEtcd.create(join(dir, 'copy'));
  const restored = await GatewayEtcd.create(join(dir, 'restored'));
  const member = new AgedMember(
    source,
    binaries,
    new clients[workload](source, chance.stream('writes')),
    chance,
  );
  const { history } = member;

  async function damageCopies(
    { fault, isStarted }: Damage,
    crash: Crash,
    at: number,
  ): Promise<DamagedCopies> {
    const others = fault === 'damagedMembers' ? [join(dir, 'second'), join(dir, 'third')] : [];
    const dataDirs = [copy.dataDir, ...others];
    const damageChance = chance.stream(`damage/${at}`);
    for (const [member, dataDir] of dataDirs.entries()) {
      rmSync(dataDir, { recursive: true, force: true });
      execFileSync('cp', ['-a', '--sparse=always', source.dataDir, dataDir]);
      const database = join(dataDir, 'member/snap/db');
      directoryFaults[fault]({ dataDir, database, binaries, member }, damageChance, crash);
    }
    for (let start = 0; isStarted && start < failedStartsMax; start++) {
      const isServing = await copy.start(binaries, damagedMsMax);
      await copy.kill();
      if (isServing) break;
    }
    return { dataDirs, served: crash.served, surviving: survivingKeys(dataDirs, crash.served) };
  }

  async function serve(args: readonly string[], timeoutMs: number): Promise<ServedState | undefined> {
    if ((await restoreSnapshot(binaries, args, restored.dataDir, timeoutMs)).code !== 0) return undefined;
    const isServing = await restored.start(binaries, timeoutMs);
    const state = isServing ? await servedState(restored).catch(() => undefined) : undefined;
    await restored.kill();
    return state;
  }

  async function salvage(
    { fault }: Damage,
    copies: DamagedCopies,
    options: readonly string[],
  ): Promise<RemedyResult> {
    const output = join(dir, 'salvaged.db');
    rmSync(output, { force: true });
    const args = [...salvageArguments(output, copies.dataDirs, binaries), ...options];
    const { code, stdout, stderr } = await runProgram(programPaths.coordinator, args, { cwd: dir });
    const expected = { ...copies, history, hasWholeLog: !damagesWal(fault) };
    if (code !== 0 && code !== 3)
      return { ...evaluate(undefined, 'incomplete', expected), detail: stdout + stderr };
    const { grade, base, caveats } = JSON.parse(stdout) as {
      grade: Grade;
      base: { kind: string };
      caveats: string[];
    };
    if ((code === 3) !== (grade === 'incomplete'))
      throw new Error(`the grade ${grade} had exit code ${code}`);
    const result = await serve([output], soundMsMax);
    return { ...evaluate(result, grade, expected), detail: `${base.kind}: ${caveats.join(' ')}` };
  }

  async function restoreUnchecked(copies: DamagedCopies): Promise<RemedyResult> {
    const result = await serve([copy.database, '--skip-hash-check'], damagedMsMax);
    return { ...evaluate(result, 'noDamageFound', { ...copies, history, hasWholeLog: false }), detail: '' };
  }

  try {
    let crash: Crash | undefined;
    for (const [at, damage] of damages.entries()) {
      if (crash === undefined || at % directoriesPerCrash === 0) crash = await member.crash(snapshot);
      const copies = await damageCopies(damage, crash, at);
      yield {
        ...damage,
        name: `${label}/${at}`,
        withSnapshot: await salvage(damage, copies, ['--base', snapshot]),
        withoutSnapshot: await salvage(damage, copies, []),
        etcdutl: await restoreUnchecked(copies),
      };
      if (!keeps) continue;
      for (const [member, dataDir] of copies.dataDirs.entries())
        renameSync(dataDir, join(dir, `${at}-${member}`));
      writeFileSync(
        join(dir, `${at}.json`),
        JSON.stringify({ ...damage, keys: [...copies.served.keys.values()] }),
      );
      copyFileSync(snapshot, join(dir, `${at}.db`));
    }
  } finally {
    await Promise.all([source.kill(), copy.kill(), restored.kill()]);
    if (!keeps) rmSync(dir, { recursive: true, force: true });
  }
}

export function salvageArguments(
  output: string,
  dataDirs: readonly string[],
  { etcd }: EtcdBinaries,
): string[] {
  return [
    'snapshot',
    'save',
    output,
    ...dataDirs.flatMap((each) => ['--data-dir', each]),
    '--etcd',
    etcd,
    '-o',
    'json',
  ];
}
