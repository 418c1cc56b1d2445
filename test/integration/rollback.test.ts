/** Changes that pass the rehearsal and fail on the real member, and changes that must work on a cluster that is already damaged. */

import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../support/ports.js';
import { describeOutcome } from '../support/programs.js';
import type { TestNode } from '../support/test-node.js';
import { waitFor } from '../support/wait.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

let world: HealingWorld;
let original: string;

/** Every etcd starts through a script that applies `sabotage` to real members only. */
function useCluster(nodes: number): void {
  beforeAll(async () => {
    world = await HealingWorld.start({
      healing: { hang: '1m' },
      nodes,
      arrange(cluster) {
        writeFileSync(join(cluster.dir, 'sabotage'), '');
        for (const node of cluster.nodes) {
          const etcdBinary = join(node.dir, 'etcd');
          const script = `#!/bin/sh\n[ "$ETCD_DATA_DIR" = ${node.dataDir} ] && . ${cluster.dir}/sabotage\nexec ${node.etcd} "$@"\n`;
          writeFileSync(etcdBinary, script, { mode: 0o755 });
          for (const tool of ['etcdctl', 'etcdutl'])
            symlinkSync(join(dirname(node.etcd), tool), join(node.dir, tool));
          node.configure({ etcdBinary, listen: `"0.0.0.0:${node.ports.agent}"` });
        }
      },
    });
    original = readFileSync(world.cluster.topologyFile, 'utf8');
    return () => world.close();
  });
}

/** An etcd whose environment matches `pattern` also gets `setting`, by default one that makes it exit. */
function sabotage(pattern: string, setting = 'ETCD_MAX_WALS=sabotaged'): void {
  writeFileSync(join(world.cluster.dir, 'sabotage'), `env | grep -qE '${pattern}' && export ${setting}\n`);
}

const withSettings = (settings: string) => original.replace('etcd: {', `etcd: { ${settings},`);
const configured = (variable: string) => world.nodes.map((node) => node.confValue(variable));
const trialOf = (node: TestNode) =>
  JSON.parse(node.read('agent', 'trial.json') ?? '{}') as { stage?: string };
const relocated = (text: string, { name }: TestNode, address: string) =>
  text.replace(
    `name: ${name}, address: 127.0.0.1,`,
    `name: ${name}, address: ${address}, listenClient: ["127.0.0.1"],`,
  );
const without = (text: string, ...nodes: TestNode[]) =>
  text
    .split('\n')
    .filter((line) => !nodes.some(({ name }) => line.includes(`name: ${name},`)))
    .join('\n');

function startApply(text: string, ...flags: string[]) {
  const { cluster } = world;
  cluster.writeTopology(text);
  return cluster.startCoordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes', ...flags], {
    timeoutMs: 300_000,
  });
}

async function apply(code: number, text: string, ...flags: string[]) {
  const outcome = await startApply(text, ...flags).ended;
  expect(outcome.code, `${describeOutcome(outcome)}\n${world.recentEvents()}`).toBe(code);
  return outcome;
}

