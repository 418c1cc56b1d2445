/** What helps after most failures: every command can be repeated. Without imports, for the frame of the program. */
export const runAgain = 'run the same command again';
export const runAgainToResume = `${runAgain}: it continues where it stopped`;
