import { randomUUID } from 'node:crypto';
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { clientCertificateName } from '@etcd-agent/protocol';
import { expect, it, onTestFinished, vi } from 'vitest';
import { localDisk } from '../../../base/local-disk.js';
import { readAuthRecord } from '../../../cluster/auth/auth-drift.js';
import { unfinishedMigration } from '../../../store/state/migration-record.js';
import { certifiedCluster, unauditedSteps } from '../../../testing/certified-cluster.js';
import { fakeConnections } from '../../../testing/fake-agents.js';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import { failingCall } from '../../../testing/fake-node.js';
import { patroniRegistration } from '../../../testing/patroni.js';
import * as saveSnapshotModule from '../../backup/snapshots/save-snapshot.js';
import type { OpenSnapshot } from '../../recovery/from-snapshot/pipeline/open-snapshot.js';
import * as openSnapshotModule from '../../recovery/from-snapshot/pipeline/open-snapshot.js';
import * as restoreStages from '../../recovery/from-snapshot/pipeline/stages.js';
import { RestoreChange } from '../../recovery/from-snapshot/restore-change.js';
import * as clientModule from '../connect/client.js';
import { ForeignMember, serveForeignMembers } from '../testing/foreign-member.js';
import { MigrateChange, type MigrateRequest } from './migrate-change.js';
import { isMigrationResumable, resumeMigration } from './resume-migration.js';

type World = Awaited<ReturnType<typeof setUp>>;

/** The restore is replaced by a copy of the source's initial keys. */
async function setUp(options: Partial<MigrateRequest> = {}) {
  const world = await certifiedCluster();
  const { state, context, record, nodes } = world;
  const source = new ForeignMember('http://first.invalid');
  const peer = new ForeignMember('http://second.invalid');
  const target = new ForeignMember(nodes[1].address.clientURL);
  target.keys = new FakeKeyspace({ '/etcd-agent/lock': '' });
  serveForeignMembers([source, peer, target]);
  const auth = {
    enabled: false,
    users: [
      { name: 'app', roles: [] },
      { name: 'root', roles: ['root'] },
    ],
  };
  const snapshot = { backend: { revision: '2' } };
  vi.spyOn(clientModule, 'readV2Store').mockResolvedValue({ kind: 'disabled' });
  const download = vi
    .spyOn(saveSnapshotModule, 'downloadUnnamedSnapshot')
    .mockImplementation(() => localDisk.createUnnamedFile(state.file()));
  vi.spyOn(openSnapshotModule, 'openSnapshotFile').mockResolvedValue(snapshot as OpenSnapshot);
  const { prototype } = RestoreChange;
  vi.spyOn(prototype, 'observe').mockResolvedValue({
    cluster: world.cluster,
    connections: fakeConnections(world.links),
    auth: { after: auth },
    etcd: { version: parseEtcdVersion('3.5.16') },
    tested: { reviewed: { findings: { locks: { patroni: [] } } } },
  } as never);
  vi.spyOn(prototype, 'plan').mockReturnValue({ warnings: [], steps: [], bumpRevision: 0 } as never);
  vi.spyOn(prototype, 'outline').mockReturnValue({ steps: [] });
  const rehearsal = vi.spyOn(prototype, 'rehearse').mockResolvedValue([]);
  const hooks = { afterRestore: (): unknown => undefined };
  vi.spyOn(prototype, 'execute').mockImplementation(async () => {
    target.keys = new FakeKeyspace({ a: '1' });
    hooks.afterRestore();
    return {} as never;
  });
  const request = {
    source: { endpoints: [source.endpoint, peer.endpoint], tls: {} },
    replace: false,
    dryRun: false,
    settleMs: 1,
    timeoutMs: 1,
    ...options,
  };
  const change = new MigrateChange(context, request);
  // Node.js throws an uncaught exception when it garbage-collects the open download, possibly during another file.
  onTestFinished(() => change.close());
  return {
    ...world,
    source,
    peer,
    target,
    auth,
    snapshot,
    hooks,
    request,
    change,
    rehearsal,
    download,
    migrate: () => world.run(change, record.bootstrapId),
  };
}

it('replaces a non-empty target with --replace and the cluster name, and leaves no temporary files', async () => {
  const { migrate, outline, change, target, state, auth, nodes } = await setUp({ replace: true });
  target.keys.put({ old: '' });
  auth.enabled = true;
  for (const node of nodes)
    node.observation = { certificates: [{ name: 'etcd' }, { name: clientCertificateName }] as never };
  await state.write('', 'own.snapshot.db');
  const names = await state.names();
  await state.write('', 'migrate-old.snapshot.db');
  expect((await outline(change)).confirmation!.name).toBe('c1');
  await migrate();
  await change.close();
  expect(target.keys.values).toEqual({ a: '1' });
  expect(await state.names()).toEqual(names);
  expect(await readAuthRecord(state)).toEqual({ enabled: true });
});

