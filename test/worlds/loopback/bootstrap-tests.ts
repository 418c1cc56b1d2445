/**
 * Bootstraps a cluster of one etcd version and verifies it with that version's etcdctl. Also checks the resulting files
 * on each node, and the output of `status` as members fail one by one.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { createRevocationList, readCertificate } from '@etcd-agent/pki';
import { beforeAll, expect, test } from 'vitest';
import {
  describeOutcome,
  type EtcdVersion,
  etcdBinaries,
  etcdctlTimeouts,
  killAndWait,
  type ProgramOutcome,
  programPaths,
  runProgram,
  type TestCluster,
  testCluster,
  waitFor,
} from '../../support/index.js';
import { needs } from '../../tools/needs.js';
import { withEtcdAdmin } from './etcd-access.js';

export function defineBootstrapTests(version: EtcdVersion): void {
  const hasEtcdctl = needs('etcdctl');
  let cluster: TestCluster;
  let bootstrapped: ProgramOutcome;

  beforeAll(async () => {
    cluster = await testCluster({ version, names: ['north', 'east', 'south'] });
    await cluster.prepare();
    bootstrapped = await cluster.bootstrap();
    return () => cluster.close();
  });

  test('bootstrap exits 0 and reports three healthy members', () => {
    expect(bootstrapped.code, describeOutcome(bootstrapped)).toBe(0);
    expect(bootstrapped.stdout.match(/is healthy: successfully committed proposal/g)).toHaveLength(3);
  });

  test.runIf(hasEtcdctl)('etcdctl member list shows the members and IDs in the cluster record', async () => {
    const outcome = await cluster.etcdctl(['member', 'list']);
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    const listed = outcome.stdout
      .trim()
      .split('\n')
      .map((line) => line.split(', ').slice(0, 5))
      // etcdctl omits the leading zeros of an ID. Everywhere else, IDs have 16 digits.
      .map(([id, ...rest]) => [id!.padStart(16, '0'), ...rest].join(' '))
      .sort();
    const expected = cluster.record()!.members.map(({ memberId, name, peerURLs }) => {
      return `${memberId} started ${name} ${peerURLs.join(',')} ${cluster.node(name).clientURL}`;
    });
    expect(listed).toEqual(expected.sort());
    expect(cluster.record()!.completedAt).toBeDefined();
  });

  test.runIf(hasEtcdctl)(
    'evaluating the output of env in a shell lets etcdctl write and read without warnings',
    async () => {
      const { etcdctl } = etcdBinaries(version);
      const coordinator = [process.execPath, programPaths.coordinator, '--state', cluster.stateDir].join(' ');
      const words = `eval "$(${coordinator} env)"; etcdctl put greeting hello; etcdctl get greeting --print-value-only`;
      // Simulate an ETCDCTL_API setting left over from an old etcd.
      const env = { PATH: `${dirname(etcdctl)}:${process.env.PATH}`, ETCDCTL_API: '2', ...etcdctlTimeouts };
      const outcome = await runProgram('/bin/sh', ['-ec', words], { env });
      expect(outcome, describeOutcome(outcome)).toMatchObject({ code: 0, stdout: 'OK\nhello\n', stderr: '' });
    },
  );

  test.runIf(hasEtcdctl)(
    'health prints the same lines as etcdctl endpoint health, apart from durations',
    async () => {
      const [ours, theirs] = await Promise.all([
        cluster.must(['health']),
        cluster.etcdctl(['endpoint', 'health']),
      ]);
      const lines = (text: string) =>
        text
          .split('\n')
          .filter((line) => line.includes('healthy'))
          .map((line) => line.replace(/took = [\d.]+(µs|ms|s)$/, 'took = TIME'))
          .sort();
      expect(lines(ours.stdout)).toHaveLength(3);
      // etcdctl prints them on stdout or on stderr, depending on its version.
      expect(lines(ours.stdout)).toEqual(lines(theirs.stdout + theirs.stderr));
    },
  );

  test('after bootstrap, every node has initial-cluster-state existing, one etcd process and no permission left to start without data', () => {
    for (const node of cluster.nodes) {
      expect(node.confValue('ETCD_INITIAL_CLUSTER_STATE')).toBe('existing');
      expect(node.confValue('ETCD_NAME')).toBe(node.name);
      expect(node.confValue('ETCD_DATA_DIR')).toBe(node.dataDir);
      expect(existsSync(join(node.runDir, 'may-start-empty'))).toBe(false);
      expect(node.etcdPids()).toEqual([node.etcdPid()]);
    }
  });

  test('no private key appears in the agent logs, the bootstrap output or the audit log', () => {
    const log = cluster.nodes.map((node) => node.agentLog()).join('');
    expect(log + bootstrapped.stdout + bootstrapped.stderr).not.toContain('PRIVATE KEY');
    const audit = readFileSync(join(cluster.stateDir, 'audit.jsonl'), 'utf8');
    expect(audit).not.toContain('PRIVATE KEY');
  });

  test('status -o json reports the cluster, quorum, members, agents and certificates', async () => {
    const { stdout } = await cluster.must(['status', '-o', 'json']);
    const status = JSON.parse(stdout) as Record<string, unknown>;
    const record = cluster.record()!;
    const string = expect.any(String);
    expect(status).toMatchObject({
      apiVersion: 'etcd-agent/v1',
      kind: 'Status',
      cluster: { name: 'test', id: record.clusterId },
      quorum: { voters: 3, healthy: 3, tolerates: 1 },
      members: cluster.nodes.map((node) => ({
        name: node.name,
        id: record.members.find(({ name }) => name === node.name)!.memberId,
        role: 'voter',
        health: 'healthy',
        version,
        peerURLs: [node.peerURL],
        clientURLs: [node.clientURL],
        dbSize: expect.any(Number),
        raftIndex: expect.stringMatching(/^\d+$/),
        raftTerm: expect.stringMatching(/^\d+$/),
      })),
      agents: cluster.nodes.map((node) => ({
        name: node.name,
        address: `127.0.0.1:${node.ports.agent}`,
        connected: true,
        state: string,
      })),
    });
    const { certificates, members, leader } = status as {
      leader: string;
      certificates: { node: string; name: string; notAfter: string }[];
      members: { id: string }[];
    };
    expect(members.map(({ id }) => id)).toContain(leader);
    for (const { name } of cluster.nodes) {
      const names = certificates.filter(({ node }) => node === name).map((each) => each.name);
      expect(names.sort()).toEqual([
        'agent',
        'agent CA',
        'etcd',
        'etcd CA',
        'etcd client',
        'peer',
        'peer CA',
      ]);
    }
    for (const { notAfter } of certificates) expect(Date.parse(notAfter)).toBeGreaterThan(Date.now());
  });

  test('etcd enforces an externally written CRL without a restart, and the agent then puts its own CRL back', async () => {
    const [node] = cluster.nodes;
    const inState = (...path: string[]) => readFileSync(join(cluster.stateDir, ...path), 'utf8');
    const authority = {
      certificate: inState('ca', 'etcd-root-ca.pem'),
      key: inState('ca', 'etcd-root-ca-key.pem'),
    };
    const serial = Buffer.from(readCertificate(inState('admin', 'etcd-client.pem')).serial, 'hex');
    const at = new Date();
    const list = await createRevocationList(authority, [{ serial, at }], at);
    const isAdmitted = () =>
      withEtcdAdmin(cluster, node!, (admin) => admin.status()).then(
        () => true,
        () => false,
      );
    // A running agent could replace the list before the client connects.
    node!.pauseAgent();
    try {
      writeFileSync(join(node!.confDir, 'etcd.crl'), list);
      expect(await isAdmitted()).toBe(false);
    } finally {
      node!.resumeAgent();
    }
    await waitFor('the agent to restore its revocation list', isAdmitted, 60_000, 500);
  });

  test('a second bootstrap exits 0 and changes no process, cluster record or etcd.conf', async () => {
    const before = { pids: cluster.etcdPids(), record: cluster.record(), conf: confs(cluster) };
    const rerun = await cluster.bootstrap();
    expect(rerun.code, describeOutcome(rerun)).toBe(0);
    expect({ pids: cluster.etcdPids(), record: cluster.record(), conf: confs(cluster) }).toEqual(before);
  });

  // This test must run last, because it destroys the cluster.
  test('status and health exit with 0 (healthy), 3 (degraded), 4 (no quorum) and 5 (unreachable) as agents and members are killed', async () => {
    const [first, second, third] = cluster.nodes;
    await expectExitCodes({ status: 0, health: 0 });
    await first!.terminateAgent();
    await expectExitCodes({ status: 3, health: 0 });
    await killAndWait(first!.etcdPid()!);
    await expectExitCodes({ status: 3, health: 3 });
    await second!.terminateAgent();
    await killAndWait(second!.etcdPid()!);
    await expectExitCodes({ status: 4, health: 4 });
    await third!.terminateAgent();
    await killAndWait(third!.etcdPid()!);
    await expectExitCodes({ status: 5, health: 5 });
  });

  /** Retries, because killing the leader leaves the cluster without one until the election finishes. */
  async function expectExitCodes(expected: { status: number; health: number }): Promise<void> {
    const outcomes = async () => {
      const [status, health] = await Promise.all([
        cluster.coordinator(['status']),
        cluster.coordinator(['health']),
      ]);
      return { status: status.code, health: health.code };
    };
    let last = await outcomes();
    for (let tries = 1; tries < 4 && !isDeepStrictEqual(last, expected); tries += 1) last = await outcomes();
    expect(last).toEqual(expected);
  }
}

function confs(cluster: TestCluster): (string | undefined)[] {
  return cluster.nodes.map((node) => node.read('etc', 'etcd.conf'));
}
