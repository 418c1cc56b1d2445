import { expect, test } from 'vitest';
import { diagnosisOf } from '../../cluster/status/testing/staged.js';
import { buildLiveCluster } from './live-cluster.js';

test('the live views show that an agent needs an upgrade, even if the other agents cannot reach it', () => {
  const diagnosis = diagnosisOf({
    n0: { misses: ['n2'] },
    n1: { misses: ['n2'] },
    n2: { failure: 'tooOld' },
  });
  const inputs = { observedAt: '', runningCommand: null, timeline: [], quotas: new Map() };
  expect(buildLiveCluster(diagnosis, inputs).nodes[2]).toMatchObject({
    member: { health: 'healthy' },
    agent: { isTooOld: true },
    activity: { text: 'etcd-agent 0.5.0 needs an upgrade' },
  });
});
