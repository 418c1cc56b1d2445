import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseStoredTopology } from '../../../cluster/record/open-cluster.js';
import { templateSnapshots } from '../../../store/topology/schema/snapshot-settings.js';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { snapshotOffer } from './snapshot-offer.js';

it.each([
  ['is unchanged', '', 'my cluster.yaml'],
  ['was edited', '# edited\n', 'my cluster-2.yaml'],
  ['is elsewhere', undefined, 'my cluster.yaml'],
])('the offer applies a topology with snapshots if the adopted file %s', async (_, edit, applied) => {
  const { cluster, directory } = await certifiedCluster();
  const stored = (await cluster.state.text('cluster.yaml'))!;
  const stem = join(directory, 'my cluster');
  if (edit !== undefined) writeFileSync(`${stem}.yaml`, stored + edit);
  const [, command] = await snapshotOffer(cluster, '3.5.16', stem);
  const coordinator =
    'coordinator() { if [ "$1" = topology ]; then printf %s "$STORED"; else cat "$3"; fi; }';
  const env = { ...process.env, STORED: stored };
  const text = execFileSync('sh', ['-ec', `${coordinator}\n${command}`], { env, encoding: 'utf8' });
  expect(readFileSync(join(directory, applied), 'utf8')).toBe(text);
  if (edit) expect(readFileSync(`${stem}.yaml`, 'utf8')).toBe(stored + edit);
  const topology = await parseStoredTopology(cluster.state, text);
  expect(topology).toEqual({ ...cluster.topology, snapshots: expect.objectContaining(templateSnapshots) });
  expect((await snapshotOffer(cluster, '3.3.25', stem))[1]).toContain('{ every: 6h, keep: 8 }');
  expect(await snapshotOffer({ ...cluster, topology }, '3.5.16', stem)).toEqual([]);
});
