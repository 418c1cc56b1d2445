// npm run bench -- cli: how long a person waits for `coordinator --help` and for `coordinator status` of three nodes.
//
// The floor is a Node that does nothing, `node -e 0`: what no program on it goes below. Floor and ours take turns and are compared
// pair by pair. All of it is measured twice: as a checkout runs the program, and as the package installs it, with the Node that it
// brings. Everything happens in one temporary directory, which is removed at the end.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { endAll, start } from './bootstrap/owned-processes.mjs';
import { endedChildrenCpuSeconds } from './bootstrap/process-usage.mjs';
import { describe, describeMachine, print, range, row, verdict } from './bootstrap/report.mjs';
import { summary } from './bootstrap/statistics.mjs';
import { readArguments, usage } from './cli/arguments.mjs';
import { installedCommand } from './cli/installed-command.mjs';

const targets = { helpRatio: 1.5, statusRatio: 6 };

const options = readArguments(process.argv.slice(2), 21);
if (options.kind === 'usage') {
  process.stderr.write(`${options.problem === undefined ? '' : `${options.problem}\n`}${usage('cli', 21)}`);
  process.exit(options.problem === undefined ? 0 : 2);
}
const dir = mkdtempSync(join(tmpdir(), 'bench-cli-'));
const playground = ['--dir', join(dir, 'playground')];
const checkout = {
  name: 'checkout',
  node: process.execPath,
  command: fileURLToPath(new URL('../node_modules/.bin/coordinator', import.meta.url)),
};
for (const name of ['SIGINT', 'SIGTERM'])
  process.once(name, () => cleanUp().finally(() => process.exit(130)));

try {
  const ways = [checkout, { name: 'package', ...(await installedCommand(join(dir, 'package'))) }];
  process.stderr.write('a playground of three\n');
  await run(checkout.command, ['playground', 'up', ...playground, '--detach', '--etcd', options.etcd]);
  const measured = [];
  for (const way of ways) measured.push(await measure(way));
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

async function measure({ name, node, command }) {
  process.stderr.write(`${options.rounds} rounds: ${name}\n`);
  const state = ['--state', join(dir, 'playground', 'coordinator')];
  const words = { bare: [node, '-e', '0'], help: [command, '--help'], status: [command, ...state, 'status'] };
  const ms = { bare: [], help: [], status: [] };
  const cpuMs = { bare: 0, help: 0, status: 0 };
  // The first round warms the disk cache, and is not counted.
  for (let round = 0; round <= options.rounds; round += 1) {
    for (const [what, [program, ...args]] of Object.entries(words)) {
      const cpuBefore = endedChildrenCpuSeconds();
      const tookMs = await run(program, args);
      if (round === 0) continue;
      ms[what].push(tookMs);
      cpuMs[what] += ((endedChildrenCpuSeconds() - cpuBefore) * 1000) / options.rounds;
    }
  }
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

function show({ name, bareNodeMs, helpMs, helpRatio, statusMs, statusRatio, cpuMs }) {
  print('');
  print(`${name}, ${options.rounds} rounds: median (min–max)`);
  row('floor: node -e 0', range(bareNodeMs, 0, 'ms'));
  row('coordinator --help', range(helpMs, 0, 'ms'));
  row('  ratio to the floor', range(helpRatio, 2, ''), verdict(helpRatio.median, targets.helpRatio, ''));
  row('coordinator status, three nodes', range(statusMs, 0, 'ms'));
  row(
    '  ratio to the floor',
    range(statusRatio, 2, ''),
    verdict(statusRatio.median, targets.statusRatio, ''),
  );
  const { bare, help, status } = cpuMs;
  row(
    'CPU of one run: floor, help, status',
    `${[bare, help, status].map((each) => each.toFixed(0)).join(', ')} ms`,
  );
}

async function cleanUp() {
  await endAll();
  // Its agents and etcds are no children of this process. Where there is none, it says so.
  await run(checkout.command, ['playground', 'down', ...playground]).catch(() => {});
  rmSync(dir, { recursive: true, force: true });
}
