/** The entry point of `npm run test:careless`, described in docs/dev/testing.md. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { closeWorkspaces, createWorkspace } from '../../support/workspace.js';
import { copyBuild, safeguardStubs } from './build-copy.js';
import type { CaHierarchyResult } from './certificates/run-hierarchies.js';
import type { SeedResult } from './run-seed.js';
import type { CommandResult } from './session.js';

const { values } = parseArgs({
  options: {
    mode: { type: 'string', default: 'topology' },
    seeds: { type: 'string', default: '4' },
    from: { type: 'string', default: '1' },
    commands: { type: 'string', default: '20' },
    etcd: { type: 'string' },
    without: { type: 'string' },
    verbose: { type: 'boolean', default: false },
  },
});
const seeds = positive('seeds');
const from = positive('from');
const commands = positive('commands');
const modes = ['topology', 'certificates', 'hierarchies'] as const;
const mode = modes.find((name) => name === values.mode) ?? usage(`--mode takes one of ${modes.join(', ')}`);
const without = values.without?.split(',') ?? [];
if (!without.every((name) => name in safeguardStubs))
  usage(`--without takes one or more of ${Object.keys(safeguardStubs)}`);
process.once('SIGINT', () => process.exit(130));

// Even an unpatched run uses a copy, so that a rebuild does not disturb it. test/support reads the variable when it is imported.
const copy = createWorkspace('build');
process.env.ETCD_AGENT_TEST_ROOT = copy;
const { etcdVersions } = await import('../../support/index.js');
const { runSeed, versionOfSeed } = await import('./run-seed.js');
const chosen = etcdVersions.findLast((version) => `${version}.`.startsWith(`${values.etcd}.`));
if (values.etcd !== undefined && chosen === undefined)
  usage(`--etcd takes one of ${etcdVersions.join(', ')}`);
copyBuild(resolve(import.meta.dirname, '../../../..'), copy, without);

const flags = without.length > 0 ? ['--without', without.join()] : [];
const failures = await (mode === 'hierarchies' ? runHierarchies() : runCommands(mode));
await closeWorkspaces();
process.exitCode = failures === 0 ? 0 : 1;

async function runHierarchies(): Promise<number> {
  const { CaHierarchyRunner } = await import('./certificates/run-hierarchies.js');
  const runner = new CaHierarchyRunner(flags, values.verbose ? console.log : undefined);
  const results: CaHierarchyResult[] = [];
  for (let seed = from; seed < from + seeds; seed++) {
    // Ten seeds share a version, so that they can share a cluster.
    const result = await runner.run(seed, chosen ?? versionOfSeed(Math.floor(seed / 10)));
    console.log(result.failure ?? `seed ${seed} ${result.verdict}: ${result.description}`);
    results.push(result);
  }
  for (const key of ['kind', 'route'] as const) {
    const rows: Record<string, Record<string, number>> = {};
    for (const { [key]: name, verdict } of results)
      rows[name] = { ...rows[name], [verdict]: (rows[name]?.[verdict] ?? 0) + 1 };
    console.table(rows);
  }
  const failed = results.filter(({ failure }) => failure !== undefined).length;
  const connections = results.reduce((sum, result) => sum + result.connections, 0);
  console.log(
    `${seeds} hierarchies, ${failed} failed; ${connections} connections, ${Math.round(process.uptime())} s`,
  );
  return failed;
}

async function runCommands(kind: 'topology' | 'certificates'): Promise<number> {
  const runs: SeedResult[] = [];
  for (let seed = from; seed < from + seeds; seed++) {
    const version = chosen ?? versionOfSeed(seed);
    const run = await runSeed({
      seed,
      commands,
      version,
      flags,
      mode: kind,
      ...(values.verbose && { onLine: console.log }),
    });
    console.log(run.failure ?? `seed ${seed} passed: ${commands} commands, starting on etcd ${version}`);
    runs.push(run);
  }

  const results = runs.flatMap((run) => run.results);
  const failed = runs.filter(({ failure }) => failure !== undefined).length;
  const total = (key: 'writes' | 'crashes') => runs.reduce((sum, run) => sum + run[key], 0);
  for (const key of ['command', 'effect', 'version'] as const) console.table(outcomesBy(key, results));
  console.log(
    `${seeds} seeds, ${failed} failed; ${results.length} commands passed, ${total('writes')} acknowledged writes, ${total('crashes')} crash checks, ${Math.round(process.uptime())} s`,
  );
  return failed;
}

function outcomesBy(key: keyof CommandResult, all: readonly CommandResult[]): object {
  const rows = new Map<string, Record<CommandResult['outcome'], number>>();
  for (const result of all) {
    const name = result[key] ?? 'undisturbed';
    const row = rows.get(name) ?? { done: 0, refused: 0, stopped: 0, killed: 0, declined: 0, 'dry run': 0 };
    row[result.outcome] += 1;
    rows.set(name, row);
  }
  return Object.fromEntries([...rows].sort(([a], [b]) => a.localeCompare(b)));
}

function positive(name: 'seeds' | 'from' | 'commands'): number {
  return /^[1-9]\d*$/.test(values[name]) ? Number(values[name]) : usage(`--${name} takes a positive integer`);
}

function usage(message: string): never {
  console.error(`error: ${message}`);
  process.exit(2);
}
