/** Repeats a repair or an operation with a fault at each step of its undisturbed run, until an invariant breaks. */
import { rotatingSample } from '../../support/rotation.js';
import { type FaultPoint, faultPointsOf } from './fault-points.js';
import { type OperationTestCase, runOperation } from './run-operation.js';
import { type RepairTestCase, runRepair } from './run-repair.js';
import type { SimulationResult } from './run-seed.js';
import type { SimClusterOptions } from './sim-cluster.js';

/** `stride` selects every nth fault. It is greater than 1 if another sweep has similar steps and gets every fault. */
export type FaultSweep = { readonly stride: number } & (
  | { readonly repair: RepairTestCase }
  | { readonly operation: OperationTestCase; readonly victim: 'host' | 'coordinator' }
);

/** Power losses and faults before an action resemble a kill of the agent after it, so only every nth is injected. */
const similarFaultStride = 12;

/**
 * Steps that change neither the cluster nor the state from which a command resumes. A kill after one of them has the
 * same result as a kill after the previous step.
 */
const passiveSteps = [
  /^(answer of|append audit\.jsonl)/,
  /^(agent|node|peer|preflight|rehearsal)\./,
  /^\w+\.(look|list|verify|readBinary|beginBinary|hold|trial|connections|upgradeFacts) /,
  /^pki\.(installed|revocations|request|rehearse) /,
];

export async function runFaultSweep(
  sweep: FaultSweep,
  parts?: SimClusterOptions['parts'],
): Promise<SimulationResult> {
  let last: SimulationResult | undefined;
  for await (const verdict of runsOf(sweep, parts)) {
    last = verdict;
    if (verdict.breaches.length > 0) break;
  }
  return last!;
}

async function* runsOf(
  sweep: FaultSweep,
  parts: SimClusterOptions['parts'],
): AsyncGenerator<SimulationResult> {
  if ('repair' in sweep) {
    const undisturbed = await runRepair(sweep.repair, undefined, parts);
    yield undisturbed;
    for (const fault of sample(faultPointsOf(undisturbed.steps), sweep)) {
      const verdict = await runRepair(sweep.repair, fault, parts);
      requireSameStep(verdict.steps[fault.act]?.what, undisturbed.steps[fault.act]!.what);
      yield verdict;
    }
    return;
  }
  const undisturbed = await runOperation(sweep.operation);
  yield undisturbed;
  if (sweep.victim === 'host') {
    for (const fault of sample(hostFaults(faultPointsOf(undisturbed.steps)), sweep))
      yield runOperation(sweep.operation, fault);
    return;
  }
  const steps = [...undisturbed.commandSteps.entries()].filter(
    ([, what]) => !passiveSteps.some((pattern) => pattern.test(what)),
  );
  for (const [step, what] of sample(steps, sweep)) {
    const verdict = await runOperation(sweep.operation, { victim: 'coordinator', step });
    requireSameStep(verdict.commandSteps[step], what);
    yield verdict;
  }
}

function hostFaults(all: readonly FaultPoint[]): FaultPoint[] {
  const isAgentKill = ({ victim, moment }: FaultPoint) => victim === 'agent' && moment !== 'before';
  const similar = all.filter((fault) => fault.victim !== 'etcd' && !isAgentKill(fault));
  return [...all.filter(isAgentKill), ...rotatingSample(similar, similarFaultStride)];
}

function sample<T>(faults: readonly T[], { stride }: FaultSweep): readonly T[] {
  if (faults.length < stride) throw new Error(`the undisturbed run has only ${faults.length} steps`);
  return rotatingSample(faults, stride);
}

function requireSameStep(actual: string | undefined, expected: string): void {
  if (actual !== expected) throw new Error(`the run diverged: ${actual} instead of ${expected}`);
}
