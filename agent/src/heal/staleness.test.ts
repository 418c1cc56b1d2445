import { expect, it } from 'vitest';
import { isStale } from './staleness.js';
import { StepFixture } from './testing/step-fixture.js';

it('an assessment is stale after 4.5 s', async () => {
  const node = new StepFixture();
  const assessment = await node.assess({ kind: 'stopVoter' });
  node.nowMs = 4_500;
  expect(isStale(node.host, assessment, structuredClone(node.spec))).toBe(false);
  node.nowMs += 1;
  expect(isStale(node.host, assessment, node.spec)).toBe(true);
});

it('an assessment is stale after a change to the spec, the settings or the healing state', async () => {
  const node = new StepFixture();
  const { host, spec } = node;
  const assessment = await node.assess();
  for (const current of [
    undefined,
    { ...spec, generation: 2 },
    { ...spec, etcd: { ...spec.etcd, electionTimeout: 9 } },
  ])
    expect(isStale(host, assessment, current)).toBe(true);
  await host.heal.change((state) => state);
  expect(isStale(host, assessment, spec)).toBe(true);
});
