import { afterEach, expect, test, vi } from 'vitest';
import * as checks from '../../../operations/setup/check/check-cluster.js';
import { checkHandler } from './check.js';

afterEach(() => vi.restoreAllMocks());

test.each([
  [['ok', 'warn'], '1 ok, 1 warning, 0 failed'],
  [['warn', 'warn', 'fail'], '0 ok, 2 warnings, 1 failed'],
])('the summary counts the results %j', async (results, summary) => {
  vi.spyOn(checks, 'checkCluster').mockResolvedValue({
    findings: results.map((result) => ({ node: 'a', check: 'clock', result, message: 'a finding' })),
    exit: 'ok',
    isRunning: true,
    diagnosis: { problems: [], facts: {} },
  } as never);
  const { notes } = await checkHandler({} as never, { verbose: false } as never);
  expect(notes?.[0]).toBe(summary);
});
