import { createCsr, generateKey, readCertificate } from '@etcd-agent/pki';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import * as login from '../../../cluster/auth/etcd-login.js';
import * as authority from '../../../store/ca/authority.js';
import { issueOperatorCertificate } from '../../../store/ca/issue.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import { patroniRegistration } from '../../../testing/patroni.js';
import {
  type RunningCluster,
  runningCluster,
  topologyOf,
  unaudited,
} from '../../../testing/running-cluster.js';
import { type AgentHandlers, brokenConnection, failedGuard } from '../../../testing/running-node.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import * as issuing from '../../security/certificates/issue-node-certificates.js';
import { applyChange } from './apply-change.js';
import type { ApplyRequest } from './plan/apply-facts.js';
import { removeLeavingMembers } from './remove-leaving.js';

let cluster: RunningCluster;
beforeEach(async () => {
  cluster = await runningCluster();
  vi.spyOn(login, 'ensureEtcdLogin').mockImplementation(async () => void cluster.history.push('add login'));
  vi.spyOn(login, 'removeEtcdLogin').mockImplementation(
    async () => void cluster.history.push('delete login'),
  );
  vi.spyOn(issuing, 'issueCertificatesForNodes').mockImplementation(async (_, links) =>
    links.map(({ nodeAddress }) => ({ nodeAddress, certificates: {} as never })),
  );
  for (const node of cluster.nodes)
    node.handlers['pki.replace'] = () => {
      cluster.history.push(`certify ${node.name}`);
      return { problem: null };
    };
});

const tuning = 'etcd: { snapshotCount: 777 }\n';
const tuned = threeNodeTopology + tuning;
const withoutN2 = threeNodeTopology.replace(/.*name: n2.*\n/, '');
const moved = threeNodeTopology.replace('10.0.0.11', '10.0.0.21');
const rollout = ['restart n1', 'restart n2', 'elect n1', 'restart n0'];
const stored = () => cluster.state.text('cluster.yaml');
const failedTest = () => ({ kind: 'failed' as const, problems: ['etcd exits'] });

function apply(text: string, given: Partial<ApplyRequest> = {}, yes = true) {
  const request = {
    file: 'c.yaml',
    remove: [],
    noRestart: false,
    canary: undefined,
    restartsPending: true,
    ...given,
  };
  return cluster.run(
    applyChange(cluster.context, request, async () => topologyOf(text), 'resume'),
    { yes },
  );
}

/** Gives the node an etcd certificate that the state directory has not recorded, and returns its serial number. */
async function installCertificate(name: string): Promise<string> {
  const key = await generateKey({ algo: 'ecdsa', size: 256 });
  const request = await createCsr({ key, subject: { CN: name, names: [] } });
  const ca = await readAuthority(cluster.state, 'etcd', new Date());
  const client = await issueOperatorCertificate(
    ca,
    topologyOf(tuned).topology.pkiSettings,
    { name, request },
    new Date(),
  );
  cluster.node(name).handlers['pki.installed'] = () => ({ certificates: { client } as never });
  return readCertificate(client).serial;
}

it('the topology is stored only after the last restart, and a rerun skips the finished members', async () => {
  cluster.node('n2').handlers['etcd.restart'] = () => ({ restarted: false, guards: [failedGuard('data')] });
  await expect(apply(tuned)).rejects.toThrow('refused to restart');
  expect(await stored()).toBe(threeNodeTopology);
  cluster.node('n2').handlers = {};
  await apply(tuned);
  expect(cluster.history).toEqual(['restart n1', 'restart n2', 'elect n2', 'restart n0']);
  expect(cluster.nodes.map(({ runningSpec }) => runningSpec?.etcd.snapshotCount)).toEqual([777, 777, 777]);
  expect([await stored(), (await cluster.record()).rollout]).toEqual([tuned, undefined]);
});

it('a canary that crashes stops the change', async () => {
  cluster.afterSleep = () => cluster.node('n2').set({ pid: 99 });
  await expect(apply(tuned, { canary: { node: 'n2', soakMs: 8_000 } })).rejects.toThrow('after the canary');
  expect(cluster.history).toEqual(['restart n2']);
});

it.each([
  ['a restart', tuned, [], true],
  ['the removal of a healthy member', withoutN2, ['n2'], true],
  ['the removal of a failed member', withoutN2, ['n2'], false],
])('%s requires confirmation', async (_, text, remove, isUp) => {
  cluster.node('n2').isUp = isUp;
  await expect(apply(text, { remove }, false)).rejects.toThrow('requires confirmation');
});

