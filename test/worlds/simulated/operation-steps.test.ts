/**
 * Injects a fault at every step of a cluster restore and of its undo. An agent is killed or its host loses power
 * before, during and after every file change and every start and stop of etcd. The coordinator is killed when it sends
 * a call, receives a response or writes its record. The resumed operation must complete without data loss.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { rotatingSample } from '../../support/rotation.js';
import { type FaultPoint, faultPointsOf } from './fault-points.js';
import { type Operation, type OperationFault, type OperationVerdict, runOperation } from './run-operation.js';

interface OperationCase extends Operation {
  /** Injects only every nth fault. Greater than 1 if another run has the same steps and gets every fault. */
  readonly stride: number;
}

const operations: readonly OperationCase[] = [
  { kind: 'restore', version: '3.5.30', flavour: 'systemd', stride: 1 },
  { kind: 'restore', version: '3.3.25', flavour: 'process', stride: 12 },
  { kind: 'undo', version: '3.4.23', flavour: 'systemd', stride: 6 },
];
/**
 * The agent is killed after every step. Power losses and faults before a step have similar effects, so only every nth
 * is injected.
 */
const similarFaultStride = 6;

/** The number of log lines printed for a failure. */
const logLinesMax = 80;
/** One failure to debug, and a second for comparison. */
const failuresMax = 2;

const { stackTraceLimit } = Error;
beforeAll(() => {
  // The code under test creates and discards thousands of errors.
  Error.stackTraceLimit = 0;
});
afterAll(() => {
  Error.stackTraceLimit = stackTraceLimit;
});

describe('an operation resumes and completes after a fault at any step', () => {
  it.each(operations.map((each) => [`${each.kind}, etcd ${each.version}`, each] as const))(
    '%s',
    async (_, each) => {
      const undisturbed = await runOperation(each);
      expect(undisturbed.breaches).toEqual([]);
      const faultPoints = operationFaultsOf(undisturbed);
      const failed: string[] = [];
      for (const faultPoint of rotatingSample(faultPoints, each.stride)) {
        const { breaches, log } = await runOperation(each, faultPoint);
        const what =
          faultPoint.victim === 'coordinator'
            ? undisturbed.commandSteps[faultPoint.step]
            : undisturbed.steps[faultPoint.act]?.what;
        if (breaches.length > 0)
          failed.push(
            `${JSON.stringify(faultPoint)} (${what}):\n${breaches.map((breach) => JSON.stringify(breach)).join('\n')}\n${log.trimEnd().split('\n').slice(-logLinesMax).join('\n')}`,
          );
        if (failed.length === failuresMax) break;
      }
      expect(failed, failed.join('\n')).toEqual([]);
    },
  );
});

function operationFaultsOf({ steps, commandSteps }: OperationVerdict): OperationFault[] {
  const hostFaults = faultPointsOf(steps).filter(({ victim }) => victim !== 'etcd');
  const isFirst = ({ victim, moment }: FaultPoint) => victim === 'agent' && moment !== 'before';
  return [
    ...hostFaults.filter(isFirst),
    ...rotatingSample(
      hostFaults.filter((hostFault) => !isFirst(hostFault)),
      similarFaultStride,
    ),
    // All nodes receive the same calls, so one node is enough.
    ...commandSteps.flatMap((what, step) =>
      /etcd0$/.test(what) || what.startsWith('record') ? [{ victim: 'coordinator' as const, step }] : [],
    ),
  ];
}
