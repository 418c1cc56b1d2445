/** Advice for errors that concern monitoring. */
import { coordinator, sameCommand, sameCommandWith } from '../coordinator.js';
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
  monitorOnPreviousCa: ({ label, exportedBy }: { readonly label: string; readonly exportedBy: string }) => ({
    cause:
      'its scrapes would fail; export again and copy the files to the Prometheus host, or revoke it if it is unused',
    next: [[coordinator(), exportedBy].join(' '), `or: ${coordinator()} certs revoke ${label}`].join('\n'),
  }),
};
