/** Measures `data restore --namespace`, including its search. The floor is a script with one put per object. */
import { testCluster } from '../support/index.js';
import { encodeObject, StoredNamespace } from '../worlds/kubernetes/stored-namespace.js';
import { measureSeconds } from './support/manual-restore.js';
import { readOptions } from './support/options.js';
import { PeakMemory } from './support/peak-memory.js';

const usage = `npm run bench -- namespace [options]
  --objects N       ConfigMaps of 1 KB in the namespace (10000)
  --pairs N         runs of the restore and of its floor (5)
`;
const { objects, pairs, asJson } = readOptions({ objects: 10_000, pairs: 5 }, usage);

process.once('SIGINT', () => process.exit(130));
const cluster = await testCluster();
const memory = new PeakMemory();
const runs: { seconds: number; floorSeconds: number; ratio: number }[] = [];
try {
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  const shop = await StoredNamespace.create(cluster, '/registry/', objects);
  for (let pair = 1; pair <= pairs; pair += 1) {
    const floorSeconds = await measure(shop, () => putEachObject(shop));
    const seconds = await measure(shop, restoreNamespace);
    runs.push({ seconds, floorSeconds, ratio: seconds / floorSeconds });
  }
  shop.client.close();
} finally {
  memory.stop();
  await cluster.close();
}
const median = (field: keyof (typeof runs)[number]): string =>
  runs
    .map((run) => run[field])
    .sort((a, b) => a - b)
    [runs.length >> 1]!.toFixed(2);
const peaks = Object.entries(memory.peaks).map(([role, megabytes]) => `${role} ${megabytes}`);
process.stdout.write(
  asJson
    ? `${JSON.stringify({ objects, runs, peakMB: memory.peaks })}\n`
    : `${objects} objects: ${median('seconds')} s  floor ${median('floorSeconds')} s  ratio ${median('ratio')}  target 1.5\npeak MB: ${peaks.join(', ')}  target 250\n`,
);

async function putEachObject(shop: StoredNamespace): Promise<void> {
  for (let item = 0; item < objects; item += 1) {
    const key = `${shop.prefix}item-${item}`;
    await shop.client.putIfUnchanged([
      { key: Buffer.from(key), value: encodeObject('ConfigMap', key), modRevision: '0' },
    ]);
  }
  await shop.put('namespaces/shop', encodeObject('Namespace', 'shop'));
}

/** Prints the durations of the phases as a profile. */
async function restoreNamespace(): Promise<void> {
  const { stderr } = await cluster.must(['data', 'restore', '--namespace', 'shop', '--yes']);
  process.stderr.write(`${stderr.match(/.*: done .*/g)?.join('; ')}\n`);
}

async function measure(shop: StoredNamespace, restore: () => Promise<void>): Promise<number> {
  const { revision } = await shop.count();
  await cluster.etcdctl(['compact', '--physical', revision]);
  await shop.delete();
  const seconds = await measureSeconds(restore);
  const { count } = await shop.count();
  if (count !== objects) throw new Error(`${count} of ${objects} objects were restored`);
  return seconds;
}
