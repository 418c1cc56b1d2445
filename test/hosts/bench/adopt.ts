/**
 * Compares `adopt take` with `coordinator restart` on the same three booted hosts. Each round takes the cluster, restarts
 * it and undoes the adoption. The time to save and test the snapshot is read from the audit log and subtracted.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Lab } from '../lab/lab.js';
import { runDir } from '../lab/paths.js';
import { adoptOptions, inspectAndInit, installAgents, withoutAgent } from '../layouts/agents.js';
import { debianLayout } from '../layouts/debian.js';
import { kubesprayLayout } from '../layouts/kubespray.js';
import type { ClusterLayout } from '../layouts/layout.js';
import { pigstyLayout } from '../layouts/pigsty.js';
import { runbookLayout } from '../layouts/runbook.js';
import { withLab } from './with-lab.js';

const ratioMax = 1.5;
const layouts: Readonly<Record<string, ClusterLayout>> = {
  runbook: runbookLayout,
  kubespray: kubesprayLayout,
  debian: debianLayout,
  pigsty: pigstyLayout,
};
const usage = `npm run bench -- adopt [options]
  --rounds N      pairs, after one warm-up pair (5)
  --layout NAME   ${Object.keys(layouts).join(', ')} (runbook)
`;

interface Round {
  readonly takeMs: number;
  readonly snapshotMs: number;
  readonly restartMs: number;
}

const { rounds, name } = readOptions();
await withLab('adopt', withoutAgent, async (lab) => report(await measure(lab)));

async function measure(lab: Lab): Promise<Round[]> {
  const { admin } = await layouts[name]!(lab);
  await inspectAndInit(lab, admin);
  await installAgents(lab);
  const timed = async (...args: string[]) => {
    const startedAt = performance.now();
    const { code, stderr } = await lab.coordinator([...args, '--yes'], { cwd: runDir });
    if (code !== 0) throw new Error(`${args.slice(0, 2).join(' ')} exited with ${code}: ${stderr}`);
    return Math.round(performance.now() - startedAt);
  };
  const results: Round[] = [];
  for (let round = 0; round <= rounds; round++) {
    const totalMs = await timed('adopt', 'take', ...adoptOptions(admin));
    const snapshotMs = lastStepMs(lab, 'save a snapshot');
    const result = { takeMs: totalMs - snapshotMs, snapshotMs, restartMs: await timed('restart') };
    process.stderr.write(`round ${round} of ${rounds}: ${JSON.stringify(result)}\n`);
    if (round > 0) results.push(result);
    if (round < rounds) await timed('adopt', 'undo', ...adoptOptions(admin));
  }
  return results;
}

function lastStepMs({ stateDir }: Lab, name: string): number {
  const lines = readFileSync(join(stateDir, 'audit.jsonl'), 'utf8').trim().split('\n');
  return lines
    .map((line) => JSON.parse(line) as { step?: string; ms: number })
    .findLast(({ step }) => step === name)!.ms;
}

function report(results: readonly Round[]): void {
  const row = (what: string, digits: number, of: (round: Round) => number) => {
    const sorted = results.map(of).sort((a, b) => a - b);
    const median = (sorted[sorted.length >> 1]! + sorted[(sorted.length - 1) >> 1]!) / 2;
    const [shown, min, max] = [median, sorted[0]!, sorted.at(-1)!].map((each) => each.toFixed(digits));
    process.stdout.write(`  ${what.padEnd(34)}${shown} (${min}–${max})\n`);
    return median;
  };
  process.stdout.write(`${name} layout, ${results.length} pairs: median (min–max)\n`);
  row('restart, ms', 0, ({ restartMs }) => restartMs);
  row('take without the snapshot, ms', 0, ({ takeMs }) => takeMs);
  row('snapshot and test restore, ms', 0, ({ snapshotMs }) => snapshotMs);
  const ratio = row('ratio of each pair', 2, ({ takeMs, restartMs }) => takeMs / restartMs);
  process.stdout.write(`target: at most ${ratioMax}: ${ratio <= ratioMax ? 'met' : 'missed'}\n`);
}

function readOptions(): { readonly rounds: number; readonly name: string } {
  const options = {
    rounds: { type: 'string', default: '5' },
    layout: { type: 'string', default: 'runbook' },
  } as const;
  try {
    const { values } = parseArgs({ options });
    if (/^[1-9]\d?$/.test(values.rounds) && Object.hasOwn(layouts, values.layout))
      return { rounds: Number(values.rounds), name: values.layout };
  } catch {
    // An unknown option also prints the usage.
  }
  process.stderr.write(usage);
  return process.exit(process.argv.includes('--help') ? 0 : 2);
}
