import { expect, it } from 'vitest';
import type { ExitCodeName } from '../../base/failure.js';
import { type AgentResponses, exitCodeForResponses } from './query-agents.js';

const unreachable = (...exits: ExitCodeName[]) =>
  exits.map((exit) => ({
    failure: { parts: { exit } },
  })) as unknown as AgentResponses<unknown>['unreachable'];

it.each<[string, number, ExitCodeName[], ExitCodeName]>([
  ['all agents respond', 3, [], 'ok'],
  ['some agents respond', 1, ['unreachable', 'refused'], 'degraded'],
  ['all agents refuse', 0, ['refused', 'refused'], 'refused'],
  ['all agents fail identity verification', 0, ['identity', 'identity'], 'identity'],
  ['all agents fail for different reasons', 0, ['refused', 'unreachable'], 'unreachable'],
])('if %s (%d responses, failures %j), the exit code is %s', (_name, responseCount, exits, exit) => {
  const responded = Array.from({ length: responseCount }, () => ({}));
  expect(exitCodeForResponses({ responded, unreachable: unreachable(...exits) })).toBe(exit);
});
