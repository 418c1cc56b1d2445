import { writeFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { webhookSecret } from '../../../cluster/secrets/configure-webhook.js';
import { s3Section, webhookSection, x64Binary } from '../../../testing/referenced-files.js';
import { runningCluster, topologyOf } from '../../../testing/running-cluster.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import * as etcdFile from '../../install-etcd/etcd-file.js';
import * as destination from '../../rehearsal/check-destination.js';
import { applyChange } from './apply-change.js';
import { planApply } from './plan/plan-apply.js';

const onAll = (what: string) => ['n0', 'n1', 'n2'].map((name) => `${what} ${name}`);

async function setUp() {
  const cluster = await runningCluster();
  const log = (entry: string) => cluster.history.push(entry) as never;
  vi.spyOn(destination, 'checkBackupDestination').mockResolvedValue([]);
  vi.spyOn(destination, 'claimBackupDestination').mockImplementation(async (_, name) => log(`claim ${name}`));
  vi.spyOn(etcdFile, 'storeEtcdFile').mockImplementation(async (_, { path }) => log(`store ${path}`));
  for (const node of cluster.nodes)
    node.handlers = {
      's3.configure': ({ config }) => log(`${config?.settings.bucket} ${node.name}`),
      'webhook.configure': ({ config }) => log(`${config?.url} ${node.name}`),
      'install.look': () => installedOn('x64'),
    };
  function apply(section: string, remove: string[] = []) {
    const base = threeNodeTopology
      .split('\n')
      .filter((line) => !remove.some((name) => line.includes(name)))
      .join('\n');
    const request = { file: 'c.yaml', remove, noRestart: false, canary: undefined, restartsPending: true };
    return cluster.run(
      applyChange(cluster.context, request, async () => topologyOf(base + section), 'resume'),
    );
  }
  async function expectRefusal(section: string, message: string) {
    await expect(apply(section)).rejects.toThrow(message);
    expect([cluster.history, await cluster.state.text('cluster.yaml')]).toEqual([[], threeNodeTopology]);
  }
  return { cluster, apply, expectRefusal };
}

function installedOn(architecture: string) {
  return { architecture, etcd: { kind: 'found', version: '3.5.30' } } as never;
}

it('rotated secrets reach every agent, and the bucket prefix is claimed', async () => {
  const { cluster, apply } = await setUp();
  const sections = s3Section() + webhookSection();
  const { topology } = topologyOf(threeNodeTopology + sections);
  await cluster.state.write(threeNodeTopology + sections, 'cluster.yaml');
  const outdated = (settings: unknown) => () => ({ config: { settings, sha256: 'previous' } }) as never;
  for (const { handlers } of cluster.nodes) {
    handlers['s3.status'] = outdated(topology.snapshots?.s3);
    handlers['webhook.status'] = outdated(webhookSecret.settingsOf(topology));
  }
  await apply(sections);
  expect(cluster.history).toEqual([...onAll('backups'), 'claim c1', ...onAll('https://webhook.invalid')]);
});

it('a bucket that fails its test is refused', async () => {
  const { expectRefusal } = await setUp();
  vi.mocked(destination.checkBackupDestination).mockRejectedValue(
    new Failure({ exit: 'refused', what: 'access denied' }),
  );
  await expectRefusal(s3Section(), 'access denied');
});

it('etcd settings are tested even if a secret changes too', async () => {
  const { cluster, expectRefusal } = await setUp();
  cluster.node('n2').handlers['rehearsal.run'] = () => ({ kind: 'failed', problems: ['etcd exits'] });
  await expectRefusal(`${webhookSection()}etcd: { snapshotCount: 777 }`, 'failed a test');
});

it('an etcd file with the wrong checksum is refused, unless the cluster already uses that source', async () => {
  const { cluster, apply, expectRefusal } = await setUp();
  const { file, section } = x64Binary();
  writeFileSync(file, 'altered');
  await expectRefusal(section, 'has SHA-256');
  await expectRefusal(`${section}healing: { mode: watch }`, 'has SHA-256');
  await cluster.state.write(threeNodeTopology + section, 'cluster.yaml');
  await apply(`${section}healing: { mode: watch }`);
  expect(cluster.history).toEqual([]);
});

it('an etcd file is stored only if every remaining host can run it', async () => {
  const { cluster, apply, expectRefusal } = await setUp();
  const { file, section } = x64Binary();
  cluster.node('n2').handlers['install.look'] = () => installedOn('arm64');
  await expectRefusal(section, 'cannot run on n2');
  await apply(section, ['n2']);
  expect(cluster.history).toEqual([`store ${file}`, 'remove n2']);
});

it('a compaction retention that etcd cannot use is refused', async () => {
  const { cluster } = await setUp();
  const stored = await openCluster(cluster.state.path);
  const etcd = { ...stored.topology.etcd, autoCompactionMode: 'revision', autoCompactionRetention: '1h' };
  const facts = { cluster: stored, target: { ...stored.topology, etcd } };
  expect(() => planApply({ file: 'c.yaml' } as never, facts as never)).toThrow('c.yaml is invalid');
});

it('an etcd version without log replay blocks only the change that enables the log archive', async () => {
  const { cluster, apply, expectRefusal } = await setUp();
  const section = 'snapshots: { every: 1h, continuous: true }\n';
  await cluster.editRecord({ etcdVersion: '3.2.32' });
  await expectRefusal(section, 'cannot be used with this etcd version');
  await apply('healing: { mode: watch }');
  await cluster.state.write(threeNodeTopology + section, 'cluster.yaml');
  await cluster.editRecord({ etcdVersion: '3.2.32' });
  expect((await apply(`${section}healing: { mode: watch }`)).kind).toBe('done');
});
