// npm run bench -- rolling: how long `coordinator restart` takes for three members, how long writes pause, and what rehearsal adds to a change.
//
// The floor is a plain script that ends one etcd after the other as systemd does, starts it again and waits until all are healthy. It hands no leadership
// over, asks no agent and compares no keys. Floor and ours take turns, each on a cluster of its own with the same settings.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cachedEtcds } from '../scripts/setup/etcd.mjs';
import { root } from '../scripts/setup/paths.mjs';
import { buildCheckout } from '../test/dist/bench/support/checkouts.js';
import { findEtcd } from './bootstrap/find-etcd.mjs';
import { runSingleFloor } from './bootstrap/floor.mjs';
import { applyOptions, restartAll, stopEverything, upgradeAgents } from './bootstrap/product.mjs';
import { describe, describeMachine, print, range, row, verdict } from './bootstrap/report.mjs';
import { summary } from './bootstrap/statistics.mjs';
import { readArguments } from './cli/arguments.mjs';
import { fillKeys } from './data/many-keys.mjs';
import { untilDone } from './data/watched-command.mjs';
import { FloorCluster, floorModel } from './heal/floor-cluster.mjs';
import { OurCluster } from './heal/our-cluster.mjs';
import { steadyWrites } from './heal/steady-writes.mjs';
import { untilAllHealthy } from './heal/watching.mjs';

const restartTarget = { of: 'ratio', max: 1.2, unit: '' };
const againstRatioMax = 1.3;
const rehearsalTarget = { of: 'oursMs', max: 1_000, unit: 'ms' };
const timing = { heartbeatMs: 100, electionMs: 1000 };
const healthyMsMax = 180_000;
/** A write that is dropped during a leader change is retried after this long, which sets the resolution of the pause. */
const writeTimeoutMs = 100;
const valueBytes = 1024;
/** The default snapshot-count since etcd 3.6. */
const snapshotEntries = 10_000;
const parts = ['rehearsal', 'restart', 'pause'];
const usage = `npm run bench -- rolling [options]
  --rounds N           pairs for each figure, after one warm-up pair (5)
  --keys N[,N...]      cluster sizes, in keys of 1 KB (0,600000); 1450000 keys take 2 GB
  --against COMMIT     first measure this commit on the same data; needs --only restart and one size
  --only PART[,PART]   ${parts.join(', ')} (all)
  --etcd VERSION|PATH  the etcd to run (the newest in .cache/etcd, else ETCD_BIN)
  -o table|json        what to print on stdout (table)
`;

const { etcd, rounds, output, sizes, only, values } = readOptions();
const earlier = values.against === undefined ? undefined : buildCheckout(values.against);
const dir = mkdtempSync(join(tmpdir(), 'bench-rolling-'));
const results = [];
let ours;
let floor;
for (const name of ['SIGINT', 'SIGTERM'])
  process.once(name, () => cleanUp().finally(() => process.exit(130)));

try {
  ours = await OurCluster.start({ dir: join(dir, 'ours'), etcd, timing, checkout: earlier });
  const model = floorModel(ours.cluster);
  if (only.includes('rehearsal')) await measureRehearsal(model[0]);
  if (only.includes('restart') || only.includes('pause')) await measureRestarts(model);
  show(describeMachine(etcd));
} finally {
  await cleanUp();
}

/** A dry run without a change does not rehearse, so it is the baseline. The second figure is an upper bound: it includes storing the settings. */
async function measureRehearsal(member) {
  const apply = (options, ...flags) => applyOptions(ours.cluster, options, flags);
  const bare = () => runSingleFloor(member, { dir: mkdtempSync(join(dir, 'single-')), etcd });
  const added = async (...flags) => {
    const baseline = await apply({}, '--dry-run');
    const { wallMs, lines } = await apply({ ETCD_MAX_TXN_OPS: 256 }, ...flags);
    if (!lines.some(({ text }) => /^Test the etcd settings .*: done/.test(text)))
      throw new Error('apply did not rehearse');
    await apply({}, '--no-restart', '--yes');
    return wallMs - baseline.wallMs;
  };
  await pairs('rehearsal', bare, () => added('--dry-run'), rehearsalTarget);
  await pairs('rehearsal, second plan and storing settings', bare, () => added('--no-restart', '--yes'));
}

async function measureRestarts(model) {
  floor = await FloorCluster.make(model, { dir: join(dir, 'floor'), etcd });
  floor.start();
  await untilAllHealthy(floor.endpoints, healthyMsMax);
  const restartOurs = () => restartAll(ours.cluster);
  let filled = 0;
  for (const keys of sizes) {
    if (keys > filled) for (const { endpoints } of [floor, ours]) await fill(endpoints, filled, keys);
    filled = keys;
    // The commits share one cluster, because a third large one would not fit in the page cache.
    if (earlier !== undefined) {
      await pairs(`rolling restart by ${earlier.name}, ${keys} keys`, restartByScript, restartOurs);
      await upgradeAgents(ours.cluster);
    }
    if (only.includes('restart'))
      await pairs(`rolling restart, ${keys} keys`, restartByScript, restartOurs, restartTarget);
    // In separate restarts, because a writing client would slow the floor.
    if (only.includes('pause'))
      await pairs(
        `longest write pause, ${keys} keys`,
        () => longestPause(floor, restartByScript),
        () => longestPause(ours, restartOurs),
      );
  }
}

