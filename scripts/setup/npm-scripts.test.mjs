import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root } from './paths.mjs';

// npm runs them in a shell, and SIGTERM of npm ends that shell alone: the etcds of a benchmark or a demo would run on.
it('every npm script uses exec, so that it receives SIGTERM when npm is terminated', () => {
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  expect(Object.entries(scripts).filter(([, command]) => !/^(\w+=\w+ )?exec node /.test(command))).toEqual(
    [],
  );
});

it('npm run sim -- --help describes every option', () => {
  const script = join(root, 'scripts/sim.mjs');
  const help = execFileSync(process.execPath, [script, '--help'], { encoding: 'utf8' });
  const options = readFileSync(script, 'utf8').match(/\w+(?=: \{ type:)/g);
  expect(options.filter((name) => !help.includes(`--${name} `))).toEqual([]);
});

it('npm run package starts in a checkout without installed dependencies', ({ onTestFinished }) => {
  const cwd = mkdtempSync(join(tmpdir(), 'fresh-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const filter = (path) => !path.endsWith('/packaging/out');
  for (const name of ['package.json', 'packaging', 'scripts'])
    cpSync(join(root, name), join(cwd, name), { recursive: true, filter });
  const { stderr } = spawnSync(process.execPath, ['scripts/package.mjs', '--arch', 'none'], { cwd });
  expect(String(stderr)).toContain('--arch must be');
});
