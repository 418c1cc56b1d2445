/** Commands that work on the state directory only; `token` does without `replace`. */
export { env } from './env.js';
export { init } from './init.js';
export { token } from './token.js';