async function pairs(name, measureFloor, measureOurs, target) {
  const [floorMs, oursMs] = [[], []];
  // The first round warms the disk cache, and is not counted.
  for (let round = 0; round <= rounds; round += 1) {
    const pair = [await measureFloor(), await measureOurs()];
    process.stderr.write(
      `${name}, round ${round} of ${rounds}: floor ${pair[0].toFixed(0)} ms, ours ${pair[1].toFixed(0)} ms\n`,
    );
    if (round === 0) continue;
    floorMs.push(pair[0]);
    oursMs.push(pair[1]);
  }
  const ratio = summary(oursMs.map((took, at) => took / floorMs[at]));
  results.push({ name, floorMs: summary(floorMs), oursMs: summary(oursMs), ratio, target });
}

async function restartByScript() {
  const began = performance.now();
  for (const index of floor.endpoints.keys()) {
    floor.stopOrderly(index);
    await floor.restart(index);
    await untilAllHealthy(floor.endpoints, healthyMsMax);
  }
  return performance.now() - began;
}

async function longestPause({ endpoints }, restart) {
  const writes = steadyWrites(endpoints, writeTimeoutMs);
  try {
    // A pause counts only between two acknowledged writes.
    await sleep(200);
    await restart();
    await sleep(1_000);
  } finally {
    await writes.stop();
    for (const endpoint of endpoints) endpoint.close();
  }
  return (await writes.stop()).longestStallMs;
}

async function fill(endpoints, from, to) {
  await fillKeys(endpoints, to, { valueBytes, first: from });
  // The transactions are too few to trigger a raft snapshot. Without one, every start would replay all data from the WAL.
  let left = snapshotEntries;
  const write = async () => {
    while (left-- > 0) await untilDone(() => endpoints[0].put('padding', 'x', healthyMsMax));
  };
  await Promise.all(Array.from({ length: 64 }, write));
  await untilAllHealthy(endpoints, healthyMsMax);
  for (const endpoint of endpoints) endpoint.close();
}

function show(machine) {
  const against = earlier && {
    commit: earlier.name,
    ratio: results[1].oursMs.median / results[0].oursMs.median,
  };
  if (output === 'json')
    return print(
      JSON.stringify(
        { apiVersion: 'etcd-agent/v1', kind: 'RollingBenchmark', machine, results, against },
        null,
        2,
      ),
    );
  print(describe(machine));
  print(`${rounds} pairs: median (min–max)`);
  for (const { name, target, ...figures } of results) {
    const judged = (figure) =>
      target?.of === figure ? verdict(figures[figure].median, target.max, target.unit) : '';
    print(name);
    row('floor', range(figures.floorMs, 0, 'ms'));
    row('ours', range(figures.oursMs, 0, 'ms'), judged('oursMs'));
    row('ratio of each pair', range(figures.ratio, 2, ''), judged('ratio'));
  }
  if (against !== undefined)
    row(`ratio to ${against.commit}`, against.ratio.toFixed(2), verdict(against.ratio, againstRatioMax, ''));
}

function readOptions() {
  const options = readArguments(process.argv.slice(2), 5, {
    keys: { type: 'string', default: '0,600000' },
    only: { type: 'string', default: parts.join() },
    etcd: { type: 'string' },
    against: { type: 'string' },
  });
  if (options.kind === 'usage') exitWithUsage(options.problem);
  const { values } = options;
  if (!/^\d{1,7}(,\d{1,7})*$/.test(values.keys)) exitWithUsage(`--keys ${values.keys}`);
  const only = values.only.split(',');
  if (!only.every((part) => parts.includes(part))) exitWithUsage(`--only ${values.only}`);
  if (values.against !== undefined && (values.only !== 'restart' || values.keys.includes(',')))
    exitWithUsage('--against needs --only restart and one size');
  const etcd = findEtcd(values.etcd ?? cachedEtcds().at(-1)?.etcd ?? options.etcd, root);
  if (etcd === undefined) exitWithUsage(`--etcd ${values.etcd}: no such version or file`);
  return {
    ...options,
    etcd,
    only,
    sizes: values.keys
      .split(',')
      .map(Number)
      .sort((a, b) => a - b),
  };
}

function exitWithUsage(problem) {
  process.stderr.write(problem === undefined ? usage : `${problem}\n${usage}`);
  process.exit(problem === undefined ? 0 : 2);
}

async function cleanUp() {
  await floor?.stop();
  await stopEverything();
  rmSync(dir, { recursive: true, force: true });
}