describe('three members', () => {
  useCluster(3);

  test('a setting that fails on the first member is rolled back and reaches no other', async () => {
    sabotage('SNAPSHOT_COUNT=7777');
    const [first, second, third] = world.nodes as [TestNode, TestNode, TestNode];
    const pids = [second.etcdPid(), third.etcdPid()];
    await world.round(async () => {
      const { stderr } = await apply(3, withSettings('snapshotCount: 7777'), '--canary', first.name);
      expect(stderr).toContain('etcd0 failed after the change and was rolled back');
      expect(stderr).not.toContain('nothing was changed');
      expect([second.etcdPid(), third.etcdPid()]).toEqual(pids);
      await second.killEtcd();
    });
    expect(configured('ETCD_SNAPSHOT_COUNT')).toEqual([undefined, undefined, undefined]);
    await apply(0, original, '--dry-run', '--exit-code');
  });

  test('if etcd fails on a new peer URL after the coordinator is killed, the agent reverts the URL and the member list itself', async () => {
    const node = world.nodes[0]!;
    const [port] = await freePorts(1);
    const reached = join(node.dir, 'reached');
    sabotage(`LISTEN_PEER_URLS=.*:${port}`, `ETCD_MAX_WALS=sabotaged && touch ${reached}`);
    await world.round(async () => {
      const running = startApply(original.replace(`peerPort: ${node.ports.peer}`, `peerPort: ${port}`));
      await waitFor('the start at the new port', () => existsSync(reached), 120_000, 10);
      running.kill('SIGKILL');
      await world.withEventsOnFailure(
        waitFor('the rollback', () => trialOf(node).stage === 'rolledBack', 60_000),
      );
      await apply(3, readFileSync(world.cluster.topologyFile, 'utf8'));
    });
    expect((await world.list())!.find(({ name }) => name === node.name)!.peerURLs).toEqual([node.peerURL]);
    await world.waitForExplanation(node, 'rolledBack');
    await apply(0, original);
    await world.cluster.must(['status']);
  });

  test('applying the previous topology file repairs a cluster that lost its quorum because of a bad setting', async () => {
    await apply(0, withSettings('snapshotCount: 6666'));
    expect(world.nodes.map(trialOf)).toEqual([{}, {}, {}]);
    sabotage('SNAPSHOT_COUNT=6666');
    await world.round(async () => {
      for (const node of world.nodes.slice(0, 2)) await node.killEtcd();
      await apply(0, original);
    });
    expect(configured('ETCD_SNAPSHOT_COUNT')).toEqual([undefined, undefined, undefined]);
  });

  test('members that restart into a bad setting staged with --no-restart revert to their previous settings, even without quorum', {
    tags: 'extended',
  }, async () => {
    sabotage('SNAPSHOT_COUNT=7777');
    await apply(0, withSettings('snapshotCount: 7777'), '--no-restart');
    await world.round(async () => {
      for (const node of world.nodes.slice(0, 2)) await node.killEtcd();
    });
    expect(configured('ETCD_SNAPSHOT_COUNT')).toEqual([undefined, undefined, '7777']);
    await apply(0, original);
  });

  test('a snapshot restore succeeds while a bad setting is rolled back on one member and awaits a restart on the others', {
    tags: 'extended',
  }, async () => {
    const { cluster } = world;
    sabotage('SNAPSHOT_COUNT=7777');
    await apply(0, withSettings('snapshotCount: 7777'), '--no-restart');
    expect((await cluster.coordinator(['restart', '--pending', '--yes'])).code).toBe(3);
    const snapshot = join(cluster.dir, 'snapshot.db');
    await cluster.must(['snapshot', 'save', snapshot]);
    await cluster.must(['restore', snapshot, '--yes', '--confirm', cluster.name]);
    await apply(0, original);
  });

  test('a quota that raises NOSPACE on the first member is rolled back, and its alarm is disarmed', {
    tags: 'extended',
  }, async () => {
    sabotage('QUOTA_BACKEND_BYTES=1073741824', 'ETCD_QUOTA_BACKEND_BYTES=1000');
    const { stderr } = await apply(3, withSettings('quotaBackendBytes: 1073741824'));
    expect(stderr).toContain('NOSPACE');
    expect(configured('ETCD_QUOTA_BACKEND_BYTES')).toEqual([undefined, undefined, undefined]);
    await etcdctl(world.cluster, world.nodes[0]!, ['put', 'after', 'rollback']);
  });

  test('a new alarm stops a rollout before the next member', { tags: 'extended' }, async () => {
    const { cluster, nodes } = world;
    const [first, ...others] = nodes as [TestNode, ...TestNode[]];
    const pids = others.map((node) => node.etcdPid());
    const tls = '--cacert $ETCD_TRUSTED_CA_FILE --cert $ETCD_CERT_FILE --key $ETCD_KEY_FILE';
    const alarm = '{"action":"ACTIVATE","alarm":"NOSPACE","memberID":1}';
    writeFileSync(
      join(cluster.dir, 'sabotage'),
      `curl -s ${tls} -d '${alarm}' ${others[0]!.clientURL}/v3/maintenance/alarm\n`,
    );
    const { code, stderr } = await cluster.coordinator(['restart', '--yes', '--canary', first.name]);
    writeFileSync(join(cluster.dir, 'sabotage'), '');
    expect(stderr).toContain('raised the NOSPACE alarm');
    expect(code).toBe(3);
    expect(others.map((node) => node.etcdPid())).toEqual(pids);
    await etcdctl(cluster, first, ['alarm', 'disarm']);
  });

  test('a rolling restart stops if the canary member crashes during the --soak period', {
    tags: 'extended',
  }, async () => {
    const running = world.cluster.startCoordinator([
      'restart',
      '--yes',
      '--canary',
      'etcd0',
      '--soak',
      '60s',
    ]);
    await waitFor('the soak', () => running.stderr().includes('Watch the cluster'), 60_000);
    await world.round(async () => void (await world.nodes[0]!.killEtcd()));
    expect(await running.ended).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('etcd0: etcd has exited'),
    });
  });

  test('apply --remove removes no member if another option or setting is invalid, and otherwise shrinks three members to one', {
    tags: 'extended',
  }, async () => {
    const [first, second, third] = world.nodes as [TestNode, TestNode, TestNode];
    const remove = ['--remove', second.name, '--remove', third.name];
    await apply(2, without(original, second, third), ...remove, '--canary', 'etdc0');
    const { stderr } = await apply(
      6,
      without(withSettings('options: { ETCD_MAX_WALS: many }'), second, third),
      ...remove,
    );
    expect(stderr).toContain('nothing was changed');
    expect(await world.list()).toHaveLength(3);
    await world.makeLeader(third);
    await world.round(
      async () => void (await apply(0, without(original, second, third), ...remove, '--no-restart')),
      {
        of: [first],
      },
    );
    original = without(original, second, third);
    await world.cluster.must(['status']);
  });

  test('a new setting is rolled back on a one-member cluster if etcd starts with it but cannot serve writes', {
    tags: 'extended',
  }, async () => {
    sabotage('SNAPSHOT_COUNT=8888', 'ETCD_MAX_REQUEST_BYTES=32');
    const { stderr } = await apply(3, withSettings('snapshotCount: 8888'));
    expect(stderr).toContain('has not served a write');
    await etcdctl(world.cluster, world.nodes[0]!, ['put', 'after', 'rollback']);
  });
});

