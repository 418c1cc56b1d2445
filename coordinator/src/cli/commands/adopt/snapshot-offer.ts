/** The offer to schedule snapshots, with which an adoption ends if its topology has none. */
import { stringify } from 'yaml';
import { resendTopologyCommand } from '../../../base/advice/apply-commands.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { readInputFile } from '../../../base/input-file.js';
import { localDisk } from '../../../base/local-disk.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { templateSnapshotsFor } from '../../../store/topology/schema/snapshot-settings.js';

/**
 * Extends the file that `adopt take` wrote, because applying that file later would otherwise end the schedule. If it is
 * elsewhere or was edited, the command writes a new file.
 * @param stem the name of that file, without `.yaml`
 */
export async function snapshotOffer(
  { topology, state }: Cluster,
  etcdVersion: string,
  stem = 'cluster.adopted',
): Promise<string[]> {
  if (topology.snapshots !== undefined) return [];
  const snapshots = templateSnapshotsFor([etcdVersion]);
  const offer = `no snapshots are scheduled; to take one every ${snapshots.every}`;
  const section = `snapshots: ${stringify(snapshots, { collectionStyle: 'flow' }).trimEnd()}`;
  const schedule = (file: string) =>
    `echo ${shellQuote(section)} >> ${shellQuote(file)} && ${resendTopologyCommand(file)}`;
  let file = `${stem}.yaml`;
  const text = await readInputFile(file, (why) => new Error(why)).then(String, () => undefined);
  if (text === (await state.text('cluster.yaml'))) return [`${offer}:`, `  ${schedule(file)}`];
  for (let number = 2; await localDisk.files.exists(file); number++) file = `${stem}-${number}.yaml`;
  return [
    `${offer}, run this, and use ${file} from then on:`,
    `  ${coordinator()} topology > ${shellQuote(file)} && ${schedule(file)}`,
  ];
}