it('a dry run tolerates writers, and leaves no file even if it is killed', async () => {
  const { outline, change, state, source } = await setUp({ dryRun: true });
  source.keys.put({ b: '' });
  const names = await state.names();
  await state.write('', 'migrate-old.snapshot.db');
  await outline(change);
  expect(await state.names()).toEqual(names);
  await change.close();
});

function runPatroni({ source, peer }: World, config: object): void {
  for (const { keys } of [source, peer]) {
    keys.put({ '/service/db/config': JSON.stringify(config) });
    keys.put({ '/service/db/members/pg0': patroniRegistration('4.1.6') }, '7');
  }
}

it('an idle Patroni on the source must be paused before it is stopped', async () => {
  const world = await setUp();
  runPatroni(world, {});
  await expect(world.migrate()).rejects.toMatchObject({
    parts: {
      exit: 'refused',
      next: expect.stringMatching(/PATRONICTL_CONFIG_FILE.*\npatronictl pause --wait db\n.*stop patroni/),
    },
  });
  runPatroni(world, { pause: true });
  await world.outline(world.change);
});

it('an idle Patroni is also found on a source that cannot list its leases', async () => {
  const world = await setUp();
  world.source.canListLeases = false;
  runPatroni(world, {});
  await expect(world.migrate()).rejects.toThrow('Patroni still uses the source');
});

it('a source with v2 keys is refused before its snapshot is downloaded', async () => {
  const { migrate, download } = await setUp();
  vi.spyOn(clientModule, 'readV2Store').mockResolvedValue({ kind: 'served', keys: 2 });
  await expect(migrate()).rejects.toThrow('2 keys in the v2 store');
  expect(download).not.toHaveBeenCalled();
});

it('a dry run prints the steps that move Patroni', async () => {
  const world = await setUp({ dryRun: true });
  runPatroni(world, {});
  const { change } = world;
  expect(change.plan(await change.observe({} as never)).warnings[0]).toMatch(
    /pause --wait db[\s\S]*stop patroni[\s\S]*--for patroni[\s\S]*start patroni[\s\S]*resume --wait db[\s\S]*PATRONICTL_CONFIG_FILE/,
  );
});

it('the result names a Patroni cluster whose leases have expired', async () => {
  const { migrate, source, peer, target, hooks, snapshot } = await setUp();
  for (const { keys } of [source, peer]) keys.put({ '/pg/db/initialize': '7312345678901234567' });
  snapshot.backend.revision = source.keys.revision;
  hooks.afterRestore = () => {
    target.keys = source.keys;
  };
  expect((await migrate()).comparison.patroniPrefixes).toEqual(['/pg/db/']);
});

it('two URLs of one server are accepted, but not two servers with the same IDs', async () => {
  const { outline, change, source, peer } = await setUp();
  source.isAlone = true;
  let peerStart = 1;
  vi.spyOn(clientModule, 'httpGetForeignEndpoint').mockImplementation(
    async (url) =>
      ({ body: `process_start_time_seconds ${url.startsWith(peer.endpoint) ? peerStart : 1}\n` }) as never,
  );
  await outline(change);
  peerStart = 2;
  await expect(outline(change)).rejects.toThrow('separate single-member clusters');
});

it('downloads no snapshot if a client writes while the source is being watched', async () => {
  const { migrate, source, download } = await setUp();
  vi.spyOn(systemClock, 'sleep').mockImplementation(async () => source.keys.put({ b: '' }));
  await expect(migrate()).rejects.toThrow('still writing');
  expect(download).not.toHaveBeenCalled();
});

