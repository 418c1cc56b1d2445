/** Three agents whose `snapshots.dir` is on a mount that hangs, disappears and fills up. The tests run in order. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { waitFor } from '../support/index.js';
import { findProblem } from '../support/problems.js';
import { needs } from '../tools/needs.js';
import { BackupMount } from '../worlds/damage/backup-mount.js';
import { eventLines } from '../worlds/loopback/agent-record.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const waitMs = 150_000;
let world: HealingWorld;
let mount: BackupMount;
let dir: string;

function applySchedule(directory: string, every: string) {
  const { cluster } = world;
  const schedule = `snapshots: { every: ${every}, continuous: true, minFreeBytes: 0, dir: ${directory} }`;
  cluster.writeTopology(`${cluster.topologyText()}${schedule}\n`);
  return cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
}

async function run(...args: string[]) {
  const { code, stdout, stderr } = await world.cluster.coordinator(args);
  return { code, text: stdout + stderr };
}

const statusText = () =>
  expect.poll(async () => (await run('status')).text, { timeout: waitMs, interval: 1_000 });

async function problem(id: string) {
  return findProblem(await world.cluster.coordinator(['status', '-o', 'json']), id);
}

async function expectReported(reason: string) {
  for (const { name } of world.nodes) {
    const isReported = async () => {
      const { nodes, detail } = (await problem('snapshotDirUnavailable')) ?? {};
      // The detail names the nodes only if their reasons differ.
      return nodes?.includes(name) && (detail?.startsWith(reason) || detail?.includes(`${name}: ${reason}`));
    };
    await waitFor(`${name} to report: ${reason}`, isReported, waitMs, 1_000);
  }
}

async function expectCommandsFail(reason: string) {
  for (const command of [['snapshot', 'list'], ['check'], ['status']]) {
    const { code, text } = await run(...command);
    expect(text).toContain(reason);
    expect(code).not.toBe(0);
  }
}

async function expectHealing() {
  const node = world.cluster.node('etcd2');
  await world.round(() => wipeDataDir(node, 'killed'), { repaired: [node], withinMs: waitMs });
}

/** Returns the node that records the next event with this text. */
function nextEvent(text: string) {
  const count = () =>
    world.nodes.map((node) => eventLines(node).filter((line) => line.includes(text)).length);
  const before = count();
  const find = () => world.nodes[count().findIndex((each, at) => each > before[at]!)];
  return world.withEventsOnFailure(waitFor(text, find, waitMs, 50));
}

describe.runIf(needs('root') && existsSync('/dev/fuse'))('the backup mount', { timeout: 400_000 }, () => {
  beforeAll(async () => {
    mount = await BackupMount.create();
    world = await HealingWorld.start({
      arrange(cluster) {
        mount.attach(cluster);
        for (const node of cluster.nodes) node.timers += ',diskSampleMs=1000,stateCheckMs=2000';
      },
    });
    dir = join(mount.path, 'etcd');
    return () => {
      mount.close();
      return world.close();
    };
  });

  test('hangs during a snapshot: commands name it, healing continues, and agents restart', async () => {
    await applySchedule(dir, '1m');
    const busy = await nextEvent('take a snapshot');
    mount.hang();
    const reason = `cannot use ${dir}: its file system is not responding`;
    await expectCommandsFail(reason);
    await expectHealing();
    expect(eventLines(busy).join('\n')).toContain('snapshot failed');
    // These agents share a kernel, in which one's lookup waits uninterruptibly behind another's.
    await Promise.all(world.nodes.map((node) => node.terminateAgent('SIGTERM')));
    await world.cluster.startAgents();
    await expectReported(reason);
  });

  test('returns: snapshots and the log archive resume', async () => {
    mount.resume();
    await nextEvent('a test replay of');
    await statusText().not.toContain('cannot use');
    expect((await run('snapshot', 'list')).code).toBe(0);
  });

  test('is absent after a restart: nothing is saved on the disk below', async () => {
    await Promise.all(world.nodes.map((node) => node.terminateAgent()));
    mount.unmount();
    const below = readdirSync(mount.path, { recursive: true });
    await world.cluster.startAgents();
    const reason = `cannot use ${dir}: ${mount.path} is not mounted`;
    await expectReported(reason);
    await expectCommandsFail(reason);
    await expectHealing();
    expect(readdirSync(mount.path, { recursive: true })).toEqual(below);
    mount.mount();
    await statusText().not.toContain('cannot use');
  });

  test('is replaced by another directory: status reports the earlier snapshots until its advice is followed', async () => {
    const [name] = /\S+\.snapshot\.db/.exec(mount.shell('ls "$1/etcd"'))!;
    await applySchedule(`${dir}-new`, '1h');
    await statusText().toContain(`the previous snapshot directory ${dir} still has`);
    const followed = new Set<string>();
    const followAdvice = async () => {
      const leftBehind = await problem('snapshotsLeftBehind');
      const command = leftBehind?.action.command;
      if (command && !followed.has(command)) {
        mount.shell(command);
        followed.add(command);
      }
      return leftBehind === undefined;
    };
    await waitFor('the report to end', followAdvice, waitMs, 1_000);
    expect((await run('snapshot', 'list')).text).toContain(name);
  });

  test('is full: status names it, and healing continues', async () => {
    // The agents free space themselves, so the filler keeps growing. The remount fails if they write at that moment.
    const fill =
      'mount -o remount,size=$(($(df --output=used "$1" | tail -1) + 4))k "$1.disk" && cat /dev/zero >>"$1/filler"; true';
    const filling = setInterval(() => mount.shell(fill), 500);
    try {
      await expectReported(`the file system of ${dir}-new is full`);
      await expectHealing();
    } finally {
      clearInterval(filling);
    }
    mount.shell('mount -o remount,size=2g "$1.disk"');
    await statusText().not.toContain('is full');
  });
});
