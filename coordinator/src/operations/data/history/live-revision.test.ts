import { expect, test, vi } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { createAuthorities } from '../../../store/ca/authority.js';
import { bootstrappedTestCluster } from '../../../testing/fake-agents.js';
import { FailoverKeyClient } from '../keys/failover-key-client.js';
import { resolveUncompactedRevision } from './live-revision.js';

test('without quorum, data restore stops after the first request has used up its retries', async ({
  onTestFinished,
}) => {
  const { cluster } = await bootstrappedTestCluster();
  await createAuthorities(cluster.state, 'test', cluster.topology.pkiSettings, new Date());
  const failure = new Failure({ exit: 'noQuorum', what: 'no quorum' });
  const call = vi.spyOn(FailoverKeyClient.prototype, 'call').mockRejectedValue(failure);
  onTestFinished(() => call.mockRestore());
  const until = { kind: 'revision', revision: 7, typed: '7' } as const;
  await expect(
    resolveUncompactedRevision(silentContext(cluster.state.path), cluster, until),
  ).rejects.toMatchObject({
    parts: { exit: 'noQuorum', what: 'cannot read revision 7: no quorum' },
  });
});
