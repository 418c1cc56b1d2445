/**
 * Test helper that runs this package's code in a child process, which the test can kill at any point. It transpiles the
 * current sources so that a stale build is never tested.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { onTestFinished } from 'vitest';

export interface ChildProgram {
  readonly child: ChildProcess;
  readonly pid: number;
  /** Returns the next output line. Rejects if the process exits first. */
  line(): Promise<string>;
  /** Sends SIGKILL and waits for the process to exit. */
  kill(): Promise<void>;
}

/** Runs `body` as an ES module next to the transpiled sources, so relative imports such as `./process/file-lock.js` work. */
export function runChildProgram(body: string, args: readonly string[] = []): ChildProgram {
  const directory = transpiledSources();
  const program = join(directory, `program-${Math.random().toString(36).slice(2)}.js`);
  writeFileSync(program, body);
  const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const exited = once(child, 'exit');
  onTestFinished(() => {
    child.kill('SIGKILL');
  });
  return {
    child,
    pid: child.pid ?? 0,
    async line() {
      const next = await lines.next();
      if (next.done) {
        throw new Error('the child program exited before printing another line');
      }
      return next.value;
    },
    async kill() {
      child.kill('SIGKILL');
      await exited;
    },
  };
}

let sources: string | undefined;

/**
 * Deletes the transpiled sources. Every test file that runs child programs must call this from `afterAll`. This module
 * cannot register the hook itself, because it is loaded once per test process rather than once per test file.
 */
export function removeTranspiledSources(): void {
  if (sources === undefined) return;
  rmSync(sources, { recursive: true, force: true });
  sources = undefined;
}

function transpiledSources(): string {
  if (sources !== undefined) {
    return sources;
  }
  const from = fileURLToPath(new URL('..', import.meta.url));
  const to = mkdtempSync(join(tmpdir(), 'platform-sources-'));
  const names = readdirSync(from, { encoding: 'utf8', recursive: true }).filter(
    (name) => name.endsWith('.ts') && !name.endsWith('.test.ts') && !name.startsWith('testing/'),
  );
  buildSync({
    entryPoints: names.map((name) => join(from, name)),
    outdir: to,
    outbase: from,
    // The directory has no node_modules, and the child may run as a user who cannot read the checkout.
    bundle: true,
    splitting: true,
    platform: 'node',
    external: ['pino', 'systeminformation', 'ws'],
    format: 'esm',
    target: `node${process.versions.node}`,
    tsconfigRaw: {},
  });
  writeFileSync(join(to, 'package.json'), '{"type":"module"}');
  sources = to;
  return to;
}
