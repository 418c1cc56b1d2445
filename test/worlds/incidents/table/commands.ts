/** Interrupted commands, and what operators do by hand with etcd, etcdctl and etcdutl. */
import { cpSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { expect } from 'vitest';
import { freePorts, type TestCluster, type TestNode, waitFor } from '../../../support/index.js';
import { changeMembers } from '../../loopback/etcd-access.js';
import { powerOff, wipeDataDir } from '../../loopback/faults.js';
import { restoreByHand } from '../../loopback/restore-by-hand.js';
import { conditionInjectors } from '../../pairs/real-faults.js';
import type { FaultConditionName } from '../../pairs/tables.js';
import type { Repair } from '../follower.js';
import { allNodes, degraded, down, type Incident } from '../incident.js';
import { defaultCluster, type LoopbackSite, watchedCluster } from '../sites.js';

const snapshotFile = 'snapshot.db';

export const commandIncidents: readonly Incident<LoopbackSite>[] = [
  {
    name: 'restore-interrupted',
    expected: down('restoreUnfinished', ...allNodes),
    open: defaultCluster,
    async stage({ cluster }) {
      const file = await saveSnapshot(cluster);
      const restore = cluster.startCoordinator(['restore', file, '--yes', '--confirm', cluster.name]);
      const hasStopped = () => cluster.nodes.filter((node) => node.etcdPid() === undefined).length > 1;
      await waitFor('the restore to stop etcd', hasStopped, 120_000, 5);
      restore.kill('SIGINT');
      expect.soft((await restore.ended).stderr).toMatch(/\bdown\b.*restore --resume.*restore undo/s);
      return [];
    },
  },
  {
    name: 'apply-killed',
    expected: degraded('changeUnfinished'),
    open: defaultCluster,
    stage: (site) => inject('interrupted-apply', site),
  },
  {
    name: 'ca-rotation-killed',
    expected: degraded('changeUnfinished'),
    open: defaultCluster,
    stage: (site) => inject('interrupted-rotation', site),
  },
  {
    name: 'etcdutl-restore-with-new-token',
    expected: down('restoredByHand', ...allNodes),
    file: snapshotFile,
    open: defaultCluster,
    stage: (site) => restoreWithEtcdutl(site, 'etcd-cluster-1'),
  },
  {
    name: 'etcdutl-restore-with-same-token',
    expected: down('restoredByHand', ...allNodes),
    file: snapshotFile,
    open: defaultCluster,
    stage: (site) => restoreWithEtcdutl(site, site.etcd0.confValue('ETCD_INITIAL_CLUSTER_TOKEN')!),
  },
  {
    name: 'force-new-cluster',
    alternative: /to keep those writes/,
    expected: degraded('writesLost', 'etcd0', 'etcd1'),
    open: defaultCluster,
    stage: forceLaggingMember,
  },
  {
    name: 'force-new-cluster-accepted',
    expected: degraded('writesLost', 'etcd0', 'etcd1'),
    alternative: /to continue without/,
    announcedLoss: /without those writes/,
    open: defaultCluster,
    stage: forceLaggingMember,
  },
  {
    name: 'stray-member-added',
    expected: degraded('unknownMember'),
    open: defaultCluster,
    async stage(site) {
      await addAtUnusedPort(site, 'etcd3');
      return [];
    },
  },
  {
    name: 'member-updated-with-wrong-port',
    expected: degraded('peerUrlWrong', 'etcd2'),
    open: defaultCluster,
    async stage({ cluster, etcd0, etcd2 }) {
      const { memberId } = cluster.record()!.members.find(({ name }) => name === 'etcd2')!;
      await changeMembers(cluster, etcd0, 'update', memberId, `--peer-urls=${etcd2.clientURL}`);
      return [];
    },
  },
  {
    name: 'member-added-with-wrong-port',
    expected: degraded('unknownMember'),
    open: defaultCluster,
    async stage(site) {
      const { etcd2 } = site;
      await site.cluster.must(['member', 'move-leader', 'etcd0']);
      await etcd2.terminateAgent();
      await removeEtcd2(site);
      await powerOff(etcd2);
      await wipeDataDir(etcd2, 'running');
      await addAtUnusedPort(site, 'etcd2');
      await etcd2.startAgent();
      return [];
    },
  },
  {
    name: 'member-removed-in-watch-mode',
    expected: degraded('memberRemoved', 'etcd2'),
    open: watchedCluster,
    async stage(site) {
      await removeEtcd2(site);
      return [];
    },
  },
];

async function inject(name: FaultConditionName, { cluster, defer, etcd0 }: LoopbackSite): Promise<Repair[]> {
  const fault = conditionInjectors[name]({ cluster, defer, on: [etcd0] });
  await fault.prepare?.();
  await fault.inject();
  return [];
}

async function saveSnapshot(cluster: TestCluster): Promise<string> {
  const file = join(cluster.dir, snapshotFile);
  await cluster.must(['snapshot', 'save', file]);
  return file;
}

async function restoreWithEtcdutl({ cluster }: LoopbackSite, token: string): Promise<Repair[]> {
  await restoreByHand(cluster, await saveSnapshot(cluster), token);
  return [];
}

async function forceLaggingMember(
  { cluster, etcd2 }: LoopbackSite,
  writeKeys: () => Promise<void>,
): Promise<Repair[]> {
  await cluster.must(['member', 'move-leader', 'etcd0']);
  await powerOff(etcd2);
  await writeKeys();
  await bootWithForceNewCluster(cluster, etcd2);
  const perform: Repair['perform'] = ({ text, command }, paste) => {
    for (const [, from, to] of text.matchAll(/(\S+) from etcd\d to ([^\s,]+)/g))
      cpSync(from!, join(cluster.dir, to!), { recursive: true });
    // A salvage needs etcd on the coordinator's host.
    return paste(`PATH=${dirname(etcd2.etcd)}:$PATH; ${command}`);
  };
  return [{ hosts: [], task: /copy .* from etcd0 .* from etcd1/, perform, isPreparation: true }];
}

/** Adds the option to the service until etcd serves. If etcd exited in between, the others could form a quorum again. */
async function bootWithForceNewCluster(cluster: TestCluster, node: TestNode): Promise<void> {
  const wrapper = join(node.dir, 'etcd');
  const marker = join(node.dir, 'force');
  const script = [
    '#!/bin/sh',
    `[ -e ${marker} ] && export ETCD_FORCE_NEW_CLUSTER=true`,
    `exec ${node.etcd} "$@"`,
  ];
  writeFileSync(wrapper, `${script.join('\n')}\n`, { mode: 0o755 });
  writeFileSync(marker, '');
  const { etcdctl, etcdutl = etcdctl } = cluster.binaries;
  symlinkSync(etcdutl, join(node.dir, basename(etcdutl)));
  node.configure({ etcdBinary: wrapper });
  await node.startAgent();
  const serves = async () => (await cluster.etcdctl(['get', 'key'], [node])).code === 0;
  await waitFor('the forced member to serve', serves, 120_000);
  rmSync(marker);
}

async function removeEtcd2({ cluster, etcd0 }: LoopbackSite): Promise<void> {
  const { memberId } = cluster.record()!.members.find(({ name }) => name === 'etcd2')!;
  await changeMembers(cluster, etcd0, 'remove', memberId);
}

async function addAtUnusedPort({ cluster, etcd0 }: LoopbackSite, name: string): Promise<void> {
  const [port] = await freePorts(1);
  await changeMembers(cluster, etcd0, 'add', name, `--peer-urls=https://127.0.0.1:${port}`);
}
