// Checks of the operating system and its programs. Nothing here downloads or writes anything.
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import { Failure } from './failure.mjs';

/** etcd's name for this machine's architecture, if it is supported. @type {string | undefined} */
export const architecture = { x64: 'amd64', arm64: 'arm64' }[process.arch];

/** @returns {void} @throws {Failure} if this system cannot run a cluster */
export function checkSystem() {
  if (process.platform === 'linux' && architecture !== undefined) return;
  throw new Failure({
    what: `this command requires Linux on x86-64 or arm64, but this system is ${process.platform} on ${process.arch}`,
  });
}

/** @param {string} name @returns {string | undefined} the absolute path of the program on PATH */
export function findProgram(name) {
  return (process.env.PATH ?? '')
    .split(delimiter)
    .map((folder) => resolve(folder, name))
    .find(isExecutable);
}

/** @param {string} file @returns {boolean} */
export function isExecutable(file) {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}
