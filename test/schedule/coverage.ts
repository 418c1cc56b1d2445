/** Compares a finished run with what it had to prove. */
import { isClaimProven, readClaims, type TestResult } from './claims.js';
import { readUntestedCommands } from './commands.js';
import { allJobs } from './plan.js';
import { commandLogOf, type JobResult } from './queue.js';

/**
 * Prints how many required claims were proven.
 * @param tests the results of every test
 * @param includesCore whether `tests` must include the results of `npm test`
 * @returns a sentence for each required claim or command that the run did not prove
 */
export async function checkClaimCoverage(
  jobs: readonly JobResult[],
  tests: readonly TestResult[],
  includesCore: boolean,
): Promise<string[]> {
  const files = new Set(jobs.map(({ job }) => job.file));
  const claims = readClaims().filter(
    ({ isRequired, file }) => isRequired && (includesCore || files.has(file)),
  );
  const unproven = claims.filter((claim) => !isClaimProven(claim, tests));
  console.log(`required claims: ${claims.length - unproven.length} of ${claims.length} proven`);
  const isComplete = allJobs.every(({ isRequired, file }) => !isRequired || files.has(file));
  const logs = jobs.filter(({ job }) => job.isRequired).map(({ name }) => commandLogOf(name));
  const untested = isComplete ? await readUntestedCommands(logs) : [];
  return [
    ...unproven.map(({ text, file, quotation }) => `${text} Its test did not pass: ${file}, "${quotation}"`),
    ...untested.map((name) => `coordinator ${name} succeeded in no required job`),
  ];
}
