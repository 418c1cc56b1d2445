import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { capture } from '../scripts/setup/child.mjs';
import { root } from '../scripts/setup/paths.mjs';
import { compiledFiles } from './compiled.mjs';

const source = Buffer.from(`console.log(process.argv[2], new Error('').stack.split('\\n')[1].trim());`);

test('the V8 code cache is built reproducibly, and the packaged program runs with it', async () => {
  const files = await compiledFiles({ 'main.cjs': source }, process.execPath);
  expect(files.map(({ path }) => path)).toEqual([
    'bundle/start.cjs',
    'bundle/main.cjs',
    expect.stringMatching(/^bundle\/main\.cjs-\w+\.code$/),
  ]);
  const again = await compiledFiles({ 'main.cjs': source }, process.execPath);
  expect(again.map(({ contents }) => Buffer.compare(contents, files.shift().contents))).toEqual([0, 0, 0]);
  const folder = mkdtempSync(join(tmpdir(), 'compiled-'));
  try {
    for (const { path, contents } of again)
      writeFileSync(join(folder, path.slice('bundle/'.length)), contents);
    const { stdout } = await capture(process.execPath, [join(folder, 'start.cjs'), 'health']);
    expect(stdout).toMatch(/^health at \S*main\.cjs:1:/);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('a bundle loads its own V8 code cache, and ignores one left by another version', async () => {
  const build = (word) => compiledFiles({ 'main.cjs': `console.log('${word}')` }, process.execPath);
  const [[start, , oldCode], [, bundle, code]] = await Promise.all([build('old'), build('new')]);
  const folder = mkdtempSync(join(tmpdir(), 'compiled-'));
  const write = ({ path, contents }) => writeFileSync(join(folder, path.slice('bundle/'.length)), contents);
  const run = async () => (await capture(process.execPath, [join(folder, 'start.cjs'), 'health'])).stdout;
  try {
    for (const file of [start, bundle, oldCode]) write(file);
    expect(await run()).toBe('new\n');
    // V8 compares only the length of the source, so this shows that the code file is used.
    write({ ...code, contents: oldCode.contents });
    expect(await run()).toBe('old\n');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('no V8 code cache is packaged if the target Node.js binary cannot run', async () => {
  expect(await compiledFiles({ 'main.cjs': source }, '/nonexistent/node')).toEqual([]);
});

test('the launcher loads the help bundle for help, and the main bundle for every command', async () => {
  const sources = Object.fromEntries(
    ['main', 'help'].map((name) => [`${name}.cjs`, `console.log('${name}')`]),
  );
  const folder = mkdtempSync(join(tmpdir(), 'compiled-'));
  try {
    for (const { path, contents } of await compiledFiles(sources, process.execPath))
      writeFileSync(join(folder, path.slice('bundle/'.length)), contents);
    for (const [args, bundle] of [
      [['status'], 'main'],
      [[], 'help'],
      [['status', '--help'], 'help'],
      [['--state', 'a help', 'health'], 'main'],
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
