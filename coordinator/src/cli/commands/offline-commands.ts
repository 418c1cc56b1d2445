/** Commands that work on the state directory without contacting the cluster, except in the case of `token --replace`. */
export { env } from './env.js';
export { init } from './init.js';
export { token } from './token.js';
