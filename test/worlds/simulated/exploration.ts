/** Generates the jobs of `npm run sim -- --explore`, and summarizes the results of any batch. */
import { commandOf } from './describe-failure.js';
import { faultPairJobs, seedJobs } from './jobs.js';
import { optionOfSeed, seedPrefixes } from './seed-options.js';
import type { SimulationJob, SimulationJobResult } from './seed-worker.js';

/** A seed of `--pairs` runs every pair, which takes about as long as ten seeds of all other options. */
const seedsPerPairSeed = 10;

/** Takes turns between the options without end, so that they have run the same seeds whenever the caller stops. */
export function* explorationJobs(from: number): Generator<SimulationJob> {
  for (let seed = from; ; seed++) {
    for (const prefix of ['', ...Object.values(seedPrefixes)]) yield* seedJobs(seed, 1, undefined, prefix);
    if ((seed - from) % seedsPerPairSeed === 0) yield* faultPairJobs(seed, 1);
  }
}

interface DistinctFailure {
  readonly first: SimulationJobResult;
  readonly seeds: string[];
}

/** Only the first seeds of a frequent failure are listed. */
const listedSeedsMax = 20;

export class BatchSummary {
  readonly #runs = new Map<string, number>();
  readonly #failures = new Map<string, DistinctFailure>();

  /** Returns whether the result is the first of a distinct failure. */
  add(result: SimulationJobResult): boolean {
    const { job, failures } = result;
    const option = optionOf(job);
    this.#runs.set(option, (this.#runs.get(option) ?? 0) + 1);
    if (failures[0] === undefined) return false;
    const key = `${option} ${withoutDetails(failures[0])}`;
    const known = this.#failures.get(key) ?? { first: result, seeds: [] };
    this.#failures.set(key, known);
    known.seeds.push(seedOf(job));
    return known.first === result;
  }

  describeRuns(): string {
    return [...this.#runs].map(([option, runs]) => `${option} ${runs}`).join(', ');
  }

  /** Returns a paragraph for each distinct failure, with its seeds and the command that reproduces the first. */
  describeFailures(): string[] {
    return [...this.#failures.values()].map(({ first, seeds }) => {
      const more = seeds.length > listedSeedsMax ? `, and ${seeds.length - listedSeedsMax} more` : '';
      return [
        `${optionOf(first.job)}: ${first.failures[0]?.split('\n')[0]}`,
        `  seeds: ${seeds.slice(0, listedSeedsMax).join(', ')}${more}`,
        `  again: ${commandOf(first.job)}`,
      ].join('\n');
    });
  }
}

function optionOf(job: SimulationJob): string {
  return job.kind === 'seed' ? (optionOfSeed(job.seed) ?? 'plain') : `${job.kind}s`;
}

function seedOf(job: SimulationJob): string {
  if (job.kind === 'pair') return `${job.name} ${job.seed}`;
  return job.kind === 'sweep' ? JSON.stringify(job.sweep) : job.seed.replace(/^\D(?=\d+$)/, '');
}

/** Removes the times, node names and IDs, in which two occurrences of one failure differ. */
function withoutDetails(failure: string): string {
  const [invariant, ...words] = (failure.split('\n')[0] ?? '').split(/[ ,]+/);
  return [invariant, ...words.filter((word) => !/\d/.test(word))].join(' ');
}
