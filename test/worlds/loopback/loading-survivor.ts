/** A lost quorum whose survivor has its latest acknowledged writes only in its WAL. */
import { copyFileSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { rotatingEtcdVersion, type TestNode, waitFor } from '../../support/index.js';
import { copyLiveDataDir, powerOff, wipeDataDir } from './faults.js';
import { HealingWorld } from './healing-world.js';
import { BackgroundWriter } from './writer.js';

/** Cuts the power to all hosts. Only a follower keeps its data, and its etcd does not finish loading. */
export async function loseMajority() {
  const world = await HealingWorld.start({ version: rotatingEtcdVersion('3.5.30') });
  onTestFinished(() => world.close());
  const [survivor, leader, third] = world.nodes as [TestNode, TestNode, TestNode];
  await world.makeLeader(leader);
  // From here on, a write is acknowledged only once it is in the survivor's WAL.
  await powerOff(third);
  const writer = await BackgroundWriter.start(world.cluster, 'wal/', [leader]);
  await writer.waitForWrites(5);
  const earlier = copyLiveDataDir(survivor);
  await writer.waitForWrites(20);
  const written = await writer.stop();
  await Promise.all([survivor, leader].map(powerOff));
  // etcd commits its database in batches. An earlier copy makes the resulting lag reproducible.
  copyFileSync(join(earlier, 'member/snap/db'), join(survivor.dataDir, 'member/snap/db'));
  for (const node of [leader, third]) await wipeDataDir(node, 'running');
  delayLoading(survivor);
  await Promise.all(world.nodes.map((node) => node.startAgent()));
  await waitFor("the survivor's etcd to start", () => survivor.etcdPid(), 60_000);
  return { world, written };
}

/** The marker is inside the data directory, so it does not delay the restored member. */
function loadingMarker({ dataDir }: TestNode): string {
  return join(dataDir, 'member', 'loading');
}

/** Blocks the member's etcd, the only one that starts without arguments, while the marker exists. */
function delayLoading(node: TestNode): void {
  const directory = join(node.dir, 'slow');
  mkdirSync(directory);
  for (const name of readdirSync(dirname(node.etcd)).filter((each) => each !== 'etcd'))
    symlinkSync(join(dirname(node.etcd), name), join(directory, name));
  const script = `#!/bin/sh
while [ $# = 0 ] && [ -e ${loadingMarker(node)} ]; do sleep 0.2; done
exec ${node.etcd} "$@"
`;
  writeFileSync(join(directory, 'etcd'), script, { mode: 0o755 });
  writeFileSync(loadingMarker(node), '');
  node.configure({ etcdBinary: join(directory, 'etcd') });
}
