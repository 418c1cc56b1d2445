/**
 * Moves the agent's files aside when its cluster is destroyed. They move by name, because other programs may keep files
 * in the same directories. A marker file lets the next process finish an interrupted move.
 */
import { basename, join } from 'node:path';
import type { Files } from '@etcd-agent/platform';
import { destroyMarkSchema } from '@etcd-agent/protocol';
import type { AgentHost } from '../agent-host.js';
import type { AgentPaths } from '../config.js';
import { readOptionalText } from '../read-optional-text.js';

type Host = Pick<AgentHost, 'files' | 'paths'>;

const clusterRecords =
  `backup-owner cluster-outages coordinator-state data-dir dependent-units disk-rollback dispute drain
  healing identity identity.previous-[0-9a-f-]+ independence kept-copies lost-writes member-spec new-coordinator outages
  pending-enrolment positions repair replaced-backups retirement scrub snapshot-directories snapshot-history
  snapshot-mount trial undecided-snapshots uploads webhook written-files zeroed-values`.split(/\s+/);
const otherClusterFiles =
  `.etcd-agent-work adoption adoption-2.*Z boot-permit certificates coordinator.state(.previous-[0-9a-f-]+)?
  etcd.log etcd.log.1 events.jsonl events.jsonl.1 keys rewritten served-version timeline unchecked-alarm`.split(
    /\s+/,
  );

/** The entries of the state directory that describe a cluster. The others belong to the host, or to the next enrolment. */
const clusterFileName = new RegExp(
  `^((${clusterRecords.join('|')})\\.json(\\.damaged.*)?|${otherClusterFiles.join('|')})$`,
);

const markerFile = ({ stateDir }: AgentPaths) => join(stateDir, 'unenrolling');

/** Makes the un-enrolment irreversible. The other files move in `finishUnenrolment`, once no loop uses them. */
export async function beginUnenrolment({ files, paths }: Host, mark: string): Promise<void> {
  await files.remove(paths.joinToken);
  await files.writeAtomic(markerFile(paths), mark, { mode: 0o600 });
  await moveAside(files, paths.stateDir, (name) => name === basename(paths.identity), mark);
}

/** Returns false unless an un-enrolment has begun. The caller must hold the agent's lock. */
export async function finishUnenrolment({ files, paths }: Host): Promise<boolean> {
  const text = await readOptionalText(files, markerFile(paths));
  if (text === undefined) return false;
  const mark = destroyMarkSchema.safeParse(text).data ?? 'destroyed-0';
  await moveAside(files, paths.stateDir, (name) => clusterFileName.test(name), mark);
  const { plannedStop, drainBoot, peerWait, observedLog, openFiles, startedWith, activity } = paths;
  for (const path of [plannedStop, drainBoot, peerWait, observedLog, openFiles, startedWith, activity])
    await files.remove(path);
  await files.remove(markerFile(paths));
  return true;
}

/**
 * Moves the matching entries into the subdirectory `mark`, which is on the same file system even at a mount point. The
 * alphabetical order moves a snapshot before the metadata that identifies it.
 */
export async function moveAside(
  files: Files,
  directory: string,
  matches: (name: string) => boolean,
  mark: string,
): Promise<void> {
  if (!(await files.exists(directory))) return;
  const aside = join(directory, mark);
  for (const name of (await files.list(directory)).filter(matches).sort()) {
    await files.makeDirectory(aside, { mode: 0o700 });
    // A loop may have created the entry again since an interrupted attempt.
    let destination = join(aside, name);
    while (await files.exists(destination)) destination += '.later';
    await files.move(join(directory, name), destination);
  }
}
