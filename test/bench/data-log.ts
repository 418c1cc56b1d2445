/**
 * Measures `data log` on one member whose history was never compacted, after 100 of its oldest keys were deleted. The
 * floor is a search that is told the revision of the delete.
 */
import { etcdctl } from '../worlds/history/archived-cluster.js';
import { keyPrefix, LoadedCluster } from './support/loaded-cluster.js';
import { measureSeconds } from './support/manual-restore.js';
import { readOptions } from './support/options.js';

const { keys, asJson } = readOptions(
  { keys: 1_500_000 },
  'npm run bench -- data-log [options]\n  --keys N          keys of 1 KB (1500000), which need 4 GB of disk space\n',
);
const deletedPrefix = `${keyPrefix}000000`;

process.once('SIGINT', () => process.exit(130));
const loaded = await LoadedCluster.create(keys, 1);
try {
  await loaded.start({ quotaBackendBytes: '10GiB' });
  const { header } = await etcdctl(loaded.cluster, 'del', '--prefix', deletedPrefix);
  const revision = String(header.revision);
  const undo = `--deleted ${revision}`;
  const rows = [
    { what: 'a recent delete', seconds: await search(undo, deletedPrefix) },
    { what: 'with the oldest changes', seconds: await search(undo, deletedPrefix, '--until', revision) },
    { what: 'a prefix without changes', seconds: await search('no changes found', '/unused/') },
  ];
  const floorSeconds = await search(undo, deletedPrefix, '--since', revision);
  const lines = [
    `${keys} uncompacted keys, etcd ${loaded.cluster.binaries.version}, floor ${floorSeconds.toFixed(1)} s`,
    ...rows.map(({ what, seconds }) => `${what.padEnd(26)}${seconds.toFixed(1).padStart(6)} s`),
  ];
  process.stdout.write(`${asJson ? JSON.stringify({ keys, floorSeconds, rows }) : lines.join('\n')}\n`);
} finally {
  await loaded.cluster.close();
}

function search(expected: string, ...args: string[]): Promise<number> {
  return measureSeconds(async () => {
    const { stdout, stderr } = await loaded.run('data', 'log', ...args);
    if (!`${stdout}${stderr}`.includes(expected))
      throw new Error(`data log did not print "${expected}": ${stdout}${stderr}`);
  });
}
