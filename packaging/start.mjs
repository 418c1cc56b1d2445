// What a package runs where it brings compiled code for its program (compiled.mjs). esbuild makes bundle/start.cjs of this.
import { join } from 'node:path';
import { runBundle } from '../scripts/setup/compiled-code.mjs';

// Scripts run `status` often, and loading the code of all commands would take a fifth of its time.
const isStatus = /^((--state|-o|--output) [^ ]+ )*status( (--state|-o|--output) [^ ]+)*$/.test(
  process.argv
    .slice(2)
    .map((word) => word.replaceAll(' ', '_'))
    .join(' '),
);

// Nothing is written: files of a package are the package manager's.
runBundle(join(import.meta.dirname, isStatus ? 'status.cjs' : 'main.cjs'), Number.POSITIVE_INFINITY);
