/** Quotes a shell argument if necessary. */
export { quote as shellQuote } from 'shlex';
