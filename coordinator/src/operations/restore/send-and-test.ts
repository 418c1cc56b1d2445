/** The snapshot onto every node that takes part, where it is checked and tried: an etcd is started on it and thrown away. */
import type { SnapshotContent } from '@etcd-agent/protocol';
import { sizeText } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { byPercent, type PhaseReport, type Progress } from '../../base/progress.js';
import { onEvery } from '../../cluster/link/connect.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { openLocalFile } from '../../cluster/link/local-file.js';
import { sendFile } from '../../cluster/link/send-file.js';
import { testRestoreMsMax } from '../snapshots/trial-on-agent.js';
import type { RestorableFile } from './restorable-file.js';

/** Percent between two lines of progress. */
const percentStep = 10;

/** What all of them served from it. Throws Failure where one cannot, or where they do not agree. */
export async function sendAndTest(
  { path, sha256, bytes }: Pick<RestorableFile, 'path' | 'sha256' | 'bytes'>,
  links: readonly NodeLink[],
  report: PhaseReport,
  /** The SHA-256 of an etcd file that the hosts already have. Defaults to the installed etcd. */
  program?: string,
): Promise<SnapshotContent> {
  const file = await openLocalFile(path, { sha256, bytes });
  try {
    const tried = await onEvery(links, async (link) => {
      const { name } = link.nodeAddress;
      const tell = byPercent(percentStep, (percent) =>
        report.note(`${name}: ${percent} % of ${sizeText(bytes)}`),
      );
      await sendFile(link, 'snapshot', file, (received) => tell(received, bytes));
      report.note(`${name}: trying it`);
      return program === undefined
        ? link.call('snapshot.verify', { sha256, trial: true }, testRestoreMsMax(bytes))
        : link.call('snapshot.verifyWith', { sha256, program }, testRestoreMsMax(bytes));
    });
    const contents = tried.flatMap(({ verified }) => verified?.content ?? []);
    const [first] = contents;
    const told = new Set(contents.map(({ revision, keys }) => `${keys} keys at revision ${revision}`));
    if (first !== undefined && told.size === 1 && contents.length === links.length) return first;
    throw new Failure({
      exit: 'failed',
      what: 'the nodes do not agree on what is in the snapshot',
      where: [...told],
      ...refusals.testRestoresDiffer(),
    });
  } finally {
    await file.close();
  }
}

/** Once more to those that have lost it: while a person was asked, `snapshot prune` or `snapshot verify` may have removed it there. */
export async function resendWhereMissing(
  file: Pick<RestorableFile, 'path' | 'sha256' | 'bytes'>,
  links: readonly NodeLink[],
  progress: Progress,
): Promise<void> {
  const kept = await onEvery(links, (link) => link.call('snapshot.list', {}));
  const lacking = links.filter((_, at) => !kept[at]!.snapshots.some(({ sha256 }) => sha256 === file.sha256));
  if (lacking.length === 0) return;
  const names = lacking.map(({ nodeAddress }) => nodeAddress.name).join(', ');
  await progress.phase(`Send the snapshot again to ${names}, where it was removed`, (report) =>
    sendAndTest(file, lacking, report),
  );
}
