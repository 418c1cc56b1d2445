/** Notices changes to a marker file of the unit's script sooner than a poll would. */
import { watch } from 'node:fs';
import { basename, dirname } from 'node:path';

/** Returns a function that ends the watch. Errors, such as the inotify limit, are ignored, so the caller must also poll. */
export function watchFile(path: string, listener: () => void): () => void {
  try {
    const watcher = watch(dirname(path), { persistent: false }, (_event, name) => {
      if (name === basename(path)) listener();
    });
    watcher.on('error', () => watcher.close());
    return () => watcher.close();
  } catch {
    return () => {};
  }
}
