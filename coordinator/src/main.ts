/** Entry point for `coordinator`. Runs one of the commands registered in cli/ and exits. */
import { config } from 'zod';
import { runAgain } from './base/advice/retry.js';
import { exitCodes } from './base/failure.js';
import { exitCodeOf, program } from './cli/program/whole-program.js';

// With so few messages to validate, compiling the validators costs more than it saves.
config({ jitless: true });
// `coordinator status | head` closes the pipe early, which is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit();
});
// A closed stderr must not abort a cluster change halfway through.
process.stderr.on('error', () => {});
// The event loop drained while a promise was still pending. Fail, so that scripts do not mistake this for success.
process.once('beforeExit', () => {
  process.stderr.write(`error: the command exited before completing\n  next:  ${runAgain}\n`);
  process.exitCode = exitCodes.failed;
});
// Avoid top-level await, which would make the bundled module wait on itself.
void run();

async function run(): Promise<never> {
  try {
    await program.parseAsync();
  } catch (error) {
    process.exitCode = exitCodeOf(error);
  }
  // Flush the output and exit explicitly. A gRPC dial to an etcd that is listening but not serving, such as a member
  // without quorum, cannot be canceled and would keep the process alive.
  for (const stream of [process.stdout, process.stderr]) {
    await new Promise<void>((resolve) => void stream.write('', () => resolve()));
  }
  process.exit();
}
