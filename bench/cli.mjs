// npm run bench -- cli: how long a person waits for `coordinator --help` and for `coordinator status` of three nodes.
//
// The floor is a Node that does nothing, `node -e 0`: what no program on it goes below. Floor and ours take turns and are compared
// pair by pair. All of it is measured twice: as a checkout runs the program, and as the package installs it, with the Node that it
// brings. Everything happens in one temporary directory, which is removed at the end.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildCheckout, workingTree } from '../test/dist/bench/support/checkouts.js';
import { endAll, start } from './bootstrap/owned-processes.mjs';
import { endedChildrenCpuSeconds } from './bootstrap/process-usage.mjs';
import { describe, describeMachine, print, range, row } from './bootstrap/report.mjs';
import { summary } from './bootstrap/statistics.mjs';
import { readArguments, usage } from './cli/arguments.mjs';
import { installedCommand } from './cli/installed-command.mjs';

const againstUsage = '  --against COMMIT  also run this commit in every round\n';

const options = readArguments(process.argv.slice(2), 21, { against: { type: 'string' } });
if (options.kind === 'usage') {
  process.stderr.write(
    `${options.problem === undefined ? '' : `${options.problem}\n`}${usage('cli', 21, againstUsage)}`,
  );
  process.exit(options.problem === undefined ? 0 : 2);
}
const { against } = options.values;
const checkouts = against === undefined ? [workingTree] : [workingTree, buildCheckout(against)];
const dir = mkdtempSync(join(tmpdir(), 'bench-cli-'));
const playgrounds = [];
for (const name of ['SIGINT', 'SIGTERM'])
  process.once(name, () => cleanUp().finally(() => process.exit(130)));

try {
  const ways = [];
  for (const [at, checkout] of checkouts.entries())
    ways.push(...(await waysOf(checkout, join(dir, `${at}`))));
  const measured = await measure(ways);
  const machine = describeMachine(options.etcd);
  if (options.output === 'json') {
    const result = { apiVersion: 'etcd-agent/v1', kind: 'CliBenchmark', machine, ways: measured };
    process.stdout.write(`${JSON.stringify(result, null, 2)}\n`);
  } else {
    print(describe(machine));
    for (const each of measured) show(each);
  }
} finally {
  await cleanUp();
}

/** Starts a playground with the checkout's own agents, and returns the two ways to run its coordinator. */
async function waysOf(checkout, folder) {
  const command = join(checkout.root, 'node_modules', '.bin', 'coordinator');
  const installed = await installedCommand(join(folder, 'package'), 'coordinator', checkout);
  const playground = join(folder, 'playground');
  process.stderr.write(`a playground of three: ${checkout.name}\n`);
  playgrounds.push({ command, playground });
  await run(command, ['playground', 'up', '--dir', playground, '--detach', '--etcd', options.etcd]);
  const suffix = checkout === workingTree ? '' : ` of ${checkout.name}`;
  const state = join(playground, 'coordinator');
  return [
    { name: `checkout${suffix}`, node: process.execPath, command, state },
    { name: `package${suffix}`, ...installed, state },
  ];
}

/** Runs every way in each round, so that a change in the machine's load affects all of them alike. */
async function measure(ways) {
  process.stderr.write(`${options.rounds} rounds\n`);
  const samples = ways.map((way) => ({
    ...way,
    ms: { bare: [], help: [], status: [] },
    cpuMs: { bare: 0, help: 0, status: 0 },
  }));
  // The first round warms the disk cache, and is not counted.
  for (let round = 0; round <= options.rounds; round += 1) {
    for (const { node, command, state, ms, cpuMs } of samples) {
      const words = {
        bare: [node, '-e', '0'],
        help: [command, '--help'],
        status: [command, '--state', state, 'status'],
      };
      for (const [what, [program, ...args]] of Object.entries(words)) {
        const cpuBefore = endedChildrenCpuSeconds();
        const tookMs = await run(program, args);
        if (round === 0) continue;
        ms[what].push(tookMs);
        cpuMs[what] += ((endedChildrenCpuSeconds() - cpuBefore) * 1000) / options.rounds;
      }
    }
  }
  return samples.map((sample) => {
    const baseline = samples.find(({ name }) => name.startsWith(`${sample.name} of `));
    const ratios = baseline && sample.ms.status.map((took, at) => took / baseline.ms.status[at]);
    return { ...summarize(sample), statusAgainst: ratios && summary(ratios) };
  });
}

function summarize({ name, ms, cpuMs }) {
  const ratio = (what) => summary(ms[what].map((took, at) => took / ms.bare[at]));
  return {
    name,
    bareNodeMs: summary(ms.bare),
    helpMs: summary(ms.help),
    helpRatio: ratio('help'),
    statusMs: summary(ms.status),
    statusRatio: ratio('status'),
    cpuMs,
  };
}

/** From the start of the process to its exit, in ms. Throws where it fails. */
async function run(program, args) {
  const began = performance.now();
  const [code] = await once(start(program, args, { stdio: 'ignore' }), 'exit');
  const tookMs = performance.now() - began;
  if (code !== 0) throw new Error(`${[program, ...args].join(' ')} ended with ${code}`);
  return tookMs;
}

function show({ name, bareNodeMs, helpMs, helpRatio, statusMs, statusRatio, statusAgainst, cpuMs }) {
  print('');
  print(`${name}, ${options.rounds} rounds: median (min–max)`);
  row('floor: node -e 0', range(bareNodeMs, 0, 'ms'));
  row('coordinator --help', range(helpMs, 0, 'ms'));
  row('  ratio to the floor', range(helpRatio, 2, ''));
  row('coordinator status, three nodes', range(statusMs, 0, 'ms'));
  row('  ratio to the floor', range(statusRatio, 2, ''));
  if (statusAgainst) row(`  ratio to ${against}`, range(statusAgainst, 2, ''));
  const { bare, help, status } = cpuMs;
  row(
    'CPU of one run: floor, help, status',
    `${[bare, help, status].map((each) => each.toFixed(0)).join(', ')} ms`,
  );
}

async function cleanUp() {
  await endAll();
  // Its agents and etcds are no children of this process. Where there is none, it says so.
  for (const { command, playground } of playgrounds)
    await run(command, ['playground', 'down', '--dir', playground]).catch(() => {});
  rmSync(dir, { recursive: true, force: true });
}
