/** Tests the errors shown when an agent rejects the coordinator or does not support a request. */
import { DialError } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { toNodeFailure } from './dial-error.js';

const [nodeAddress] = nodeAddresses(1);

it('an agent that rejects an unknown parameter gets upgrade advice', () => {
  const { parts } = toNodeFailure(
    nodeAddress!,
    new Fault('invalidParams', 'parameters of etcd.restart: Unrecognized key'),
  );
  expect(parts).toMatchObject({
    cause: expect.stringContaining('may be older'),
    next: expect.stringContaining('coordinator apply -f FILE'),
  });
});

it.each([
  [403, /^coordinator token n0/],
  [401, /^use the state directory that manages this cluster/],
])(
  'if an agent rejects a connection with HTTP status %i, the advice depends on that status and not on the message',
  (status, next) => {
    const { parts } = toNodeFailure(nodeAddress!, new DialError('refused', 'in words of tomorrow', status));
    expect(parts).toMatchObject({ exit: 'identity', next: expect.stringMatching(next) });
  },
);
