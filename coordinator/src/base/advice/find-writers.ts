import { coordinator } from './suggested-commands.js';

/** The sizes of prefixes exclude history, so they do not reveal a key that is rewritten often. */
export function findWritersAdvice(): string {
  return `to find the keys whose history fills the database, and who writes them: ${coordinator()} data top`;
}
