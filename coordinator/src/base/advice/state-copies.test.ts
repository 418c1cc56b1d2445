import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { newerCopyAdvice } from './state-copies.js';

test.each([
  ['the placeholder is left in', undefined, 'true', false],
  ['the download fails', 'recovery.txt', 'false', false],
  ['both files are there', 'recovery.txt', 'true', true],
])(
  'the pasted import of a newer copy moves the state directory only if it can continue: %s',
  (_, file, scp, isMoved) => {
    const cwd = mkdtempSync(join(tmpdir(), 'newer-copy-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const stateDir = join(cwd, 'my state');
    mkdirSync(stateDir);
    writeFileSync(join(cwd, 'recovery.txt'), '');
    const [line] = newerCopyAdvice(stateDir, 'fd00::1', '/copy', file).split('\n');
    const script = `scp() { ${scp}; }; coordinator() { echo imported; }; ${line}`;
    const { stdout } = spawnSync('sh', ['-c', script], { cwd, encoding: 'utf8' });
    expect([!existsSync(stateDir), stdout.includes('imported')]).toEqual([isMoved, isMoved]);
  },
);
