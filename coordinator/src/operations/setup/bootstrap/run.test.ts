import { beforeEach, describe, expect, it, vi } from 'vitest';
import { createJoinToken } from '../../../cluster/link/join-tokens.js';
import * as evaluation from '../../../cluster/preflight/evaluate.js';
import * as preflight from '../../../cluster/preflight/run.js';
import { lostClusterRecordFile } from '../../../cluster/record/bootstrapped-record.js';
import * as ledger from '../../../cluster/revocation/node-ledger.js';
import { ownIncarnationId } from '../../../testing/bootstrap-scenarios.js';
import { type RunningCluster, runningCluster } from '../../../testing/running-cluster.js';
import { type AgentHandlers, brokenConnection } from '../../../testing/running-node.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import * as installation from '../../install-etcd/install-on-nodes.js';
import * as issuing from '../../security/certificates/issue-node-certificates.js';
import * as verification from '../../verify/verify-cluster.js';
import { bootstrap } from './run.js';

let cluster: RunningCluster;

const run = (reset = false, yes = true) => bootstrap(cluster.context, { reset, yes, timeoutMs: 1_000 });
const onAll = (verb: string) => ['n0', 'n1', 'n2'].map((name) => `${verb} ${name}`);
const failedTest = () => ({ kind: 'failed' as const, problems: ['etcd exits'] });
const started = () => cluster.history.filter((each) => each.startsWith('start'));

beforeEach(async () => {
  cluster = await runningCluster();
  vi.spyOn(preflight, 'runPreflight').mockResolvedValue([
    { facts: { etcd: { kind: 'found', version: '3.5.30' } } },
  ] as never);
  vi.spyOn(evaluation, 'evaluatePreflight').mockReturnValue([{ result: 'warn' }] as never);
  vi.spyOn(verification, 'verifyCluster').mockResolvedValue({ endpoints: [], members: [] });
  vi.spyOn(issuing, 'issueCertificatesForNodes').mockImplementation(async (_, links) =>
    links.map(({ nodeAddress }) => ({ nodeAddress, certificates: {} as never })),
  );
  for (const node of cluster.nodes) {
    const log = (verb: string) => {
      cluster.history.push(`${verb} ${node.name}`);
      return {} as never;
    };
    node.handlers = {
      'etcd.quarantine': ({ bootstrapId }) => log(bootstrapId === ownIncarnationId ? 'quarantine' : 'reject'),
      'pki.replace': () => {
        log('certify');
        return { problem: null };
      },
      'etcd.start': ({ bootstrapId }) =>
        log(bootstrapId === (node.spec?.cluster.bootstrapId ?? ownIncarnationId) ? 'start' : 'reject'),
    };
  }
});

