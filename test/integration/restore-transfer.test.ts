/** Copying a snapshot between hosts: who may read it, and what each failure leaves behind. The tests run in order. */

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { agentMethods, linkPaths, rpcClient, subprotocols } from '@etcd-agent/protocol';
import { beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { CoordinatorLink } from '../support/coordinator-link.js';
import { expectExit } from '../support/expectations.js';
import type { TlsIdentity } from '../support/impostor.js';
import { agentTlsIdentity, coordinatorTlsIdentity, dialRaw } from '../support/impostor.js';
import type { ProgramOutcome, RunningProgram } from '../support/programs.js';
import { mountSmallDisk } from '../support/small-disk.js';
import type { TestCluster } from '../support/test-cluster.js';
import { testCluster } from '../support/test-cluster.js';
import type { TestNode } from '../support/test-node.js';
import { needs } from '../tools/needs.js';
import { putKey, valuesWithPrefix, writeBallast } from '../worlds/history/archived-cluster.js';

const confirmed = ['--yes', '--confirm', 'test'];
const ballastBytes = 5_000_000;

let cluster: TestCluster;
let source: TestNode;
let target: TestNode;
let link: CoordinatorLink;
let content: Buffer;
let sha256: string;
let name: string;

const inStore = (node: TestNode, ...path: string[]) => join(node.stateDir, 'snapshots', ...path);
const start = (...args: string[]) =>
  cluster.startCoordinator(['restore', ...args], { env: link.env, timeoutMs: 240_000 });
const restore = (...more: string[]) => start(`etcd0:${name}`, ...more);
const value = async () => (await valuesWithPrefix(cluster, '/key')).join();

/** A dry run deletes the copy when it ends. */
async function expectDryRunToCopy(...notices: string[]): Promise<void> {
  let copy: Buffer | undefined;
  const outcome = await atPhase(restore('--dry-run'), 'Compare the snapshot', () => {
    copy = readFileSync(inStore(target, name));
  });
  expectExit(outcome, 0, ...notices);
  expect(copy?.equals(content)).toBe(true);
  expect([target, source].map((node) => existsSync(inStore(node, name)))).toEqual([false, true]);
}

/** The link runs in this process, so the command makes no progress while `act` is synchronous. */
function atPhase(running: RunningProgram, phase: string, act: () => void): Promise<ProgramOutcome> {
  let hasActed = false;
  running.onLine((line) => {
    if (hasActed || !line.startsWith(phase)) return;
    hasActed = true;
    act();
  });
  return running.ended;
}

async function connectToSource(identity: TlsIdentity) {
  const channel = await dialRaw(source.ports.agent, linkPaths.link, subprotocols.link, identity);
  onTestFinished(() => channel.close(1000, ''));
  return rpcClient(channel, agentMethods);
}

beforeAll(async () => {
  cluster = await testCluster({ version: '3.5.30' });
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  source = cluster.node('etcd0');
  target = cluster.node('etcd2');
  link = await CoordinatorLink.start(cluster);
  await writeBallast(cluster, ballastBytes);
  await putKey(cluster, '/key', 'saved');
  const file = join(cluster.dir, 'saved.db');
  await cluster.must(['snapshot', 'save', file]);
  await putKey(cluster, '/key', 'later');
  content = readFileSync(file);
  sha256 = createHash('sha256').update(content).digest('hex');
  name = `received-${sha256.slice(0, 12)}.snapshot.db`;
  // A copy that no command has created stays on the host, however often it is read.
  const incoming = inStore(source, '.etcd-agent-work', 'incoming');
  mkdirSync(incoming, { recursive: true, mode: 0o700 });
  writeFileSync(join(incoming, `${sha256}.part`), content);
  const channel = await dialRaw(
    source.ports.agent,
    linkPaths.link,
    subprotocols.link,
    coordinatorTlsIdentity(cluster),
  );
  await rpcClient(channel, agentMethods).call('snapshot.verify', { sha256, trial: false });
  channel.close(1000, '');
  source.workingFiles.excuse();
  return () => Promise.all([link.close(), cluster.close()]);
});

beforeEach(() => rmSync(inStore(target, name), { force: true }));

test('a peer reads a snapshot only while it has a grant for that snapshot', async () => {
  const coordinator = await connectToSource(coordinatorTlsIdentity(cluster));
  const granted = await connectToSource(agentTlsIdentity(target));
  const other = await connectToSource(agentTlsIdentity(cluster.node('etcd1')));
  const peer = {
    name: 'etcd2',
    certificateSha256: readCertificate(agentTlsIdentity(target).certificate).fingerprint256,
  };
  const expectDenied = (call: Promise<unknown>) =>
    expect(call).rejects.toMatchObject({ kind: 'unauthorised' });
  const read = { sha256, offset: 0 };
  await expectDryRunToCopy();
  // The dry run has revoked its grants.
  await expectDenied(granted.call('peer.snapshot', read));
  await expectDenied(granted.call('snapshot.grant', { sha256, peer, idleMs: 600_000 }));
  await coordinator.call('snapshot.grant', { sha256, peer, idleMs: 600_000 });
  expect((await granted.call('peer.snapshot', read)).bytes).toBe(content.length);
  await expectDenied(other.call('peer.snapshot', read));
  await expectDenied(granted.call('peer.snapshot', { ...read, sha256: 'a'.repeat(64) }));
  await coordinator.call('snapshot.grant', { sha256, peer, idleMs: 1 });
  await new Promise((resolve) => setTimeout(resolve, 10));
  await expectDenied(granted.call('peer.snapshot', read));
});

test('a partial copy is resumed, and one with a wrong hash is deleted before any member stops', async () => {
  const part = inStore(target, '.etcd-agent-work', 'incoming', `${sha256}.part`);
  writeFileSync(part, Buffer.alloc(1_500_000, 1));
  expectExit(
    await restore(...confirmed).ended,
    6,
    'etcd2',
    'the damaged copy was deleted',
    'nothing was changed',
  );
  expect(existsSync(part)).toBe(false);
  writeFileSync(part, content.subarray(0, 1_500_000));
  await expectDryRunToCopy();
});

test('the same bytes are tested once for all nodes and runs', () => {
  expect(
    cluster.nodes.flatMap((node) => node.agentLog().match(/test restore succeeded/g) ?? []),
  ).toHaveLength(1);
});

function shrinkWorkDisks(node: TestNode, skip: Parameters<typeof mountSmallDisk>[2]) {
  for (const path of [inStore(node), join(node.stateDir, '.etcd-agent-work')]) {
    mkdirSync(path, { recursive: true });
    onTestFinished(mountSmallDisk(path, '4m', skip).unmount);
  }
}

test.runIf(needs('root'))('a full disk is reported before any member stops', async ({ skip }) => {
  shrinkWorkDisks(target, skip);
  expectExit(await restore(...confirmed).ended, 1, 'etcd2', 'free up disk space', 'nothing was changed');
});

test('a source that dies is named, and nothing is changed', { tags: 'extended' }, async () => {
  const toSource = await CoordinatorLink.start({ dir: source.dir, nodes: [source] });
  const running = cluster.startCoordinator(['restore', `etcd0:${name}`, ...confirmed], {
    env: toSource.env,
  });
  const outcome = await atPhase(running, 'Send the snapshot', () => {
    void source.terminateAgent();
    toSource.close();
  });
  await source.startAgent();
  expectExit(outcome, 5, 'connection to etcd0', 'nothing was changed');
  expect(outcome.stderr).not.toContain('different snapshot');
  expect(await value()).toBe('later');
});

test('a host that cannot reach the source gets the snapshot through the coordinator', {
  tags: 'extended',
}, async () => {
  const firewall = await CoordinatorLink.start(
    { dir: target.dir, nodes: [] },
    { otherPorts: [source.ports.agent] },
  );
  firewall.close();
  await target.terminateAgent();
  await target.startAgent(firewall.env);
  const before = link.bytes;
  await expectDryRunToCopy('etcd2 cannot copy from etcd0');
  expect(link.bytes - before).toBeGreaterThan(2 * ballastBytes);
  await target.terminateAgent();
  await target.startAgent();
});

test('a copy that is damaged after the confirmation stops the restore while etcd still serves', async () => {
  const outcome = await atPhase(restore(...confirmed), 'Pause the agents', () =>
    truncateSync(inStore(target, name), 4_096),
  );
  expectExit(outcome, 6, 'the damaged copy was deleted', 'restore --resume');
  expect(outcome.stderr).not.toMatch(/cluster .*down/);
  expect(await value()).toBe('later');
});

test('if the link stays down after etcd has stopped, the first line says so, and the restore can be resumed', {
  tags: 'extended',
}, async () => {
  const outcome = await atPhase(start('--resume'), 'Restore the snapshot on', () => link.close());
  link = await CoordinatorLink.start(cluster);
  expectExit(
    outcome,
    5,
    'Resend the missing snapshot to etcd2',
    /^error: the cluster is down/m,
    'restore undo',
  );
  expectExit(await start('--resume').ended, 0);
  expect(await value()).toBe('saved');
});

test.runIf(needs('root'))(
  'an undo moves the previous data back if no host has disk space for a snapshot',
  { tags: 'extended' },
  async ({ skip }) => {
    for (const node of cluster.nodes) shrinkWorkDisks(node, skip);
    expectExit(
      await start('undo', ...confirmed).ended,
      0,
      'Put the previous data back',
      'the revision may have moved backward',
    );
    expect(await value()).toBe('later');
  },
);
