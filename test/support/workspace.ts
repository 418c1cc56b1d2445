/**
 * Temporary directories with automatic cleanup. When a test file finishes, for any reason, close-workspaces.ts kills
 * every process that mentions one of its directories and removes the directory.
 */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { killProcessesUsingDir, killProcessesUsingDirSync } from './process-table.js';

const workspaces = new Map<string, (() => void) | undefined>();

/**
 * Creates a directory. `check` runs before it is removed.
 * ETCD_AGENT_TEST_KEEP=1 keeps it for inspection; its processes are still killed.
 */
export function createWorkspace(prefix: string, check?: () => void): string {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), `etcd-agent-test-${prefix}-`)));
  workspaces.set(dir, check);
  return dir;
}

/** Kills the processes of `dir` and removes it. Throws if a process survives. */
export async function closeWorkspace(dir: string): Promise<void> {
  await killProcessesUsingDir(dir);
  const check = workspaces.get(dir);
  workspaces.delete(dir);
  try {
    check?.();
  } finally {
    if (process.env.ETCD_AGENT_TEST_KEEP === undefined) rmSync(dir, { recursive: true, force: true });
  }
}

/** Closes all remaining workspaces. Throws if a process survives. */
export async function closeWorkspaces(): Promise<void> {
  const outcomes = await Promise.allSettled([...workspaces.keys()].map(closeWorkspace));
  const failed = outcomes.flatMap((outcome) =>
    outcome.status === 'rejected' ? [outcome.reason as Error] : [],
  );
  if (failed.length > 0) throw new AggregateError(failed, failed.map(({ message }) => message).join('\n'));
}

// Also clean up if the test runner itself is terminated.
process.on('exit', killAll);
process.once('SIGTERM', () => {
  try {
    process.exit(143);
  } catch {
    // In a Vitest worker, process.exit throws instead of exiting.
    killAll();
    process.kill(process.pid, 'SIGKILL');
  }
});

function killAll(): void {
  for (const dir of workspaces.keys()) killProcessesUsingDirSync(dir);
}
