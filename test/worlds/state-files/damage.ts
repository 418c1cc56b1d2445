/** Damages state files, and follows the printed remedies. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect } from 'vitest';
import { expectExit, programPaths, runProgram } from '../../support/index.js';
import { testRotation } from '../../support/rotation.js';

/** Empties, truncates or alters the file. The rotation is the seed that assigns a kind of damage to each file. */
export function damageFile(directory: string, name: string): void {
  const path = join(directory, name);
  const bytes = existsSync(path) ? readFileSync(path) : Buffer.from('{"unknown":[1,2,3,4,5,6,7,8,9]}');
  const variants = [Buffer.alloc(0), bytes.subarray(0, 20), alter(name, bytes)];
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, variants[(name.length + testRotation) % variants.length]!, { mode: 0o600 });
}

/** The result still parses as JSON or PEM. */
function alter(name: string, bytes: Buffer): string | Buffer {
  const text = bytes.toString();
  const begin = text.indexOf('-----BEGIN ');
  if (name.endsWith('.pem') || name === 'identity.json') {
    const at = begin + 100;
    return `${text.slice(0, at)}${text[at] === 'A' ? 'B' : 'A'}${text.slice(at + 1)}`;
  }
  return name.endsWith('.json') ? '{"unknown":1}' : Buffer.alloc(bytes.length);
}

export function listFiles(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.startsWith('.') && !entry.name.includes('foreign'))
    .map(({ parentPath, name }) => relative(directory, join(parentPath, name)));
}

/** Returns the rest of the line of `output` from `start` on. */
export function adviceFrom(output: string, start: string): string {
  expect(output).toContain(start);
  return output.slice(output.indexOf(start)).split('\n')[0]!;
}

/** Runs a line of advice in a shell. `systemctl` does nothing, because the test runs the agent itself. */
export async function paste(line: string, directory: string): Promise<void> {
  const script = `cd "$DIR"; systemctl() { true; }; coordinator() { "$NODE" "$PROGRAM" "$@"; }; ${line}`;
  const env = { DIR: directory, NODE: process.execPath, PROGRAM: programPaths.coordinator };
  expectExit(await runProgram('sh', ['-c', script], { env }), 0);
}
