/** Advice for errors of `monitoring export`. */
import { sameCommand, sameCommandWith } from '../coordinator.js';
import { shellWord } from '../shell-word.js';

export const monitoringRefusals = {
  exportParentMissing: ({ directory }: { readonly directory: string }) => ({
    next: `check the path; if it is correct: mkdir -p ${shellWord(directory)} && ${sameCommand()}`,
  }),
  /** `dir` is the directory as it was typed, and `path` is the one to use instead. */
  exportElsewhere: ({ dir, path }: { readonly dir: string; readonly path: string }) => ({
    cause: 'each cluster needs a directory of its own',
    next: sameCommandWith(dir, path),
  }),
};
