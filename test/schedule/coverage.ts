/** Compares a finished run with what it had to prove. */
import { isClaimProven, readClaims, type TestResult } from './claims.js';
import { readUntestedCommands } from './commands.js';
import { allJobs, type TestJob } from './plan.js';
import type { ResultStore } from './result-store.js';

/**
 * Prints how many required claims were proven. A run of all jobs must prove every claim and command; the gate or a shard
 * must prove the claims of its own files.
 * @param tests the results of every test of `jobs`
 * @returns a sentence for each required claim or command that the run did not prove
 */
export async function checkClaimCoverage(
  jobs: readonly TestJob[],
  tests: readonly TestResult[],
  store: ResultStore,
): Promise<string[]> {
  const isComplete = jobs.length === allJobs.length;
  const files = new Set([...jobs.map(({ id }) => id), ...tests.map(({ file }) => file)]);
  const required = readClaims().filter(({ isRequired }) => isRequired);
  const claims = required.filter(({ file }) => isComplete || files.has(file));
  const unproven = claims.filter((claim) => !isClaimProven(claim, tests));
  const others = isComplete ? '' : `; ${required.length - claims.length} more belong to other jobs`;
  console.log(`required claims: ${claims.length - unproven.length} of ${claims.length} proven${others}`);
  const logs = jobs
    .filter(({ id }) => claims.some(({ file }) => file === id))
    .map((job) => store.pathOf(job, 'commands'));
  const untested = isComplete ? await readUntestedCommands(logs) : [];
  if (isComplete) console.log(`commands that never succeeded: ${untested.length}`);
  return [
    ...unproven.map(({ text, file, quotation }) => `${text} Its test did not pass: ${file}, "${quotation}"`),
    ...untested.map((name) => `coordinator ${name} succeeded in no job that proves a required claim`),
  ];
}
