/** The history worker's jobs that read a whole snapshot. In the agent's process, they would delay healing. */

import type { KeyEdit, SnapshotDigestResult, SnapshotScan, SnapshotScanQuery } from '@etcd-agent/etcd';
import { editSnapshot, scanSnapshot, withOverlay } from '@etcd-agent/etcd';
import { PartialFile, withFileReader } from '@etcd-agent/platform';
import type { AgentMethods, KeySelection, RpcParams } from '@etcd-agent/protocol';
import { fileChunkBytesMax } from '@etcd-agent/protocol';
import { convertToSnapshot } from './replay/replay.js';
import { copySelectedKeys } from './replay/select-keys.js';

type CopyJob = { readonly file: string; readonly output: string };

export const snapshotJobs = { scan, edit, selectKeys };

function scan({ file, query }: { file: string; query: SnapshotScanQuery }): Promise<SnapshotScan> {
  return withFileReader(file, (readAt) => scanSnapshot(readAt, query));
}

function edit({
  file,
  output,
  edits,
}: CopyJob & Pick<RpcParams<AgentMethods, 'snapshot.edit'>, 'edits'>): Promise<SnapshotDigestResult> {
  const keyEdits = edits.map(
    ({ key, value }): KeyEdit =>
      value === null
        ? { kind: 'delete', key: Buffer.from(key, 'latin1') }
        : { kind: 'put', key: Buffer.from(key, 'latin1'), value: Buffer.from(value, 'latin1') },
  );
  return withFileReader(file, async (readAt) => {
    const edited = await editSnapshot(readAt, keyEdits);
    const read = withOverlay(readAt, edited);
    const copy = await PartialFile.begin(output);
    for (let offset = 0; offset < edited.bytes; offset += fileChunkBytesMax)
      await copy.append(await read(offset, fileChunkBytesMax));
    await copy.sync();
    await copy.close();
    return { bytes: edited.bytes, sha256: edited.sha256, seal: 'right' };
  });
}

async function selectKeys({
  file,
  output,
  keys,
}: CopyJob & { keys: KeySelection }): Promise<SnapshotDigestResult> {
  await copySelectedKeys(file, output, keys);
  return convertToSnapshot(output);
}
