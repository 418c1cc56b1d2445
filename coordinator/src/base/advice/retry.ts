/** Generic retry advice: every command is safe to rerun. Has no imports, so the CLI entry point can load it cheaply. */
export const runAgain = 'run the same command again';
export const runAgainToResume = `${runAgain} to resume`;
