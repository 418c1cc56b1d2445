/** Healing that is blocked by a pause or by an etcd that cannot start. */
import { once } from 'node:events';
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { RewrittenFile } from '@etcd-agent/protocol';
import { beforeAll, expect, test } from 'vitest';
import { runAnsible } from '../support/ansible.js';
import { rotatingEtcdVersion, sleep, type TestNode, waitFor } from '../support/index.js';
import { needs } from '../tools/needs.js';
import { eventLines, latestEventSequence, readPastRepairs } from '../worlds/loopback/agent-record.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

let world: HealingWorld;

/** Longer than every policy delay that could trigger an action. */
const quietMs = 5_000;

beforeAll(async () => {
  world = await HealingWorld.start({ version: rotatingEtcdVersion('3.3.25') });
  return () => world.close();
});

test('a member wiped while healing is paused reports the pause, and rejoins after heal resume', async () => {
  const [node] = await world.followers();
  const oldId = await world.memberId(node!);
  await world.round(
    async () => {
      await world.cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'moving racks']);
      const mark = latestEventSequence(node!);
      await wipeDataDir(node!, 'killed');
      await waitForEvent(node!, mark, /^waiting rejoinDataGone .*paused until .*moving racks/);
      await sleep(quietMs);
      expect(eventLines(node!, mark).filter((line) => !line.startsWith('waiting'))).toEqual([]);
      const explained = await world.cluster.must(['explain', node!.name]);
      expect(explained.stdout).toMatch(/\[dataMissing\]\n.*\n +next: coordinator --state \S+ heal resume/);
      expect(explained.stdout).toMatch(/waiting \(rejoinDataGone\): .*paused until/);
      const status = await world.cluster.coordinator(['status']);
      expect(status.stdout).toMatch(/^note: .*healing is paused until \S+ by \S+: moving racks/m);
      await world.cluster.must(['heal', 'resume']);
    },
    { repaired: [node!] },
  );
  world.expectRepaired(node!, 'rejoinDataGone', oldId);
  expect((await world.cluster.must(['events', '-o', 'json'])).stdout).toContain('rejoinDataGone');
});

test("a port conflict is reported with etcd's last log line, and etcd starts once the port is free", async () => {
  const [node] = await world.followers();
  await world.round(async () => {
    const mark = latestEventSequence(node!);
    const other = createServer((socket) => socket.destroy());
    // A running agent could restart etcd before the port is taken.
    node!.pauseAgent();
    await node!.killEtcd();
    other.listen(node!.ports.client, '127.0.0.1');
    await once(other, 'listening');
    node!.resumeAgent();
    await waitForEvent(node!, mark, /^waiting etcdCrashes .*next start in .*address already in use/);
    // The reason for the newest exit may not have been read yet, but no other line is ever quoted.
    await waitFor(
      'explain to name the port',
      async () => {
        const { stdout } = await world.cluster.must(['explain', node!.name]);
        expect(stdout).not.toContain('no action needed');
        expect(stdout).not.toMatch(/last (etcd )?log line(?!.*address already in use)/);
        return stdout.includes('[portInUse]');
      },
      60_000,
    );
    await new Promise((resolve) => other.close(resolve));
  });
});

test('while healing is paused, status reports an externally edited etcd.conf, and advises a restart once etcd has loaded the edit', async () => {
  const { cluster } = world;
  const [node] = await world.followers();
  const path = join(node!.confDir, 'etcd.conf');
  await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'configuration management']);
  appendFileSync(path, 'ETCD_MAX_TXN_OPS="4321"\n');
  // This is the only entry, although the agents wrote their files for the repair above.
  const row = { node: node!.name, path, count: 1, settings: ['ETCD_MAX_TXN_OPS'] };
  const rows = await rewrittenFiles();
  expect(rows).toMatchObject([{ ...row, restorePending: true, restartPending: false }]);
  expect(readFileSync(rows[0]!.copy!, 'utf8')).toBe(readFileSync(path, 'utf8'));
  expect(eventLines(node!).filter((line) => line.includes(' fileRewritten '))).toEqual([
    expect.stringContaining('ETCD_MAX_TXN_OPS'),
  ]);

  await node!.killEtcd();
  await world.waitUntilHealthy(60_000);
  const { stdout } = await cluster.must(['status']);
  expect(stdout).toMatch(/etcd\.conf: .*restart pending \(1 in 24h.*: ETCD_MAX_TXN_OPS$/m);
  expect(stdout).toMatch(new RegExp(`^ +next: .* restart ${node!.name}$`, 'm'));
  await cluster.must(['restart', node!.name, '--yes']);
  expect(await rewrittenFiles()).toMatchObject([{ ...row, restorePending: false, restartPending: false }]);
  await cluster.must(['heal', 'resume']);
});

if (needs('ansible')) {
  test('Ansible rewrites etcd.conf twice, and the agent reports and reverts both changes', async () => {
    const reported = await rewrittenFiles();
    // A repair writes ETCD_INITIAL_CLUSTER in another order than the restored file has.
    const node = world.nodes.find(
      (each) => readPastRepairs(each).length === 0 && !reported.some((row) => row.node === each.name),
    )!;
    const path = join(node.confDir, 'etcd.conf');
    const own = readFileSync(path, 'utf8');
    const content = `# Ansible managed\n${own}ETCD_MAX_WALS="7"\n`;
    for (const task of [
      { lineinfile: { path, line: 'ETCD_MAX_TXN_OPS="4321"' } },
      { copy: { dest: path, content } },
    ]) {
      expect(await runAnsible(node.dir, [task])).toBe(1);
      await waitFor('the agent to restore etcd.conf', () => readFileSync(path, 'utf8') === own, 60_000);
    }
    const row = (await rewrittenFiles()).find((each) => each.node === node.name);
    expect(row).toMatchObject({
      ...{ path, count: 2, settings: ['ETCD_MAX_TXN_OPS', 'ETCD_MAX_WALS'] },
      ...{ restorePending: false, restartPending: false },
    });
    expect(readFileSync(row!.copy!, 'utf8')).toBe(content);
    expect(readdirSync(node.confDir).filter((name) => name.startsWith('etcd.conf'))).toEqual(['etcd.conf']);
  });
}

/** Also checks that `status` exits with code 0. */
async function rewrittenFiles(): Promise<({ node: string } & RewrittenFile)[]> {
  return JSON.parse((await world.cluster.must(['status', '-o', 'json'])).stdout).rewrittenFiles;
}

async function waitForEvent(node: TestNode, mark: number, what: RegExp): Promise<void> {
  await world.withEventsOnFailure(
    waitFor(
      `${node.name} to report ${what.source}`,
      () => eventLines(node, mark).some((line) => what.test(line)),
      60_000,
    ),
  );
}
