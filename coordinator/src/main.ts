/** Entry point for `coordinator`. Runs one of the commands registered in cli/ and exits. */
import { exitNow, flushAndExit, handleImplicitExits } from '@etcd-agent/platform/exit';
import { config } from 'zod';
import { failureStepLine } from './base/advice/next-step.js';
import { rerunAdvice } from './base/advice/retry.js';
import { onOutputClosed } from './base/command-end.js';
import { exitCodes } from './base/failure.js';
import { exitCodeOf, program } from './cli/program/program.js';

// Disable zod's JIT compiler. A command validates so few messages that compiling would cost more time than it saves.
config({ jitless: true });
// Exit quietly if the reader closes the pipe early, as in `coordinator status | head`, or if the terminal is closed.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  const isHungUp = error.code === 'EIO' && process.stdout.isTTY;
  if (error.code !== 'EPIPE' && !isHungUp) throw error;
  onOutputClosed(() => exitNow());
});
// Ignore write errors on stderr, so that a closed pipe cannot abort a cluster change halfway through.
process.stderr.on('error', () => {});
// `beforeExit` fires only if the event loop drains before the command finishes. Report a failure, so that scripts do
// not mistake this for success.
process.once('beforeExit', () => {
  process.stderr.write(`error: the command exited before completing\n${failureStepLine(rerunAdvice)}\n`);
  process.exitCode = exitCodes.failed;
});
handleImplicitExits();
// Do not use top-level await here. After bundling, the module would deadlock waiting for itself to load.
void run();

async function run(): Promise<never> {
  try {
    await program.parseAsync();
  } catch (error) {
    process.exitCode = exitCodeOf(error);
  }
  // Flush the output and exit explicitly, because a pending gRPC connection attempt cannot be canceled and would keep
  // the process alive. Such an attempt hangs if etcd is listening but not serving, for example when it has no quorum.
  return flushAndExit();
}
