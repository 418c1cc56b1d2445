// Run by the Node of the packages: compiles every function of a bundle, without running any, and writes the code to a file.
import { readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { compile } from '../scripts/setup/compiled-code.mjs';

const [file, codeFile] = process.argv.slice(2);
setFlagsFromString('--no-lazy');
// Its folder would be in the code. V8 takes the name that a script is run with.
const script = compile(basename(file), readFileSync(file));
// The code is for a V8 with the usual flags.
setFlagsFromString('--lazy');
writeFileSync(codeFile, script.createCachedData());
