/**
 * Generic retry advice. Every command is safe to rerun, so it always applies. This module has no imports, which makes
 * it cheap for the CLI entry point to load.
 */
export const runAgain = 'run the same command again';
export const runAgainToResume = `${runAgain} to resume`;
