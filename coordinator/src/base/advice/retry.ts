/**
 * Generic advice to retry a command. It always applies, because every command is safe to rerun. This module has no
 * imports, so that the CLI entry point can load it quickly.
 */
export const rerunAdvice = 'run the same command again';
export const rerunToResumeAdvice = `${rerunAdvice} to resume`;
