/**
 * Injects a fault at every step of a repair: an agent kill, a power loss or an etcd kill, before, during and after each
 * action. In every case the node must be repaired and no data may be lost.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { rotatingSample } from '../../support/rotation.js';
import { type FaultPoint, faultPointsOf } from './fault-points.js';
import { type Repair, runRepair } from './run-repair.js';
import type { ClusterOptions } from './sim-cluster.js';

interface RepairCase extends Repair {
  readonly name: string;
  /** Injects only every nth fault. Greater than 1 if another repair has similar steps and gets every fault. */
  readonly stride: number;
}

const wipedFollower = (version: string, stride: number): RepairCase => ({
  name: `a wiped follower, etcd ${version}`,
  version,
  flavour: 'process',
  loss: { kind: 'wipe', on: 'follower', etcd: 'killed' },
  stride,
});
const wipedLeader = (version: string, stride: number): RepairCase => ({
  name: `a leader that is wiped while it runs, etcd ${version}`,
  version,
  flavour: 'systemd',
  loss: { kind: 'wipe', on: 'leader', etcd: 'running' },
  stride,
});
const repairs: readonly RepairCase[] = [
  wipedFollower('3.5.30', 1),
  wipedFollower('3.3.25', 6),
  wipedFollower('3.4.23', 6),
  wipedLeader('3.3.25', 1),
  wipedLeader('3.5.30', 6),
  wipedLeader('3.4.23', 6),
  {
    name: 'a follower with a damaged WAL, etcd 3.4.23',
    version: '3.4.23',
    flavour: 'systemd',
    loss: { kind: 'corruptWal', on: 'follower' },
    stride: 6,
  },
];

/** A bug that only an interrupted repair reveals: the agent ignores a member entry that is not in its journal yet. */
const entryForgotten: ClusterOptions['parts'] = (core) => ({
  plan: (observed) => {
    const { cluster, journal, me } = observed;
    if (cluster.kind === 'unknown' || journal === undefined || journal.newId !== undefined)
      return core.planHeal(observed);
    const members = cluster.members.filter(({ node, started }) => started || node !== me.node);
    return core.planHeal({ ...observed, cluster: { ...cluster, members } });
  },
});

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

describe('a repair completes despite a fault at any step', () => {
  it.each(repairs.map((repair) => [repair.name, repair] as const))('%s', async (_, repair) => {
    const failed = await failuresOf(repair, repair.stride);
    expect(failed, failed.join('\n')).toEqual([]);
  });

  it('the simulation detects a deliberate bug that appears only if the agent is killed during a repair', async () => {
    const [found] = await failuresOf(repairs[0]!, 1, entryForgotten);
    expect(found).toMatch(/^agent killed after .*\n.*not healed within/);
  });
});

async function failuresOf(
  repair: Repair,
  stride: number,
  parts?: ClusterOptions['parts'],
): Promise<string[]> {
  const undisturbed = await runRepair(repair, undefined, parts);
  expect(undisturbed.breaches).toEqual([]);
  const faultPoints = rotatingSample(faultPointsOf(undisturbed.steps), stride);
  const failed: string[] = [];
  for (const faultPoint of faultPoints) {
    const { breaches, steps, log } = await runRepair(repair, faultPoint, parts);
    const { what } = undisturbed.steps[faultPoint.act]!;
    expect(steps[faultPoint.act]?.what, 'the run diverged from the undisturbed run').toBe(what);
    if (breaches.length > 0) failed.push(describeFailure(faultPoint, what, breaches, log));
    if (failed.length === failuresMax) break;
  }
  return failed;
}

function describeFailure(
  { victim, moment, act }: FaultPoint,
  what: string,
  breaches: readonly object[],
  log: string,
) {
  const end = log.trimEnd().split('\n').slice(-logLinesMax).join('\n');
  return `${victim} killed ${moment} act ${act} (${what}):\n${breaches.map((each) => JSON.stringify(each)).join('\n')}\n${end}`;
}
