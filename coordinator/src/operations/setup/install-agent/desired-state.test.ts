import { expect, it } from 'vitest';
import { readJoinToken, saveTokenRecord } from '../../../cluster/link/join-tokens.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import type { AgentInstallContext, InstallTarget } from './context.js';
import { desiredHostStateFor, joinTokenFor } from './desired-state.js';

async function setUp() {
  const cluster = await openCluster((await runningCluster()).state.path);
  return {
    state: cluster.state,
    context: { cluster } as AgentInstallContext,
    target: { nodeAddress: cluster.nodeAddresses[1] } as InstallTarget,
  };
}

it('a join token lasts an hour, is audited, and is reused only if the plan says so', async () => {
  const { state, context, target } = await setUp();
  const first = await joinTokenFor(target, context, 'out');
  expect(await joinTokenFor(target, context, 'out')).toBe(first);
  expect(await joinTokenFor(target, context, 'new')).not.toBe(first);
  const { token, madeAt } = (await readJoinToken(state, 'n1'))!;
  expect(Date.parse(token.expiresAt) - Date.parse(madeAt)).toBe(3_600_000);
  expect(await state.auditText('all')).toContain(token.id);
});

it('a node counts as enrolled once it has used its token, and a nearly expired token is not offered', async () => {
  const { state, context, target } = await setUp();
  const desired = () => desiredHostStateFor(target, context);
  expect(await desired()).toMatchObject({ enrolled: true, tokenOut: undefined });
  await state.remove('nodes', 'n1.json');
  await joinTokenFor(target, context, 'new');
  expect(await desired()).toMatchObject({ enrolled: false, tokenOut: { bound: false } });
  const bound = {
    publicKeySha256: 'a'.repeat(64),
    certificate: (await state.text('link', 'coordinator.pem'))!,
  };
  const record = { ...(await readJoinToken(state, 'n1'))!, bound };
  await saveTokenRecord(state, record);
  expect(await desired()).toMatchObject({ enrolled: true, tokenOut: { bound: true } });
  await saveTokenRecord(state, {
    ...record,
    token: { ...record.token, expiresAt: new Date(Date.now() + 60_000).toISOString() },
  });
  expect(await desired()).toMatchObject({ tokenOut: undefined });
});
