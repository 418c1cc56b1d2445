import type { LabHost } from '../lab/host.js';
import { type Lab, type LabOptions, openLab } from '../lab/lab.js';

/** Runs a benchmark on booted hosts, and removes them even if it is interrupted. Prints the reason if hosts cannot run. */
export async function withLab(
  name: string,
  prepare: (host: LabHost) => void,
  measure: (lab: Lab) => Promise<void>,
  options?: LabOptions,
): Promise<void> {
  const opening = await openLab(prepare, options);
  if (opening.kind === 'unable') return void process.stdout.write(`${name}: not run here: ${opening.why}\n`);
  const { lab } = opening;
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.once(signal, () => void lab.close().finally(() => process.exit(130)));
  await measure(lab).finally(() => lab.close());
}
