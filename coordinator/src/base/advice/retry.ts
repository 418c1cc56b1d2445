/**
 * Generic retry advice, which always applies because every command is safe to rerun. It has its own module, with no
 * imports, so that the CLI entry point can load it cheaply.
 */
export const runAgain = 'run the same command again';
export const runAgainToResume = `${runAgain} to resume`;