it.each<[string, string, (world: World) => unknown]>([
  ['it has keys', 'cannot start', ({ target }) => target.keys.put({ '/a': '' })],
  [
    'it gets keys during the confirmation',
    'cannot start',
    async ({ outline, change, target }) => {
      await outline(change);
      target.keys.put({ z: '' });
    },
  ],
  [
    'the source changes during the confirmation',
    'still writing',
    async ({ outline, change, source, peer }) => {
      await outline(change);
      for (const { keys } of [source, peer]) keys.put({ b: '' });
    },
  ],
  [
    'it is a source endpoint',
    'is the target',
    ({ request, target }) => Object.assign(request.source, { endpoints: [target.endpoint] }),
  ],
  [
    'the source has its cluster ID',
    'is the target',
    ({ peer, record }) => {
      peer.status.clusterId = record.clusterId;
    },
  ],
  [
    'the source has its previous cluster ID',
    'is the target',
    ({ peer, record, state }) => {
      peer.status.clusterId = 'a'.repeat(16);
      return state.writeJson(
        { ...record, previous: [{ bootstrapId: randomUUID(), clusterId: peer.status.clusterId }] },
        'bootstrap.json',
      );
    },
  ],
  [
    'the endpoints belong to two clusters',
    'different clusters',
    ({ peer }) => {
      peer.status.clusterId = 'other';
    },
  ],
  [
    'the source members disagree',
    'cannot start',
    ({ peer }) => {
      peer.keys = new FakeKeyspace();
    },
  ],
  [
    'a source member is unreachable',
    'cannot read the source',
    ({ peer }) => {
      peer.error = 'unreachable';
    },
  ],
  ['the source has an alarm', 'cannot start', ({ source }) => source.alarms.push({ type: 'CORRUPT' })],
  [
    'the snapshot is damaged',
    "source's database",
    ({ snapshot }) => Object.assign(snapshot, { defect: { kind: 'damaged', why: 'bad page' } }),
  ],
  ['the rehearsal fails', 'injected', ({ rehearsal }) => rehearsal.mockImplementation(failingCall)],
  [
    'authentication would lock out the agents',
    'no client certificate',
    ({ auth }) => {
      auth.enabled = true;
    },
  ],
  [
    'only another user has the root role',
    'no user root',
    ({ auth }) => Object.assign(auth, { enabled: true, users: [{ name: 'admin', roles: ['root'] }] }),
  ],
  [
    "an agent's certificate cannot be checked",
    'injected',
    ({ auth, nodes }) => {
      auth.enabled = true;
      nodes[0].handlers['node.observe'] = failingCall;
    },
  ],
])('the target is not replaced if %s', async (_, message, arrange) => {
  const world = await setUp();
  await arrange(world);
  await expect(world.migrate()).rejects.toThrow(message);
  expect(world.target.keys.values).not.toHaveProperty('a');
});

it.each<[string, (world: World) => unknown]>([
  [
    'the target differs',
    ({ target }) => {
      target.keys = new FakeKeyspace({ a: '2' });
    },
  ],
  ['a client wrote to the source', ({ source }) => source.keys.put({ b: '' })],
  [
    'cannot compare',
    ({ target }) => {
      target.error = 'compacted';
    },
  ],
])('a migration that fails its verification cannot be resumed: %s', async (message, arrange) => {
  const world = await setUp();
  world.hooks.afterRestore = () => arrange(world);
  await expect(world.migrate()).rejects.toThrow(message);
  expect(await isMigrationResumable(world.context, world.request)).toBe(false);
});

it('an interrupted comparison resumes only with the same source and the same target', async () => {
  const { migrate, hooks, source, peer, target, context, request, run, state, record } = await setUp();
  hooks.afterRestore = () => {
    target.error = 'unreachable';
  };
  await expect(migrate()).rejects.toThrow('cannot compare');
  target.error = undefined;
  expect(await unfinishedMigration(state, { ...record, bootstrapId: randomUUID() })).toBeUndefined();

  for (const { status } of [source, peer]) status.clusterId = 'other';
  expect(await isMigrationResumable(context, request)).toBe(false);
  await expect(run(resumeMigration(context, request))).rejects.toThrow('replaced the migration');

  for (const { status } of [source, peer]) status.clusterId = 'source';
  expect(await isMigrationResumable(context, request)).toBe(true);
  expect((await run(resumeMigration(context, request))).comparison).toMatchObject({
    keys: 1,
    differences: 0,
  });
  expect(await readAuthRecord(state)).toBeUndefined();
});

it('a resumed migration completes its restore before it compares the keys', async () => {
  const { context, request, cluster, record, auth, target } = await setUp();
  vi.spyOn(restoreStages, 'runClusterOperation').mockImplementation(async () => {
    target.keys = new FakeKeyspace({ a: '1' });
    return {} as never;
  });
  const migration = {
    operation: record.bootstrapId,
    sourceClusterId: 'source',
    revision: '2',
    bumpRevision: 0,
    auth,
  };
  const observed = { cluster, record: { ...record, underWay: {} } } as never;
  expect(
    (await resumeMigration(context, request).execute(migration, observed, unauditedSteps)).comparison
      .differences,
  ).toBe(0);
});
