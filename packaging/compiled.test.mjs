import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { capture } from '../scripts/setup/child.mjs';
import { root } from '../scripts/setup/paths.mjs';
import { compiledFiles } from './compiled.mjs';

const source = Buffer.from(`console.log(process.argv[2], new Error('').stack.split('\\n')[1].trim());`);

test('a package runs its program with the code it brings, which is the same in each build', async () => {
  const files = await compiledFiles({ 'main.cjs': source }, process.execPath);
  expect(files.map(({ path }) => path)).toEqual([
    'bundle/start.cjs',
    expect.stringMatching(/^bundle\/main\.cjs-\w+\.code$/),
  ]);
  const again = await compiledFiles({ 'main.cjs': source }, process.execPath);
  expect(again.map(({ contents }) => Buffer.compare(contents, files.shift().contents))).toEqual([0, 0]);
  const folder = mkdtempSync(join(tmpdir(), 'compiled-'));
  try {
    for (const { path, contents } of again)
      writeFileSync(join(folder, path.slice('bundle/'.length)), contents);
    writeFileSync(join(folder, 'main.cjs'), source);
    const { stdout } = await capture(process.execPath, [join(folder, 'start.cjs'), 'health']);
    expect(stdout).toMatch(/^health at \S*main\.cjs:1:/);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('where its Node cannot run, a package is made without', async () => {
  expect(await compiledFiles({ 'main.cjs': source }, '/nonexistent/node')).toEqual([]);
});

test('only a plain status command runs the status bundle', async () => {
  const sources = { 'main.cjs': `console.log('main')`, 'status.cjs': `console.log('status')` };
  const folder = mkdtempSync(join(tmpdir(), 'compiled-'));
  try {
    for (const { path, contents } of await compiledFiles(sources, process.execPath))
      writeFileSync(join(folder, path.slice('bundle/'.length)), contents);
    for (const [name, text] of Object.entries(sources)) writeFileSync(join(folder, name), text);
    for (const [args, bundle] of [
      [['status'], 'status'],
      [['--state', '/a b', 'status', '-o', 'json'], 'status'],
      [['status', '--watch'], 'main'],
      [['heal', 'status'], 'main'],
      [['--state', 'status', 'health'], 'main'],
      [['--state a', 'status'], 'main'],
    ])
      expect(
        (await capture(process.execPath, [join(folder, 'start.cjs'), ...args])).stdout.trim(),
        args.join(),
      ).toBe(bundle);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test.each(['agent', 'coordinator'])('the %s bundle is ASCII and omits the unused parts of zod', (program) => {
  const text = readFileSync(join(root, program, 'bundle', 'main.cjs'), 'utf8');
  expect(Buffer.byteLength(text)).toBe(text.length);
  expect(text.includes('zod/v4/locales/de.js'), "use `import * as z from 'zod'`").toBe(false);
});
