/** Skews the clock of one process with libfaketime, which the setup script unpacks. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from './programs.js';

/** Returns an environment that shifts the wall clock by `offset`, such as `+10s`. Throws if the library is missing. */
export function skewedClockEnv(offset: string): Readonly<Record<string, string>> {
  const found = findFaketime();
  if (found === undefined)
    throw new Error('libfaketime is missing from .cache/faketime: run node scripts/setup.mjs --test');
  // Node's timers would not fire if the monotonic clock were faked too.
  return { LD_PRELOAD: found, FAKETIME: offset, FAKETIME_DONT_FAKE_MONOTONIC: '1' };
}

export function skipWithoutFaketime(skip: (why: string) => never): void {
  if (findFaketime() === undefined) skip('the setup did not install libfaketime');
}

function findFaketime(): string | undefined {
  const libraries = join(repoRoot, '.cache', 'faketime', 'usr', 'lib');
  return (existsSync(libraries) ? readdirSync(libraries) : [])
    .map((triplet) => join(libraries, triplet, 'faketime', 'libfaketimeMT.so.1'))
    .find(existsSync);
}
