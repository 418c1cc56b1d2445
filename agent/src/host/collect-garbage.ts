import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

let gc: (() => void) | undefined;

/**
 * Frees unused buffers, which takes a few tens of milliseconds. V8 otherwise lets about 64 MB of them accumulate while a
 * large file is streamed, and an idle agent keeps them for minutes.
 */
export function collectGarbage(): void {
  if (gc === undefined) {
    setFlagsFromString('--expose-gc');
    gc = runInNewContext('gc') as () => void;
  }
  gc();
}
