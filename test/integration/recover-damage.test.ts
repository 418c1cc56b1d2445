/** After a power cut, each of three members is sound, has a damaged database or WAL, or is wiped. */

import { readdirSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { expectExit } from '../support/expectations.js';
import { rotatingEtcdVersion } from '../support/index.js';
import { DamagedCluster, memberStates } from '../worlds/damage/damaged-cluster.js';

/** In the last two combinations, some writes are on no disk. */
const recoverable = memberStates
  .flatMap((first, a) =>
    memberStates
      .slice(a)
      .flatMap((second, b) => memberStates.slice(a + b).map((third) => [first, second, third])),
  )
  .slice(0, 18);
/** One combination with a survivor, and one without. */
const gateCombinations = ['sound,database,wiped', 'database,database,wal'];
const confirmed = ['--yes', '--confirm', 'test'];
let damaged: DamagedCluster;
const recover = (...args: string[]) =>
  damaged.world.cluster.coordinator(['recover', ...args], { timeoutMs: 240_000 });

beforeAll(async () => {
  damaged = await DamagedCluster.prepare(rotatingEtcdVersion('3.5.37', '3.7.5', '3.4.23'));
  return () => damaged.world.close();
}, 300_000);

for (const states of recoverable)
  test(`${states.join(', ')}: every acknowledged write returns`, {
    tags: gateCombinations.includes(states.join()) ? [] : 'extended',
  }, async () => {
    const { world } = damaged;
    await damaged.boot(states);
    const sound = states.filter((state) => state === 'sound').length;
    if (sound < 2) {
      for (const node of world.nodes.filter((_, at) => states[at] === 'wal'))
        await world.waitForExplanation(node, 'etcd would discard the remaining entries');
      const recovered = await recover(...confirmed, '-o', 'json');
      expectExit(recovered, 0);
      expect(JSON.parse(recovered.stdout)).toMatchObject({
        grade: sound === 0 ? 'exact' : 'noDamageFound',
        lost: [],
      });
    }
    await world.waitUntilHealthy(120_000);
    for (const node of world.nodes) expect(await damaged.read(node)).toEqual(DamagedCluster.written);
  });

for (const part of ['wal', 'header'])
  test(`damaged ${part}: an undo never leaves the cluster without a way to start`, {
    tags: part === 'wal' ? [] : 'extended',
  }, async () => {
    const { cluster, nodes } = damaged.world;
    const state = part === 'wal' ? 'wal' : 'sound';
    await damaged.boot([state, state, state], ({ dataDir }) => {
      if (part === 'header')
        writeFileSync(join(dataDir, 'member', 'snap', 'db'), Buffer.alloc(8_192), { flag: 'r+' });
    });
    const undo = () => cluster.coordinator(['restore', 'undo', '--timeout', '2s', ...confirmed]);
    await cluster.must(['restore', 'latest', ...confirmed]);
    const restored = await damaged.read(nodes[0]!);
    expectExit(await undo(), 6, 'the previous data is damaged on too many nodes');
    for (const node of nodes) expect(await damaged.read(node)).toEqual(restored);
    if (part === 'wal') return;

    // Like a full disk, a dangling link prevents the copy that would reveal the damage.
    for (const parent of nodes.map(({ dataDir }) => dirname(dataDir)))
      for (const name of readdirSync(parent).filter((each) => each.includes('.quarantine-')))
        symlinkSync('missing', join(parent, name, 'member', 'link'));
    const wayOut = /rollback of a restore has not finished.*previous data: .* recover\n.* restore FILE/s;
    expect((await undo()).stderr).toMatch(wayOut);
    await cluster.must(['restore', 'latest', ...confirmed]);
    expect(await damaged.read(nodes[0]!)).toEqual(restored);

    expect((await undo()).stderr).toMatch(wayOut);
    for (const { dataDir } of nodes) rmSync(join(dataDir, 'member', 'link'));
    expectExit(await recover(...confirmed), 0);
    for (const node of nodes) expect(await damaged.read(node)).toEqual(DamagedCluster.written);
  });

test('if the only WAL is damaged, the plan and a resumed recovery report the loss and exit 3', {
  tags: 'extended',
}, async () => {
  const { cluster, nodes } = damaged.world;
  await damaged.boot(['wiped', 'wal', 'wiped']);
  const plan = await recover('--dry-run');
  expectExit(plan, 3);
  expect(plan.stdout).toMatch(/etcd1 +wal +yes.*bytes are unreadable.*Raft entries \d+ to \d+ are lost/s);
  const running = cluster.startCoordinator(['recover', ...confirmed], { timeoutMs: 240_000 });
  running.onLine((line) => {
    if (line.includes('Stop etcd and move')) running.kill('SIGKILL');
  });
  await running.ended;
  const resumed = await recover('--resume', '-o', 'json');
  expectExit(resumed, 3);
  expect(JSON.parse(resumed.stdout)).toMatchObject({ outcome: 'done', grade: 'incomplete' });
  expect((await damaged.read(nodes[0]!)).slice(0, 130)).toEqual(DamagedCluster.written.slice(0, 130));
  expectExit(await cluster.coordinator(['restore', 'undo', ...confirmed]), 6, 'cannot be undone');
});

test('without a usable base, recover points to the command that repairs a copy', {
  tags: 'extended',
}, async () => {
  await damaged.boot(['sound', 'wiped', 'wiped'], (node) => {
    rmSync(join(node.stateDir, 'snapshots'), { recursive: true, force: true });
    if (node.name === 'etcd0') truncateSync(join(node.dataDir, 'member', 'snap', 'db'), 3 * 4_096);
  });
  expectExit(await recover(...confirmed), 6, 'snapshot save salvaged.db --data-dir etcd0-data');
});
