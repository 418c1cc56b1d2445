/**
 * What the command line says of itself: help, the version, and why a line that asks for them cannot be used. This is a bundle of its
 * own, without the commands: loading them takes several times as long as Node's own start. bin/ and the packages run it for lines
 * with such a word in them.
 */
import { exitCodeOf, program } from './cli/program/whole-program.js';

class IsCommand extends Error {}

// `data get -- --help` asks for a key.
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
    // In its bundle that is another program, with a command line of its own.
    void import('./main.js');
  } else {
    process.stderr.on('error', () => {});
    process.exitCode = exitCodeOf(error);
  }
}
