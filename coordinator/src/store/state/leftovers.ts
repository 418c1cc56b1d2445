/** Recognizes the files of an interrupted `init`. */
import { linuxFiles } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';

/** What an init that was cut short may leave. */
const unfinishedName =
  /^(ca|admin|link|cfssl|etcd|nodes|tokens|audit\.jsonl|commit\.json|snapshots\.json|bootstrap.*\.json)$/;

/** What our lock and our writes leave beside that; no other hidden file is ours. */
const besideName =
  /^(lock\.\d+|\.lock\.[0-9a-f]+\.lock-tmp|\.(cluster\.yaml|commit\.json|bootstrap.*\.json)\.\d+\.[0-9a-f]+\.etcd-agent-tmp|unfinished-.*)$/;

/** What an init that was cut short left in the directory. Throws Failure where there is anything that is not ours. */
export async function leftoversIn(path: string): Promise<readonly string[]> {
  const status = await linuxFiles.stat(path);
  if (status.kind === 'missing') return [];
  const names = status.kind === 'directory' ? await linuxFiles.list(path) : [];
  if (names.includes('cluster.yaml') && names.includes('ca')) {
    throw new Failure({
      exit: 'refused',
      what: `${path} already holds the state of a cluster`,
      ...refusals.stateExists(),
    });
  }
  const foreign = names.some((name) => !unfinishedName.test(name) && !besideName.test(name));
  if (status.kind !== 'directory' || foreign) {
    throw new Failure({
      exit: 'refused',
      what: `${path} is not an empty directory`,
      ...refusals.directoryNotEmpty(),
    });
  }
  return names.filter((name) => unfinishedName.test(name));
}
