/** Formats a failed run: the injected faults, the violations, the log tail and the command that reproduces it. */

import { testRotation } from '../../support/rotation.js';
import { optionOfSeed } from './seed-options.js';
import type { SimulationJob, SimulationJobResult } from './seed-worker.js';

/** Matches the log lines that describe the run's setup and faults. */
const setupOrFaultLine = / (seed|scenario|fault|danger|inject) /;

/** `logLinesMax` is the length of the log tail. */
export function describeFailure({ job, failures, log }: SimulationJobResult, logLinesMax: number): string {
  const lines = log.trimEnd().split('\n');
  const indented = (text: readonly string[], by: string) => text.map((line) => `${by}${line}`);
  return [
    `failed: ${nameOf(job)}`,
    ...indented(
      lines.filter((line) => setupOrFaultLine.test(line)),
      '  ',
    ),
    ...indented(failures, '  '),
    ...indented(lines.slice(-logLinesMax), '    '),
    `again: ${commandOf(job)}`,
  ].join('\n');
}

function nameOf(job: SimulationJob): string {
  if (job.kind === 'sweep') return JSON.stringify(job.sweep);
  if (job.kind === 'pair') return `${job.name}, seed ${job.seed}`;
  return job.kind === 'seed' ? `seed ${job.seed}` : `${job.name} (${job.version}, ${job.flavour})`;
}

export function commandOf(job: SimulationJob): string {
  if (job.kind === 'sweep')
    return `npm run test:all -- ${'repair' in job.sweep ? 'every-step' : 'operation-steps'} --rotation ${testRotation}`;
  if (job.kind === 'pair') return `npm run sim -- --pair ${job.name} --seeds 1 --from ${job.seed} --verbose`;
  const what =
    job.kind === 'seed'
      ? [
          optionOfSeed(job.seed),
          'seeds 1',
          `from ${job.seed.replace(/^\D/, '')}`,
          job.plant && `plant ${job.plant}`,
        ]
      : [`scenario ${JSON.stringify(job.name)}`, `version ${job.version}`];
  const options = what.flatMap((each) => (each === undefined ? [] : [`--${each}`]));
  return `npm run sim -- ${options.join(' ')} --verbose`;
}
