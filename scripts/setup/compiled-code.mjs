// What V8 has compiled of a bundle in one run is kept beside it for the next: a fifth of the CPU of a command.
import { createHash } from 'node:crypto';
import { accessSync, constants, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { cachedDataVersionTag, setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';

const digestBytes = 32;
const longRunCpuMicroseconds = 1_000_000;
/** An agent is usually killed, so it cannot wait until it exits to save its code. */
const warmUpMs = 20_000;

/**
 * Runs a file as `require` does. It must not use `import()`, which in a vm.Script is experimental and prints a warning.
 * @param {string} file a bundle, whole in itself
 * @param {number} [codeBytesMin] what less is compiled by the end was no run of much use to the next
 */
export function runBundle(file, codeBytesMin = 1_000_000) {
  const source = readFileSync(file);
  const codeFile = codeFileOf(file);
  const code = readCode(codeFile, source);
  const script = compile(file, source, code);
  const isRefused = script.cachedDataRejected !== false;
  // A cache that a short command wrote lacks most functions, so the next long run extends it.
  const isSparse = () => code.length < source.length / 2 && process.cpuUsage().user > longRunCpuMicroseconds;
  const save = () => {
    // V8 stamps the code with the current flags. If the program has changed them, the next start would reject it.
    if (codeFileOf(file) === codeFile && (isRefused || isSparse()) && isWritable(dirname(file)))
      keepCode(codeFile, source, script, codeBytesMin);
  };
  process.once('exit', save);
  setTimeout(save, warmUpMs).unref();
  run(script, file);
}

/**
 * Sets V8 flags for a program. Other flags invalidate the compiled code of Node.js's built-in modules, so the large
 * ones that it uses are loaded first.
 * @param {string} flags
 */
export function setCommandFlags(flags) {
  const require = createRequire(process.execPath);
  for (const name of ['crypto', 'fs/promises', 'http2', 'https', 'os', 'perf_hooks', 'tty'])
    require(`node:${name}`);
  setFlagsFromString(flags);
}

export function run(script, file) {
  const module = { exports: {} };
  script.runInThisContext()(module.exports, createRequire(file), module, file, dirname(file));
}

/** Of this V8 with these flags: another one refuses the code. */
function codeFileOf(file) {
  return `${file}-${cachedDataVersionTag().toString(16)}.code`;
}

export function compile(file, source, cachedData) {
  return new Script(
    `(function (exports, require, module, __filename, __dirname) {${source.toString('utf8')}\n})`,
    { filename: file, cachedData },
  );
}

/** Undefined: none that is this source's, and whole. V8 itself compares how long the source is, and does not look at the code's bytes. */
function readCode(file, source) {
  try {
    const bytes = readFileSync(file);
    const code = bytes.subarray(digestBytes);
    return digestOf(source, code).equals(bytes.subarray(0, digestBytes)) ? code : undefined;
  } catch {
    return undefined;
  }
}

function keepCode(file, source, script, codeBytesMin) {
  const half = `${file}.${process.pid}`;
  try {
    const code = script.createCachedData();
    if (code.length < codeBytesMin) return;
    writeFileSync(half, Buffer.concat([digestOf(source, code), code]));
    renameSync(half, file);
  } catch {
    // The next run is as quick as this one was.
    rmSync(half, { force: true });
  }
}

/** Node.js releases can share a V8 version tag and still crash on each other's code, so the digest covers the release. */
function digestOf(source, code) {
  return createHash('sha256').update(process.version).update(source).update(code).digest();
}

function isWritable(folder) {
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
