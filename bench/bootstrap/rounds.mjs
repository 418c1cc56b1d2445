// Pairs of floor and ours, in turns: first one, then the other begins, so that whatever drifts on the machine hits both alike.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { floorFrom, runFloor } from './floor.mjs';
import { keyMs } from './key-time.mjs';
import { cpuSeconds } from './process-usage.mjs';
import { bootstrap, enrolledCluster, stop } from './product.mjs';
import { median, summary } from './statistics.mjs';

const p256 = { algo: 'ecdsa', size: 256 };

export async function measureRounds({ dir, etcd, rounds, timing, key, earlier }) {
  const label = `${key.algo} ${key.size}, heartbeat ${timing.heartbeatMs} ms, election ${timing.electionMs} ms`;
  const setDir = join(dir, label.replace(/\W+/g, '-'));
  // Not counted: it warms the disk cache, and its etcd.conf and certificates are the floor's. P-256 on the floor always.
  say(`${label}: warm-up`);
  const model = await enrolledCluster({ dir: join(setDir, 'model'), etcd, timing, key: p256 });
  await bootstrap(model);
  const members = floorFrom(model);
  await stop(model);
  if (earlier !== undefined)
    await ours({ dir: join(setDir, 'earlier'), etcd, timing, key: p256, checkout: earlier });
  const pairs = [];
  for (let round = 1; round <= rounds; round += 1) {
    const at = (name) => ({ dir: join(setDir, `${name}-${round}`), etcd, timing, key });
    const floor = async () => ({
      floorMs: await runFloor(members, at('floor')),
      keyMs: key.algo === 'rsa' ? await keyMs(key.size) : 0,
    });
    const turns = [floor, () => ours(at('ours'))];
    if (earlier !== undefined)
      turns.push(async () => ({ earlier: await ours({ ...at('earlier'), checkout: earlier }) }));
    const pair = {};
    for (const turn of round % 2 === 1 ? turns : turns.reverse()) Object.assign(pair, await turn());
    pair.ratio = pair.wallMs / (pair.floorMs + pair.keyMs);
    pairs.push(pair);
    say(`${label}: round ${round} of ${rounds}: ${describe(pair)}`);
    for (const name of ['floor', 'ours', 'earlier']) rmSync(at(name).dir, { recursive: true, force: true });
  }
  const against = earlier && comparison(earlier.name, pairs);
  return { ...timing, key, pairs, ...summaries(pairs), against };
}

async function ours(options) {
  const cluster = await enrolledCluster(options);
  try {
    const used = () =>
      cluster.agents.reduce((sum, { pid }) => sum + cpuSeconds(pid, { withChildren: true }), 0);
    const before = used();
    return { ...(await bootstrap(cluster)), agentsCpuSeconds: used() - before, agents: cluster.agents };
  } finally {
    await stop(cluster);
  }
}

function comparison(commit, pairs) {
  const of = (name) => summary(pairs.map(({ earlier }) => earlier[name]));
  return {
    commit,
    wallMs: of('wallMs'),
    firstStartMs: of('firstStartMs'),
    firstStartRatio: summary(pairs.map((pair) => pair.firstStartMs / pair.earlier.firstStartMs)),
    agentsCpuSeconds: of('agentsCpuSeconds'),
    coordinatorCpuSeconds: of('coordinatorCpuSeconds'),
  };
}

function summaries(pairs) {
  const of = (name) => summary(pairs.map((pair) => pair[name]));
  const total = (name) => pairs.reduce((sum, pair) => sum + pair[name], 0);
  const phases = pairs[0].phases.map(({ name }, index) => ({
    name,
    medianMs: median(pairs.map((pair) => pair.phases[index].ms)),
  }));
  return {
    floorMs: of('floorMs'),
    keyMs: of('keyMs'),
    oursMs: of('wallMs'),
    firstStartMs: of('firstStartMs'),
    healthyMs: of('healthyMs'),
    ratio: of('ratio'),
    // etcd draws its first election timeout at random, which adds whole heartbeat intervals to a run on either side. About
    // half of the runs draw the shortest timeout, so the fastest runs are comparable and repeatable, unlike the medians.
    ratioOfFastest: of('wallMs').min / (of('floorMs').min + of('keyMs').median),
    ratioOfMeans: total('wallMs') / (total('floorMs') + total('keyMs')),
    agentsCpuSeconds: of('agentsCpuSeconds'),
    coordinatorCpuSeconds: of('coordinatorCpuSeconds'),
    phases,
  };
}

function describe({ floorMs, keyMs: keys, wallMs, ratio }) {
  const made = keys > 0 ? ` + keys ${keys.toFixed(0)} ms` : '';
  return `floor ${floorMs.toFixed(0)} ms${made}, ours ${wallMs.toFixed(0)} ms, ratio ${ratio.toFixed(2)}`;
}

function say(text) {
  process.stderr.write(`${text}\n`);
}