describe('on new hosts', () => {
  beforeEach(() =>
    cluster.setAll({
      isUp: false,
      generation: 0,
      observation: { spec: { kind: 'none' }, dataDir: { kind: 'empty' } },
    }),
  );

  it('the members start after all are certified, and the bootstrap is recorded as complete', async () => {
    await cluster.state.remove('bootstrap.json');
    await run();
    expect(cluster.history).toEqual([...onAll('certify'), ...onAll('start')]);
    expect(cluster.nodes.map(({ spec }) => spec?.node)).toEqual(['n0', 'n1', 'n2']);
    expect(await cluster.record()).toMatchObject({
      generation: 1,
      etcdVersion: '3.5.30',
      completedAt: expect.any(String),
    });
  });

  it.each<[string, AgentHandlers]>([
    ['rejects the settings', { 'rehearsal.run': failedTest }],
    ['rejects the certificates', { 'pki.rehearse': failedTest }],
    ['misses the revocation lists', { 'pki.revoke': brokenConnection }],
    ['misses its spec', { 'spec.apply': brokenConnection }],
  ])('no member starts if one node %s', async (_, handlers) => {
    await cluster.state.remove('bootstrap.json');
    Object.assign(cluster.node('n2').handlers, handlers);
    await expect(run()).rejects.toMatchObject({ parts: { where: [expect.stringContaining('n2')] } });
    expect(started()).toEqual([]);
  });

  it('no member starts if the topology describes an adopted cluster', async () => {
    await cluster.state.remove('bootstrap.json');
    await cluster.state.write(
      threeNodeTopology.replace('pki: {', 'pki: { adopted: { trustPeerCa: true },'),
      'cluster.yaml',
    );
    await expect(run()).rejects.toThrow('was not adopted');
  });

  it('a host is enrolled only after confirmation, and refused if it turns out to have foreign data', async () => {
    await cluster.state.remove('bootstrap.json');
    await createJoinToken(
      cluster.state,
      'c1',
      'n2',
      (await cluster.state.text('link', 'coordinator.pem'))!,
      60_000,
    );
    cluster.node('n2').observation = {
      spec: { kind: 'none' },
      dataDir: { kind: 'foreign', why: 'not empty' },
    };
    await expect(run(false, false)).rejects.toThrow('requires confirmation');
    await expect(run()).rejects.toThrow('cannot proceed');
    expect(cluster.history).toEqual([]);
  });

  it.each([
    ['refuses', 'refused', 'cannot be installed'],
    ['fails', 'package', 'n2'],
  ])('no member starts if a host %s the installation of etcd', async (_, kind, message) => {
    await cluster.state.remove('bootstrap.json');
    await cluster.state.write(`${threeNodeTopology}etcd: { install: { from: package } }`, 'cluster.yaml');
    vi.spyOn(installation, 'decideEtcdInstalls').mockResolvedValue([{ node: 'n2', kind }] as never);
    await expect(run()).rejects.toThrow(message);
    expect(cluster.history).toEqual([]);
  });

  it('no member starts if a preflight check fails', async () => {
    await cluster.state.remove('bootstrap.json');
    vi.mocked(evaluation.evaluatePreflight).mockReturnValue([{ result: 'fail' }] as never);
    await expect(run()).rejects.toThrow('1 check failed');
    expect(cluster.history).toEqual([]);
  });

  it('a lost cluster is configured but not started empty, and remembers its previous identity', async () => {
    const revisions = { highest: '900', raises: [], repeated: false };
    await cluster.state.writeJson({ ...(await cluster.record()), revisions }, lostClusterRecordFile);
    await cluster.state.remove('bootstrap.json');
    await run();
    expect(started()).toEqual([]);
    expect(await cluster.record()).toMatchObject({
      revisions,
      previous: [{ bootstrapId: ownIncarnationId }],
    });
  });
});

