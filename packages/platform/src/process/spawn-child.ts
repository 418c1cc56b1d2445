/** Starts child processes without passing on this process's protection from the OOM killer. */
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';

const scoreFile = '/proc/self/oom_score_adj';

/** Like `spawn`, but the child of a process with a negative OOM score adjustment starts with 0. */
export const spawnChild = ((...args: Parameters<typeof spawn>) =>
  withOomScoreOfAtLeast(0, () => spawn(...args))) as typeof spawn;

/**
 * Raises this process's score during a fork. Changing the child's score afterward would miss the child's own children.
 * Restoring the score needs no capability, because the kernel allows any value down to the one that systemd has set.
 */
export function withOomScoreOfAtLeast<T>(scoreMin: number, fork: () => T): T {
  const score = readScore();
  if (score >= scoreMin) return fork();
  writeScore(scoreMin);
  try {
    return fork();
  } finally {
    writeScore(score);
  }
}

/** Reads the file each time, because an operator can change the score of a running process. */
function readScore(): number {
  try {
    return Number(readFileSync(scoreFile, 'utf8'));
  } catch {
    // macOS has no such file.
    return 0;
  }
}

function writeScore(score: number): void {
  try {
    writeFileSync(scoreFile, String(score));
  } catch {
    // A read-only /proc must not prevent the program from starting.
  }
}