it.each<[string, string, AgentHandlers, string]>([
  ['a member is missing from the file', withoutN2, {}, 'still a member'],
  ['the quota is tiny', `${threeNodeTopology}etcd: { quotaBackendBytes: 8000000 }`, {}, 'minimum quota'],
  ['the settings fail on one host', tuned, { 'rehearsal.run': failedTest }, 'failed a test'],
  ['etcd rejects the new certificates', moved, { 'pki.rehearse': failedTest }, 'nothing was changed'],
  [
    'the new address cannot be bound',
    moved,
    { 'rehearsal.checkHost': () => ({ problems: ['in use'], awaitsProbe: false, databaseBytes: null }) },
    'could not listen',
  ],
  [
    'the new WAL directory has foreign files',
    threeNodeTopology.replace('10.0.0.11', '10.0.0.11, walDir: /wal/etcd'),
    { 'preflight.wal': () => ({ kind: 'foreign', why: 'not empty' }) },
    'walDir is not usable',
  ],
])('nothing changes if %s', async (_, text, handlers, message) => {
  cluster.node('n1').handlers = handlers;
  await expect(apply(text)).rejects.toThrow(message);
  expect([cluster.history, await stored()]).toEqual([[], threeNodeTopology]);
});

it('settings are tested even if the restarts are postponed', async () => {
  cluster.node('n1').handlers['rehearsal.run'] = failedTest;
  await expect(apply(tuned, { noRestart: true })).rejects.toThrow('failed a test');
});

it('before the bootstrap has finished, the topology is only stored', async () => {
  await cluster.editRecord({ completedAt: undefined });
  await apply(tuned);
  expect([cluster.history, await stored()]).toEqual([[], tuned]);
});

it('a member receives certificates for both addresses before it moves', async () => {
  await apply(moved);
  expect(cluster.history).toEqual(['certify n1', 'readdress n1', 'restart n1']);
  const [link] = vi.mocked(issuing.issueCertificatesForNodes).mock.calls[0]![1];
  expect(link!.nodeAddress).toMatchObject({
    address: '10.0.0.21',
    ips: expect.arrayContaining(['10.0.0.11']),
  });
});

it('a reinstalled host only gets its new peer URL', async () => {
  const node = cluster.node('n1');
  node.set({ isUp: false, isAgentUp: false });
  await cluster.editRecord({ replaces: [{ node: 'n1', memberId: node.entry.id }] });
  expect(await apply(moved)).toMatchObject({ result: { missed: [] } });
  expect(cluster.history).toEqual(['readdress n1']);
});

it('an agent that misses the change is reported', async () => {
  cluster.node('n1').isAgentUp = false;
  expect(await apply(`${threeNodeTopology}healing: { mode: watch }`)).toMatchObject({
    result: { missed: [{ nodeAddress: { name: 'n1' } }] },
  });
});

it.each([
  ['failed member is removed before', false, 0],
  ['healthy member is removed after', true, 3],
])('a %s the restarts', async (_, isUp, position) => {
  cluster.node('n2').isUp = isUp;
  await apply(withoutN2 + tuning, { remove: ['n2'] });
  expect(cluster.history.indexOf('remove n2')).toBe(position);
  expect(await cluster.record()).toMatchObject({
    unwanted: ['n2'],
    members: [{ name: 'n0' }, { name: 'n1' }],
  });
});

it.each([true, false])(
  'only the certificates of the removed node are revoked (still a member: %s)',
  async (isListed) => {
    await installCertificate('n1');
    const serial = await installCertificate('n2');
    cluster.node('n2').set({ isListed, isUp: isListed });
    if (!isListed) await cluster.editRecord({ unwanted: ['n2'] });
    await apply(withoutN2, { remove: ['n2'] });
    expect(cluster.nodes.map(({ revoked }) => revoked?.etcd)).toEqual([[serial], [serial], undefined]);
  },
);

it('a node cannot be renamed by replacing its serving member at the same address', async () => {
  await expect(apply(threeNodeTopology.replace('name: n2', 'name: n3'), { remove: ['n2'] })).rejects.toThrow(
    'n3 has the address of n2',
  );
});

it('a replaced member stays until the new node has joined, and then loses its access', async () => {
  const serial = await installCertificate('n2');
  await apply(threeNodeTopology.replace('n2, address: 10.0.0.12', 'n3, address: 10.0.0.13'), {
    remove: ['n2'],
  });
  expect(await cluster.record()).toMatchObject({ leaving: ['n2'], unwanted: [], replaces: [{ node: 'n3' }] });
  expect([cluster.history, cluster.node('n0').revoked]).toEqual([[], null]);
  await removeLeavingMembers(cluster.context, unaudited);
  expect([cluster.history, cluster.node('n0').revoked?.etcd]).toEqual([['remove n2'], [serial]]);
  expect(await stored()).not.toContain('n2');
  expect((await cluster.record()).leaving).toBeUndefined();
});

it.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'the removal of a replaced member resumes after write %i fails',
  async (failing) => {
    const serial = await installCertificate('n2');
    await cluster.editRecord({ leaving: ['n2'] });
    const write = cluster.state.write.bind(cluster.state);
    let writes = 0;
    cluster.state.write = (...args) =>
      ++writes === failing ? Promise.reject(new Error('disk full')) : write(...args);
    await removeLeavingMembers(cluster.context, unaudited).catch(() =>
      removeLeavingMembers(cluster.context, unaudited),
    );
    expect([cluster.history, cluster.node('n0').revoked?.etcd]).toEqual([['remove n2'], [serial]]);
  },
);

