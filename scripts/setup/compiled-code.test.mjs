import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

let folder;
let file;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'bundle-'));
  file = join(folder, 'main.cjs');
});
afterEach(() => rmSync(folder, { recursive: true }));

/** A program of many functions, all of which are called, which prints the word. */
function writeProgram(word, functions = 400) {
  const body =
    'let s = n; for (let i = 0; i < 3; i += 1) s += i * n - (s % 7); return { s, n, t: [s, n, i0] };';
  const lines = Array.from(
    { length: functions },
    (_, at) => `function f${at}(n) { const i0 = n + ${at}; ${body} }`,
  );
  const calls = Array.from({ length: functions }, (_, at) => `f${at}(${at})`);
  writeFileSync(
    file,
    [...lines, `[${calls.join()}];`, `require('node:fs').writeSync(1, '${word}');`].join('\n'),
  );
}

function run(preamble = '') {
  const code = `${preamble}import(${JSON.stringify(join(import.meta.dirname, 'compiled-code.mjs'))}).then((m) => m.runBundle(process.argv[1], 50_000));`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--eval', code, file], { encoding: 'utf8' });
  return `${stdout}${stderr}`;
}

const kept = () => readdirSync(folder).filter((name) => name.endsWith('.code'));

describe("a bundle's code cache", () => {
  it('is written by the first run and reused by the next', () => {
    writeProgram('one');
    expect(run()).toBe('one');
    const [code] = kept();
    const { mtimeMs } = statSync(join(folder, code));
    expect(run()).toBe('one');
    expect(kept()).toEqual([code]);
    expect(statSync(join(folder, code)).mtimeMs, 'one that is refused would be made again').toBe(mtimeMs);
  });

  it('is not used for a different program of the same length', () => {
    writeProgram('one');
    run();
    writeProgram('two');
    expect(run()).toBe('two');
  });

  it.each([
    ['is cut short', (bytes) => bytes.subarray(0, bytes.length / 2)],
    ['is empty', () => Buffer.alloc(0)],
    ['has a byte changed', (bytes) => bytes.map((byte, at) => (at === bytes.length - 9 ? byte ^ 1 : byte))],
  ])('that %s is regenerated', (_, damage) => {
    writeProgram('one');
    run();
    const code = join(folder, kept()[0]);
    const damaged = damage(readFileSync(code));
    writeFileSync(code, damaged);
    expect(run()).toBe('one');
    expect(readFileSync(code).equals(damaged)).toBe(false);
  });

  it('leaves no temporary file if it cannot be written', () => {
    writeProgram('one');
    run();
    const [code] = kept();
    rmSync(join(folder, code));
    mkdirSync(join(folder, code));
    expect(run()).toBe('one');
    expect(readdirSync(folder).sort()).toEqual(['main.cjs', code]);
  });

  it('is not written if the program has changed a V8 flag, because the next run would reject it', () => {
    writeProgram('one');
    appendFileSync(file, "require('node:v8').setFlagsFromString('--expose-gc');");
    expect(run()).toBe('one');
    expect(kept()).toEqual([]);
  });

  it('is written by a program that is killed after a minute', () => {
    writeProgram('one');
    appendFileSync(file, "setTimeout(() => process.kill(process.pid, 'SIGKILL'), 60_000);");
    const fastClock = 'const real = setTimeout; globalThis.setTimeout = (act, ms) => real(act, ms / 1000);';
    expect(run(fastClock)).toBe('one');
    expect(kept()).toHaveLength(1);
  });

  it('is not written if the run compiled little code', () => {
    writeProgram('one', 10);
    expect(run()).toBe('one');
    expect(kept()).toEqual([]);
  });
});
