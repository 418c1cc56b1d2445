/** Commands that operate on the state directory. Only `token --replace` contacts the cluster. */
export { env } from './env.js';
export { init } from './init.js';
export { token } from './token.js';
