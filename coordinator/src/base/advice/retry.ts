/**
 * Generic retry advice, valid for any command because all of them are safe to rerun. This module has no imports, so the
 * CLI entry point can load it cheaply.
 */
export const runAgain = 'run the same command again';
export const runAgainToResume = `${runAgain} to resume`;
