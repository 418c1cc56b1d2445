/** Entry point of `etcd-agent`. Runs the CLI defined in program.ts and prints all errors. */
import { journalPrefix } from '@etcd-agent/platform';
import { flushAndExit, handleImplicitExits } from '@etcd-agent/platform/exit';
import { ConfigError, formatConfigProblem } from './host/config.js';
import { workerArguments } from './host/worker-process.js';
import { program } from './program.js';

/** Exit codes match the coordinator's. */
const exit = { ok: 0, failed: 1, usage: 2 } as const;

// Do not crash if stderr is unwritable, for example because of a full disk or a closed pipe.
process.stderr.on('error', () => {});
// Assume failure until main() finishes, so that a promise that never settles does not look like success.
process.exitCode = exit.failed;
handleImplicitExits();
// Use then(), because top-level await is not available in the bundle.
void main().then((code) => {
  process.exitCode = code;
  return flushAndExit();
});

async function main(): Promise<number> {
  try {
    if (process.argv[2] === workerArguments.upload)
      await (await import('./backup/uploads/worker.js')).runUploadWorker();
    else if (process.argv[2] === workerArguments.webhook)
      await (await import('./report/webhook/worker.js')).runWebhookWorker();
    else if (process.argv[2] === workerArguments.load)
      await (await import('./report/load/worker.js')).runLoadWorker();
    else if (process.argv[2] === workerArguments.archive)
      await (await import('./backup/history/archive/worker.js')).runArchiveWorker();
    else if (process.argv[2] === workerArguments.history)
      await (await import('./backup/history/worker.js')).runHistoryWorker();
    else if (process.argv[2] === workerArguments.database)
      await (await import('./member/data/scan-database.js')).runDatabaseWorker();
    else await program.parseAsync();
    return exit.ok;
  } catch (error) {
    return show(error);
  }
}

function show(error: unknown): number {
  const { code, exitCode, message } = error as { code?: string; exitCode?: number; message: string };
  // Commander has already printed the message.
  if (code?.startsWith('commander.')) return exitCode === 0 ? exit.ok : exit.usage;
  if (error instanceof ConfigError) {
    printError('etcd-agent: invalid configuration:');
    for (const problem of error.problems) printError(`  ${formatConfigProblem(problem)}`);
    return exit.usage;
  }
  printError(`etcd-agent: ${message}`);
  const next = (error as { next?: string }).next;
  if (next !== undefined) printError(`  next: ${next}`);
  return exitCode ?? exit.failed;
}

function printError(text: string): void {
  process.stderr.write(`${text.replace(/^/gm, journalPrefix('error'))}\n`);
}
