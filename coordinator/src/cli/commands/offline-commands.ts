/** Commands that need only the state directory. For `token`, this applies only without `replace`. */
export { env } from './env.js';
export { init } from './init.js';
export { token } from './token.js';
