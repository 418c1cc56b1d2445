/**
 * Entry point for help, the version and related usage errors. It is bundled without the command implementations, which
 * take several times longer to load than Node takes to start. The launchers in bin/ and the packages use it if the
 * arguments ask for help or the version.
 */
import { exitCodeOf, program } from './cli/program/whole-program.js';

class IsCommand extends Error {}

// In `data get -- --help`, the last argument is a key, so the command must run.
program.hook('preAction', () => {
  throw new IsCommand();
});
// `coordinator --help | head` closes the pipe early.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit();
});
try {
  program.parse();
} catch (error) {
  if (error instanceof IsCommand) {
    // When bundled, main.js is a separate program with its own argument parser.
    void import('./main.js');
  } else {
    process.stderr.on('error', () => {});
    process.exitCode = exitCodeOf(error);
  }
}
