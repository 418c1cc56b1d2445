import { expect, it, vi } from 'vitest';
import * as login from '../../../cluster/auth/etcd-login.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { s3Section } from '../../../testing/referenced-files.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { brokenConnection } from '../../../testing/running-node.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import * as destination from '../../rehearsal/check-destination.js';
import * as verification from '../../verify/verify-cluster.js';
import { BootstrapExecution } from './execute.js';
import { BootstrapLinks } from './links.js';

const nodes = ['n0', 'n1', 'n2'];
const sent = nodes.map((name) => `send to ${name}`);
const passwords = 'etcd: { clientCertificates: require }';

async function setUp(section: string, { isNew = true, isLost = false } = {}) {
  const cluster = await runningCluster();
  await cluster.state.write(threeNodeTopology + section, 'cluster.yaml');
  if (isNew) await cluster.editRecord({ completedAt: undefined });
  vi.spyOn(destination, 'claimBackupDestination').mockImplementation(
    async (_, name) => void cluster.history.push(`claim ${name}`),
  );
  vi.spyOn(verification, 'verifyCluster').mockResolvedValue({ endpoints: [], members: [] });
  vi.spyOn(login, 'ensureEtcdLogin').mockResolvedValue();
  for (const node of cluster.nodes) {
    node.handlers['s3.configure'] = ({ config }) => {
      if (node.spec === undefined) throw new Error('no spec');
      node.handlers['s3.status'] = () => ({ config }) as never;
      return cluster.history.push(`send to ${node.name}`) as never;
    };
    node.handlers['login.get'] = () => ({ login: null });
    node.handlers['login.set'] = () => cluster.history.push(`send to ${node.name}`) as never;
  }
  const stored = await openCluster(cluster.state.path);
  const record = await cluster.record();
  const links = new BootstrapLinks(stored);
  await links.connect(record, false);
  const situation = { lost: isLost ? record : undefined };
  const execution = new BootstrapExecution({
    context: cluster.context,
    cluster: stored,
    record,
    links,
    situation,
  } as never);
  return { cluster, run: (kind: 'configure' | 'verify') => execution.execute({ kind, nodes } as never) };
}

it.each([
  ['a new cluster claims its bucket prefix', {}, [...sent, 'claim c1']],
  ['a running cluster does not claim the prefix', { isNew: false }, sent],
  ['a lost cluster does not claim the prefix', { isLost: true }, sent],
])('after the agents receive the S3 credentials, %s', async (_, options, history) => {
  const { cluster, run } = await setUp(s3Section(), options);
  await run('configure');
  expect(cluster.history).toEqual(history);
});

it('a new cluster claims no prefix if an agent misses the S3 credentials', async () => {
  const { cluster, run } = await setUp(s3Section());
  cluster.node('n2').handlers['s3.configure'] = brokenConnection;
  await expect(run('configure')).rejects.toThrow('connection reset');
  expect(cluster.history).not.toContain('claim c1');
});

it('the verification sends the S3 credentials to an agent that missed them', async () => {
  const { cluster, run } = await setUp(s3Section(), { isNew: false });
  const { handlers } = cluster.node('n2');
  handlers['s3.configure'] = vi.fn(handlers['s3.configure']!).mockImplementationOnce(brokenConnection);
  await run('configure');
  await run('verify');
  expect(cluster.history).toEqual(sent);
});

it('no agent receives its spec until all have the etcd login', async () => {
  const { cluster, run } = await setUp(passwords);
  const { handlers } = cluster.node('n2');
  handlers['login.set'] = vi.fn(handlers['login.set']!).mockImplementationOnce(brokenConnection);
  await expect(run('configure')).rejects.toThrow('n2');
  expect(cluster.nodes.filter(({ spec }) => spec !== undefined)).toEqual([]);
  await run('configure');
  expect(cluster.history.slice(2)).toEqual(sent);
});

it('the bootstrap stays unfinished until the etcd user exists', async () => {
  const { cluster, run } = await setUp(passwords);
  vi.mocked(login.ensureEtcdLogin).mockRejectedValueOnce(new Error('cannot create'));
  await expect(run('verify')).rejects.toThrow('cannot create');
  expect((await cluster.record()).completedAt).toBeUndefined();
  await run('verify');
  expect((await cluster.record()).completedAt).toBeDefined();
});
