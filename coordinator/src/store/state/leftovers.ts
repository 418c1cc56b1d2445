/** Detects files left behind by an interrupted `init`. */

import { linuxFiles } from '@etcd-agent/platform';
import { suggestedApplyCommand } from '../../base/advice/apply-commands.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';

const unfinishedName =
  /^(ca|admin|link|cfssl|etcd|releases|nodes|tokens|safety-snapshots|converge-file|audit\.jsonl|commit\.json|snapshots\.json|(backup-key|backup-receipt|local-receipt|state-versions|s3-owner|before-adoption)\.json|bootstrap.*\.json)$/;

/**
 * Matches directory entries that `init` can ignore: the coordinator's lock files, its temporary files, anything an
 * earlier `init` moved aside, and the `lost+found` of a new file system. Other dotfiles do not match.
 */
const auxiliaryName =
  /^(lock\.\d+|\.lock\.[0-9a-f]+\.lock-tmp|\.(cluster\.yaml|[\w.-]+\.jsonl?)\.\d+\.[0-9a-f]+\.etcd-agent-tmp|unfinished-.*|lost\+found)$/;

/** The entries that only a complete state directory has. */
const laterName =
  /^(cluster\.yaml|audit\.\d+\.\d+\.jsonl|(migration|destruction|new-endpoints|revocation-restarts)\.json|survivors|discarded|newer\.state|before-re(build|fresh)-.*)$/;

export function isStateFile(name: string): boolean {
  return unfinishedName.test(name) || laterName.test(name);
}

/** Returns the newest directory into which `destroy` has moved a state. */
export function newestDestroyedState(names: readonly string[]): string | undefined {
  return names
    .filter((name) => /^destroyed-[0-9TZ-]+$/.test(name))
    .sort()
    .at(-1);
}

/** Exists from the start of `coordinator destroy` until the state has moved aside. */
export const destructionFile = 'destruction.json';

/** Lists the files left by an interrupted `init`. Throws Failure if the directory contains anything else. */
export async function leftoverStateFiles(path: string): Promise<readonly string[]> {
  const status = await linuxFiles.stat(path);
  if (status.kind === 'missing') return [];
  const names = status.kind === 'directory' ? await linuxFiles.list(path) : [];
  if (names.includes(destructionFile))
    throw new Failure({
      exit: 'refused',
      what: `the destruction of the cluster in ${path} is unfinished`,
      next: `${coordinator()} destroy`,
    });
  if (names.includes('cluster.yaml') && names.includes('ca')) {
    throw new Failure({
      exit: 'refused',
      what: `${path} already contains cluster state`,
      cause: 'the directory holds the CA keys of an existing cluster, which are never overwritten',
      next: `${suggestedApplyCommand()}   # applies an edited topology; another cluster needs another name and its own state directory`,
    });
  }
  // Names such as `ca` are common. `init` creates a lock file before any of them, and the last one is never deleted.
  const wasLocked = names.some((name) => /^lock\.\d+$/.test(name));
  const unfinished = wasLocked ? names.filter((name) => unfinishedName.test(name)) : [];
  // Files that `destroy` has left in place do not suggest a mistyped path.
  const isTolerated = (name: string) =>
    auxiliaryName.test(name) || (newestDestroyedState(names) !== undefined && !isStateFile(name));
  const foreign = names.some((name) => !unfinished.includes(name) && !isTolerated(name));
  if (status.kind !== 'directory' || foreign) {
    throw new Failure({
      exit: 'refused',
      what: `${path} is not an empty directory`,
      next: 'specify a new or empty directory with --state DIR',
    });
  }
  return unfinished;
}
