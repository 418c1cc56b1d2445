/** Repeats a repair or an operation with a fault at each step of its undisturbed run, until an invariant breaks. */
import { rotatingSample } from '../../support/rotation.js';
import { type FaultPoint, faultPointsOf } from './fault-points.js';
import { type OperationRunResult, type OperationTestCase, runOperation } from './run-operation.js';
import { type RepairTestCase, runRepair } from './run-repair.js';
import type { SimulationResult } from './run-seed.js';
import type { SimClusterOptions } from './sim-cluster.js';

/** `stride` selects every nth fault, at an offset that depends on the rotation. */
export type FaultSweep = { readonly stride: number } & (
  | { readonly repair: RepairTestCase }
  | { readonly operation: OperationTestCase; readonly victim: 'host' | 'coordinator' | 'link' }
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
  if (sweep.victim === 'link') return yield* resetRuns(sweep, undisturbed);
  const steps = [...undisturbed.commandSteps.entries()].filter(
    ([, what]) => !passiveSteps.some((pattern) => pattern.test(what)),
  );
  for (const [step, what] of sample(steps, sweep)) {
    const verdict = await runOperation(sweep.operation, { victim: 'coordinator', step });
    requireSameStep(verdict.commandSteps[step], what);
    yield verdict;
  }
}

/** A reset must cost neither a rerun of the command nor another restart of a member. */
async function* resetRuns(
  sweep: Extract<FaultSweep, { operation: unknown }>,
  undisturbed: OperationRunResult,
): AsyncGenerator<SimulationResult> {
  for (const { step, what, reset } of sample(resetPoints(undisturbed.commandSteps), sweep)) {
    const verdict = await runOperation(sweep.operation, { victim: 'coordinator', step, reset });
    requireSameStep(verdict.commandSteps[step], what);
    yield verdict;
    for (const count of ['commandRuns', 'etcdStops'] as const)
      if (verdict[count] > undisturbed[count])
        throw new Error(
          `a reset (${reset}) at step ${step}, ${what}: ${count} is ${verdict[count]} instead of ${undisturbed[count]}\n${verdict.log}`,
        );
  }
}

/**
 * A request that changes a node is lost, loses its response while it runs, and loses it afterward. The link treats all
 * other requests alike, so only the first one of each method gets a reset.
 */
function resetPoints(steps: readonly string[]) {
  const isPassive = (what: string) => passiveSteps.some((pattern) => pattern.test(what));
  return steps.flatMap((what, step) => {
    const delivered = { step, what, reset: 'delivered' } as const;
    const dropped = { step, what, reset: 'dropped' } as const;
    const request = /^\w+\.\w+ to /.exec(what)?.[0];
    if (!isPassive(what.replace(/^answer of /, '')))
      return request === undefined ? [dropped] : [delivered, dropped];
    const isFirst = request !== undefined && steps.findIndex((each) => each.startsWith(request)) === step;
    return isFirst ? [delivered] : [];
  });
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
