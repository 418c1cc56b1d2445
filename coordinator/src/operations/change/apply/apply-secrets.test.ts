import { expect, test, vi } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import * as secrets from '../../../cluster/secrets/agent-secrets.js';
import { runningCluster, topologyOf } from '../../../testing/running-cluster.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import {
  observeSecret,
  rehearseSecret,
  type SecretHandler,
  type SecretOwner,
  sendTestedSecret,
  uploadSecretHandler,
  webhookSecretHandler,
} from './apply-secrets.js';
import type { ApplyPlan, LiveApplyPlan } from './plan/apply-facts.js';

const unreadable = new Failure({ exit: 'usage', what: 'cannot read the file' });

function rehearse<C extends { settings: unknown }>(
  applied: SecretHandler<C>,
  change: Partial<LiveApplyPlan>,
) {
  const plan = { kind: 'live', changes: [], restarts: [], ...change } as ApplyPlan & LiveApplyPlan;
  const config = () => {
    throw unreadable;
  };
  return rehearseSecret(applied, silentContext('/unused'), {} as SecretOwner, plan, {
    observed: { outdated: [], config },
    links: [],
  });
}

test('apply fails if the webhook or S3 secret file is unreadable and there is nothing else to change', async () => {
  await expect(rehearse(webhookSecretHandler, { uploaders: [] })).rejects.toBe(unreadable);
  await expect(rehearse(uploadSecretHandler, { notifiers: [] })).rejects.toBe(unreadable);
});

test('apply only warns about an unreadable webhook secret file if it is updating the S3 secret, and vice versa', async () => {
  const warned = { warnings: [expect.any(String)] };
  expect(await rehearse(webhookSecretHandler, { uploaders: ['n0'] })).toEqual(warned);
  expect(await rehearse(uploadSecretHandler, { notifiers: ['n0'] })).toEqual(warned);
});

test('a secret is sent only to the agents that accepted the new spec, and a failed delivery is reported', async () => {
  const cluster = await runningCluster();
  const send = async ({ nodeAddress: { name } }: NodeLink) =>
    name === 'n1' ? Promise.reject(unreadable) : cluster.history.push(name);
  const published = await sendTestedSecret(
    { secret: { send }, check: () => '' } as never,
    cluster.context,
    {} as SecretOwner,
    { config: { settings: {} }, links: cluster.connect().links },
    { record: await cluster.record(), updated: ['n0', 'n1'], missed: [] },
  );
  expect(cluster.history).toEqual(['n0']);
  expect(published).toMatchObject({ updated: ['n0'], missed: [{ nodeAddress: { name: 'n1' } }] });
});

test('a new secret is not planned for a node that is unconfigured or being removed', async () => {
  const cluster = await runningCluster();
  cluster.node('n1').generation = 0;
  vi.spyOn(secrets, 'agentsWithOutdatedSecret').mockImplementation(async (_secret, _config, links) => [
    ...links,
  ]);
  const target = topologyOf(threeNodeTopology.replace(/.*name: n2.*\n/, '')).topology;
  const secret = { settingsOf: () => ({}), read: () => ({}) } as never;
  expect(
    await observeSecret(secret, cluster.state, { target, file: '' }, cluster.connect().links),
  ).toMatchObject({ outdated: ['n0'] });
});

test.each([
  ['passes', 'etcd.snapshotCount', 'sent'],
  ['fails', 'etcd.snapshotCount', 'withheld'],
  ['fails', 'snapshots.s3.bucket', 'refused'],
])('a secret that %s its test during a change of %s is %s', async (result, path, expected) => {
  const handler = {
    ...uploadSecretHandler,
    test: async () => (result === 'fails' ? Promise.reject(unreadable) : []),
  };
  const plan = { changes: [{ path }, { path: 'healing.mode' }], restarts: [] } as never;
  const observed = { outdated: ['n0'], config: () => ({}) as never };
  const rehearsal = rehearseSecret(handler, silentContext('/unused'), {} as SecretOwner, plan, {
    observed,
    links: [],
  });
  expect(
    await rehearsal.then(
      ({ tested }) => (tested ? 'sent' : 'withheld'),
      () => 'refused',
    ),
  ).toBe(expected);
});
