/**
 * Lightweight entry point that the launcher scripts (in bin/ and in the packages) use for help and version requests. It
 * omits the command implementations, because loading them takes several times as long as starting Node.
 */
import { exitNow, flushAndExit, handleImplicitExits } from '@etcd-agent/platform/exit';
import { exitCodeOf, program } from './cli/program/program.js';

class IsCommand extends Error {}

// If the arguments turn out to be a real command, hand over to main.js. For example, in `data get -- --help`, the last
// argument is a key rather than a request for help.
program.hook('preAction', () => {
  throw new IsCommand();
});
// Exit quietly if the reader closes the pipe early, as in `coordinator --help | head`.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  exitNow();
});
try {
  program.parse();
  finish(0);
} catch (error) {
  if (error instanceof IsCommand) {
    // Run the command through main.js, which is a separate bundle and parses the arguments again.
    void import('./main.js');
  } else {
    finish(exitCodeOf(error));
  }
}

function finish(code: number): void {
  process.stderr.on('error', () => {});
  process.exitCode = code;
  handleImplicitExits();
  void flushAndExit();
}
