/** Checks that the jobs ran every coordinator command successfully. The checkout's launcher records the runs. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../support/programs.js';
import { allJobs, isSuite, type TestJob } from './plan.js';
import type { ResultStore } from './result-store.js';

/** @returns a sentence for each command that never succeeded, or none if `jobs` are only the gate or a shard */
export async function checkCommandCoverage(jobs: readonly TestJob[], store: ResultStore): Promise<string[]> {
  if (jobs.length < allJobs.length) return [];
  const logs = jobs.filter((job) => !isSuite(job)).map((job) => store.pathOf(job, 'commands'));
  const untested = await readUntestedCommands(logs);
  console.log(`commands that never succeeded: ${untested.length}`);
  return untested.map((name) => `coordinator ${name} succeeded in no job`);
}

/** @param logs files with one JSON array of arguments per line */
async function readUntestedCommands(logs: readonly string[]): Promise<string[]> {
  const { commandHandlers } = await import(join(repoRoot, 'coordinator/dist/cli/program/handlers.js'));
  const lines = logs.filter(existsSync).flatMap((log) => readFileSync(log, 'utf8').trim().split('\n'));
  const runs = lines.map((line) => JSON.parse(line) as string[]);
  return untestedCommands(Object.keys(commandHandlers), runs);
}

/** A dry run, a help request and a subcommand do not count as a run of the command. */
export function untestedCommands(names: readonly string[], runs: readonly (readonly string[])[]): string[] {
  const tested = new Set<string | undefined>();
  for (const args of runs) {
    if (args.some((arg) => /^(--dry-run|--help|-h)$/.test(arg))) continue;
    const [first, second] = args.filter(
      (arg, index) => !arg.startsWith('-') && !/^(--state|--output|-o)$/.test(args[index - 1] ?? ''),
    );
    tested.add(names.includes(`${first} ${second}`) ? `${first} ${second}` : first);
  }
  return names.filter((name) => !tested.has(name));
}
