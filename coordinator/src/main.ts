/**
 * The program `coordinator`. What it can do is registered by the files in cli/; here it is run, and ends.
 */
import { config } from 'zod';
import { runAgain } from './base/advice/again.js';
import { exitCodes } from './base/failure.js';
import { exitCodeOf, program } from './cli/program/whole-program.js';

// Compiling the checks of a few messages takes longer than the checks do.
config({ jitless: true });
// `coordinator status | head` closes the pipe early: that is no error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit();
});
// Progress that nobody can read: no reason to leave a cluster half way.
process.stderr.on('error', () => {});
// A promise that nobody keeps any more: the command has not done its work, and a script must not take it for done.
process.once('beforeExit', () => {
  process.stderr.write(`error: ended before its work was done\n  next:  ${runAgain}\n`);
  process.exitCode = exitCodes.failed;
});
// No module of a bundle can wait for itself.
void run();

async function run(): Promise<never> {
  try {
    await program.parseAsync();
  } catch (error) {
    process.exitCode = exitCodeOf(error);
  }
  // A gRPC dial to an etcd that listens and does not serve (a member without quorum does that) cannot be taken back: it would
  // keep this process for as long as etcd waits, with its answer given long ago.
  for (const stream of [process.stdout, process.stderr]) {
    await new Promise<void>((resolve) => void stream.write('', () => resolve()));
  }
  process.exit();
}