describe('five members', { tags: 'extended' }, () => {
  useCluster(5);

  test('two members that are down after losing their addresses move to new ones in one apply and keep their member IDs', async () => {
    const lost = world.nodes.slice(3);
    const ids = async () => (await world.list())!.map(({ id }) => id).sort();
    const before = await ids();
    sabotage(lost.map(({ peerURL }) => `LISTEN_PEER_URLS=${peerURL}`).join('|'));
    await world.round(async () => {
      for (const [at, node] of lost.entries()) {
        await node.killEtcd();
        node.address = `127.0.0.${21 + at}`;
        original = relocated(original, node, node.address);
      }
      await apply(0, original);
    });
    expect(await ids()).toEqual(before);
  });

  test('a dead host that is rebuilt with the same name and a new address joins', async () => {
    const { cluster } = world;
    const node = world.nodes[2]!;
    await world.round(async () => {
      await node.terminateAgent();
      await node.killEtcd();
      for (const path of [node.stateDir, node.runDir, node.dataDir, node.confDir])
        rmSync(path, { recursive: true });
      node.address = '127.0.0.23';
      node.configure({});
      await node.startAgent();
      const { stderr } = await apply(0, relocated(original, node, node.address));
      expect(stderr).toContain(`token ${node.name} --replace`);
      const { stdout } = await cluster.must(['token', node.name, '--replace']);
      await node.agentCommand(['enrol', '--token-file', '-'], { stdin: stdout });
      await cluster.must(['bootstrap', '--yes'], { timeoutMs: 150_000 });
    });
    await cluster.must(['status']);
  });
});