describe('the etcd login', () => {
  beforeEach(() => {
    vi.mocked(authority.readAdminCredentials).mockResolvedValue({
      ca: '',
      cert: '',
      key: '',
      login: { name: 'agent', password: () => '' },
    });
  });

  it('exists as long as any member ignores client certificates', async () => {
    await apply(`${threeNodeTopology}etcd: { clientCertificates: ignore }`);
    expect(cluster.history.splice(0)).toEqual(['add login', ...rollout]);
    cluster.leader = 'n0';
    await apply(threeNodeTopology);
    expect(cluster.history).toEqual([...rollout, 'delete login']);
  });

  it('is kept while a restart is pending', async () => {
    await apply(tuned, { noRestart: true });
    expect(cluster.history).toEqual([]);
  });

  it('is deleted by a later apply once no restart is pending', async () => {
    await apply(threeNodeTopology);
    expect(cluster.history).toEqual(['delete login']);
  });

  it('is kept if an agent misses the change', async () => {
    cluster.node('n2').handlers['spec.apply'] = brokenConnection;
    await apply(`${threeNodeTopology}healing: { mode: watch }`);
    expect(cluster.history).toEqual([]);
  });
});

it('a new node is recorded before it enters the stored topology', async () => {
  const write = cluster.state.write.bind(cluster.state);
  cluster.state.write = (text, name) =>
    name === 'cluster.yaml' ? Promise.reject(new Error('disk full')) : write(text, name);
  await expect(
    apply(threeNodeTopology.replace('pki:', '  - { name: n3, address: 10.0.0.13 }\npki:')),
  ).rejects.toThrow('disk full');
  expect(await cluster.record()).toMatchObject({ replaces: [{ node: 'n3' }] });
});

it('listing a leaving node again cancels its removal', async () => {
  await cluster.editRecord({ leaving: ['n2'] });
  await apply(threeNodeTopology);
  await removeLeavingMembers(cluster.context, unaudited);
  expect(cluster.history).toEqual([]);
});

describe('retirement', () => {
  const retired = () => cluster.nodes.filter(({ isRetired }) => isRetired).map(({ name }) => name);

  it('only the removed node retires', async () => {
    await apply(withoutN2, { remove: ['n2'] });
    expect(retired()).toEqual(['n2']);
  });

  it('a replaced node does not retire while it is still a member', async () => {
    await apply(threeNodeTopology.replace('name: n2', 'name: n3').replace('10.0.0.12', '10.0.0.13'), {
      remove: ['n2'],
    });
    expect(retired()).toEqual([]);
  });

  it('a node that misses its removal causes a warning, and retires before it is added again', async () => {
    const node = cluster.node('n2');
    const show = vi.spyOn(cluster.context.terminal, 'show');
    node.isAgentUp = false;
    await apply(withoutN2, { remove: ['n2'] });
    expect(show).toHaveBeenCalledWith(expect.stringContaining('n2 was not notified'));
    expect(retired()).toEqual([]);
    node.isAgentUp = true;
    await apply(threeNodeTopology);
    expect(retired()).toEqual(['n2']);
  });
});

it('a change that keeps an older Patroni from starting is refused, or with the override names its members', async () => {
  cluster.setAll({ version: '3.6.18', installedVersion: '3.6.18' });
  cluster.keys.set('/service/db/members/pg1', patroniRegistration('3.0.2'));
  cluster.etcd = {
    isOn: async () => true,
    users: async () => [],
    roles: async () => [],
    needsPasswords: () => false,
  };
  const conflict = expect.stringMatching(/\(pg1 3.0.2\).*cannot start again/);
  await expect(apply(tuned)).rejects.toThrow('can demote a PostgreSQL primary');
  cluster.keys.set('/service/db/config', '{"pause":true}');
  expect((await apply(tuned)).warnings).not.toContainEqual(conflict);
  const requiring = `${threeNodeTopology}etcd: { clientCertificates: require }\n`;
  await expect(apply(requiring)).rejects.toMatchObject({
    parts: { where: expect.arrayContaining([conflict]) },
  });
  expect((await apply(requiring, { disconnectClients: true })).warnings).toContainEqual(conflict);
});

it('the last endpoint from before the start of Patroni closes only after its restart', async () => {
  cluster.keys.set('/service/db/members/pg1', patroniRegistration('4.1.6'));
  cluster.etcd = {
    isOn: async () => false,
    users: async () => [],
    roles: async () => [],
    needsPasswords: () => false,
  };
  const movedTwo = moved.replace('10.0.0.12', '10.0.0.22');
  const movedAll = movedTwo.replace('10.0.0.10', '10.0.0.20');
  await expect(apply(movedAll)).rejects.toThrow('closes every endpoint');
  await apply(moved);
  await apply(movedTwo);
  await expect(apply(movedAll)).rejects.toThrow('closes every endpoint');
  cluster.lease = '2';
  await apply(movedAll);
  expect(await stored()).toBe(movedAll);
});