describe('after an unfinished bootstrap', () => {
  beforeEach(async () => {
    await cluster.editRecord({ completedAt: undefined });
    cluster.setAll({ isUp: false });
  });

  it('a rerun keeps the data, and stays unfinished if the members are not healthy', async () => {
    vi.mocked(verification.verifyCluster).mockRejectedValue(new Error('unhealthy'));
    await expect(run()).rejects.toThrow('unhealthy');
    expect(cluster.history).toEqual([...onAll('certify'), ...onAll('start')]);
    expect((await cluster.record()).completedAt).toBeUndefined();
  });

  it.each(['active', 'activating'] as const)(
    'a member that has run before is not started without its data while the others are %s',
    async (kind) => {
      cluster.setAll({ isUp: true, observation: { service: { kind } } });
      const node = cluster.node('n2');
      node.set({
        isUp: false,
        observation: { dataDir: { kind: 'empty' }, conf: { kind: 'present', initialClusterState: 'new' } },
      });
      await expect(run()).rejects.toThrow('cannot proceed');
      node.entry = { ...node.entry, clientURLs: [] };
      await run();
      expect(started()).toEqual(['start n2']);
    },
  );

  it('an interrupted reset resumes without --reset, creates new IDs and keeps the previous record', async () => {
    const before = await cluster.record();
    const { handlers } = cluster.node('n2');
    cluster.node('n2').handlers = { 'etcd.quarantine': brokenConnection };
    await expect(run(true)).rejects.toThrow('n2');
    expect(cluster.history.splice(0)).toEqual(['quarantine n0', 'quarantine n1']);
    cluster.node('n2').set({ handlers, generation: 2 });
    await run();
    expect(cluster.history).toEqual(['quarantine', 'certify', 'start'].flatMap(onAll));
    const { clusterId, bootstrapId, generation, resetting } = await cluster.record();
    expect([generation, resetting]).toEqual([4, undefined]);
    expect(clusterId).not.toBe(before.clusterId);
    expect(await cluster.state.text(`bootstrap.before-${bootstrapId.slice(0, 8)}.json`)).toContain(
      before.clusterId,
    );
  });

  it.each<[string, () => unknown, string]>([
    [
      'two members serve',
      () => ['n0', 'n1'].map((name) => cluster.node(name).set({ isUp: true })),
      'cannot proceed',
    ],
    ['an agent is down', () => cluster.node('n2').set({ isAgentUp: false }), 'n2'],
    [
      'the settings fail their test',
      () => cluster.node('n2').set({ handlers: { 'rehearsal.run': failedTest } }),
      'failed a test',
    ],
    [
      'a restore is in progress',
      () =>
        cluster.editRecord({
          underWay: {
            id: ownIncarnationId,
            kind: 'restore',
            snapshot: { sha256: 'a'.repeat(64), bytes: 1, bumpRevision: 0 },
            nodes: ['n0'],
            command: 'coordinator restore --resume',
          },
        }),
      'has not finished',
    ],
  ])('a reset moves no data if %s', async (_, arrange, message) => {
    await arrange();
    await expect(run(true)).rejects.toThrow(message);
    expect(cluster.history).toEqual([]);
  });

  it('a reset requires confirmation', async () => {
    await expect(run(true, false)).rejects.toThrow('requires confirmation');
  });
});

describe('on a running cluster', () => {
  it('changed etcd settings are refused until the bootstrap is complete', async () => {
    await cluster.editRecord({ completedAt: undefined });
    await cluster.state.write(`${threeNodeTopology}etcd: { snapshotCount: 777 }`, 'cluster.yaml');
    await expect(run()).rejects.toThrow('cannot proceed');
  });

  it('a removed host may be offline', async () => {
    await cluster.editRecord({ unwanted: ['n2'] });
    cluster.node('n2').set({ isUp: false, isAgentUp: false, isListed: false });
    await run();
    expect([cluster.history, cluster.node('n0').spec?.unwanted]).toEqual([[], ['n2']]);
  });

  it('a leaving member is removed only after the cluster is verified', async () => {
    await cluster.editRecord({ leaving: ['n2'] });
    vi.mocked(verification.verifyCluster).mockRejectedValueOnce(new Error('unhealthy'));
    await expect(run()).rejects.toThrow('unhealthy');
    expect(cluster.history).toEqual([]);
    await run();
    expect(cluster.history).toEqual(['remove n2']);
  });

  it('once a reinstalled host has joined, its old certificates are revoked and it may replace no further member', async () => {
    vi.spyOn(ledger, 'revokePreviousHostCertificates').mockImplementation(async (_, links) => {
      for (const link of links)
        await link.call('pki.revoke', { etcd: [link.nodeAddress.name.replace('n', 'a')], peer: [] });
    });
    await cluster.editRecord({ replaces: [{ node: 'n2', memberId: 'f'.repeat(16) }] });
    await run();
    expect(cluster.node('n0').revoked?.etcd).toEqual(['a2']);
    expect([(await cluster.record()).replaces, cluster.node('n2').spec!.replaces]).toEqual([[], undefined]);
  });
});
