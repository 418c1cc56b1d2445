// What a package runs where it brings compiled code for its program (compiled.mjs). esbuild makes bundle/start.cjs of this.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { compile, run } from '../scripts/setup/compiled-code.mjs';

const words = process.argv.slice(2);
const isHelp = words.length === 0 || words.some((word) => /^(help|-h|--help|-V|--version)$/.test(word));

const file = join(import.meta.dirname, isHelp ? 'help.cjs' : 'main.cjs');
const source = readFileSync(file);
const script = compile(file, source, codeOf(source));
run(script, file);

/** The last line of a bundle is its digest, so a command that starts during an upgrade cannot run another version's code. */
function codeOf(source) {
  try {
    return readFileSync(`${file}-${source.subarray(-16)}.code`);
  } catch {
    return undefined;
  }
}
