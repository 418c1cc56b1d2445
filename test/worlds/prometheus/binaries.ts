/** Debian's Prometheus, promtool and Alertmanager, which `npm run test:all` unpacks into .cache. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describeOutcome, type RunOptions, repoRoot, runProgram } from '../../support/programs.js';

export const prometheusHome = join(repoRoot, '.cache', 'prometheus');

export function prometheusBinary(
  name: 'prometheus' | 'promtool' | 'prometheus-alertmanager',
  home = prometheusHome,
): string {
  return join(home, 'usr', 'bin', name);
}

/** The reason why the Prometheus tests cannot run on this machine, if there is one. */
export function prometheusUnavailable(): string | undefined {
  return existsSync(prometheusBinary('prometheus-alertmanager'))
    ? undefined
    : 'Prometheus is not installed; npm run test:all needs apt and a Debian mirror for that';
}

/** Runs promtool, and throws with its output if it fails. */
export async function promtool(args: readonly string[], options?: RunOptions): Promise<string> {
  const outcome = await runProgram(prometheusBinary('promtool'), args, options);
  if (outcome.code !== 0) throw new Error(`promtool ${args.join(' ')} ${describeOutcome(outcome)}`);
  return outcome.stdout;
}
