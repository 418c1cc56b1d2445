// The oldest Node that a checkout runs on, the same as "engines" in package.json.
import { Failure } from './failure.mjs';

/** @throws {Failure} when this Node is older than 26.15 */
export function checkNode(version = process.versions.node) {
  const [major, minor] = version.split('.').map(Number);
  if (major > 26 || (major === 26 && minor >= 15)) return;
  throw new Failure({
    what: `Node ${version} is too old: this project needs Node 26.15 or newer`,
    where: process.execPath,
    next: 'install Node.js 26, then check it with: node --version',
  });
}
