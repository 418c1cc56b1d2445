import { randomUUID } from 'node:crypto';
import type { LinkChannel } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { SlowAgentFailure, toNodeFailure } from './dial-error.js';
import { agentClient } from './dial-node.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Starts a call that the agent never answers, and returns a spy that receives the Failure. */
function callWithoutResponse(pongs: () => number, method: 'operation.look' | 'operation.start') {
  const channel = { pongs, send() {}, onFrame() {}, onClose() {} } as unknown as LinkChannel;
  const failed = vi.fn();
  agentClient(channel)
    .call(method, { operation: randomUUID() })
    .catch((error: unknown) => failed(toNodeFailure(nodeAddresses(1)[0]!, error)));
  return failed;
}

test('a long-running request times out after two minutes, and an agent that still answers pings is reported as slow', async () => {
  const failed = callWithoutResponse(Date.now, 'operation.look');
  await vi.advanceTimersByTimeAsync(119_000);
  expect(failed).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1_000);
  const [failure] = failed.mock.lastCall!;
  expect(failure).toBeInstanceOf(SlowAgentFailure);
  expect(failure.parts).toMatchObject({
    exit: 'unreachable',
    what: expect.stringContaining('n0 is running but slow: operation.look timed out'),
    cause: expect.stringContaining('the host is up'),
  });
});

test('an agent that answers no pings is not reported as slow', async () => {
  const failed = callWithoutResponse(() => 0, 'operation.start');
  await vi.advanceTimersByTimeAsync(20_000);
  const [failure] = failed.mock.lastCall!;
  expect(failure).not.toBeInstanceOf(SlowAgentFailure);
  expect(failure.parts.cause).toContain('went down');
});
