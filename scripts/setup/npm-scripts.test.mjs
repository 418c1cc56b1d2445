import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root } from './paths.mjs';

// npm runs them in a shell, and SIGTERM of npm ends that shell alone: the etcds of a benchmark or a demo would run on.
it('every npm script uses exec, so that it receives SIGTERM when npm is terminated', () => {
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  expect(Object.entries(scripts).filter(([, command]) => !command.startsWith('exec node '))).toEqual([]);
});

it('npm run sim -- --help describes every option', () => {
  const script = join(root, 'scripts/sim.mjs');
  const help = execFileSync(process.execPath, [script, '--help'], { encoding: 'utf8' });
  const options = readFileSync(script, 'utf8').match(/\w+(?=: \{ type:)/g);
  expect(options.filter((name) => !help.includes(`--${name} `))).toEqual([]);
});
