import { beforeEach, describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { setCommandArgs } from '../../base/advice/suggested-commands.js';
import { warning } from '../../base/advice/warning.js';
import type { Terminal } from '../../base/context.js';
import { silentContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import * as patroniModule from '../../cluster/patroni/observe-patroni.js';
import { readAuditLog, runningCommand } from '../../store/audit/audit-log.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import type { Change, RunChangeOptions } from './change.js';
import { runChange } from './run-change.js';

type TestChange = Change<string[], string[], string>;

let state: StateDir;
let phases: string[];
let shown: string[];
let steps: string[];

beforeEach(async () => {
  ({ state } = (await bootstrappedTestCluster()).cluster);
  phases = [];
  shown = [];
  steps = ['restart n0'];
});

function enter<T>(phase: string, value: T): T {
  phases.push(phase);
  return value;
}

const change: TestChange = {
  action: 'test',
  interruptsMembers: false,
  excludesMaintenance: false,
  duringAdoption: 'refused',
  async observe(scope) {
    scope.defer(() => phases.push('release'));
    return enter('observe', steps);
  },
  plan: (observed) => enter('plan', observed),
  outline: (plan) => ({ steps: plan, nodes: ['n0'], confirmation: { question: 'Continue?' } }),
  rehearse: async () => enter('rehearse', [warning('harmless', 'it is slow')]),
  execute: (plan, _, operation) => operation.step(plan[0]!, async () => enter('execute', 'result')),
  verify: async () => enter('verify', undefined),
  audit: (result) => enter('audit', { after: { result } }),
};

function run(
  { prompt, ...options }: RunChangeOptions<string[], string[]> & Partial<Terminal>,
  overrides: Partial<TestChange> = {},
) {
  const terminal = { prompt, show: (text: string) => void shown.push(text) };
  return runChange({ ...silentContext(state.path), terminal }, { ...change, ...overrides }, options);
}

const typing = (answer: string, duringPrompt?: () => unknown) => ({
  async prompt() {
    await duringPrompt?.();
    return enter('confirm', answer);
  },
});
const audited = async () => (await readAuditLog(state)).records;
const fail = () => {
  throw new Failure({ exit: 'failed', what: 'broken' });
};
const unchanged = (exit: string) => ({
  parts: { exit, what: expect.stringMatching(/; nothing was changed$/) },
});

it('a change does not compile until it declares each safety trait', () => {
  expectTypeOf<Omit<TestChange, 'urgent'>>().toExtend<TestChange>();
  expectTypeOf<Omit<TestChange, 'interruptsMembers'>>().not.toExtend<TestChange>();
  expectTypeOf<Omit<TestChange, 'excludesMaintenance'>>().not.toExtend<TestChange>();
  expectTypeOf<Omit<TestChange, 'duringAdoption'>>().not.toExtend<TestChange>();
});

it('a change that interrupts members is checked for Patroni unless it declares otherwise', async () => {
  const conflict = {
    id: 'abortedRenewal',
    severity: 'warning',
    message: 'at risk',
    before: [],
    after: [],
  } as const;
  const search = vi.spyOn(patroniModule, 'findConflictsOfStop').mockResolvedValue([conflict]);
  onTestFinished(() => search.mockRestore());
  const interrupts = { interruptsMembers: true, affectsDependents: false };
  expect((await run({ dryRun: true }, interrupts)).warnings).toContain('warning: at risk');
  expect((await run({ dryRun: true }, { ...interrupts, patroniCheck: 'own' })).warnings).toEqual([
    'warning: it is slow',
  ]);
});

it('a conflict that blocks refuses a change, unless it has the override, is an emergency or repairs a member', async () => {
  const conflict = {
    id: 'abortedRenewal',
    severity: 'blocks',
    message: 'at risk',
    before: [],
    after: [],
  } as const;
  const search = vi.spyOn(patroniModule, 'findConflictsOfStop').mockResolvedValue([conflict]);
  const isRepair = vi.spyOn(patroniModule, 'isRepair').mockResolvedValue(false);
  onTestFinished(() => {
    search.mockRestore();
    isRepair.mockRestore();
  });
  const interrupts = { interruptsMembers: true, affectsDependents: false };
  await expect(run({ dryRun: true }, interrupts)).rejects.toThrow('can demote');
  for (const disconnectClients of [true, 'emergency'] as const)
    expect((await run({ dryRun: true, disconnectClients }, interrupts)).warnings).toContain(
      'warning: at risk',
    );
  isRepair.mockResolvedValue(true);
  expect((await run({ dryRun: true }, interrupts)).warnings).toContain('warning: at risk');
});

it('runs the phases in order and audits plan, steps and result', async () => {
  expect(await run(typing('y'))).toMatchObject({ kind: 'done', result: 'result', notes: [] });
  expect(phases.join(' ')).toBe(
    'observe plan rehearse confirm release observe plan execute verify audit release',
  );
  expect(shown).toEqual(['warning: it is slow', ' 1. restart n0']);
  expect(await audited()).toMatchObject([
    {
      action: 'test',
      nodes: ['n0'],
      outcome: 'ok',
      plan: steps,
      steps: [{ step: 'restart n0' }],
      after: { result: 'result' },
    },
  ]);
});

it('a dry run plans and tests a change without taking the state lock or writing an audit entry, even if the test fails', async () => {
  await state.whileLocked('another command', async () => {
    expect(await run({ dryRun: true })).toMatchObject({
      kind: 'planned',
      steps,
      notes: ['warning: it is slow', 'nothing was changed'],
    });
    expect(phases.join(' ')).toBe('observe plan rehearse release');
    await expect(run({ dryRun: true }, { rehearse: fail })).rejects.toMatchObject(unchanged('failed'));
  });
  expect(await audited()).toEqual([]);
});

it('an empty plan is neither confirmed nor executed, and gets an audit entry only if it was refused', async () => {
  steps = [];
  expect(await run({})).toMatchObject({ kind: 'nothingToDo' });
  expect(phases.join(' ')).toBe('observe plan release');
  await run({}, { outline: () => ({ steps, refusal: 'no quorum' }) });
  expect(await audited()).toMatchObject([{ outcome: 'refused', why: 'no quorum' }]);
});

describe('the state lock', () => {
  it('is free during the prompt, held during execution and released afterwards', async () => {
    const holders: unknown[] = [];
    const record = async () => void holders.push(await runningCommand(state));
    await run(typing('y', record), { verify: record });
    await record();
    expect(holders).toEqual([undefined, 'coordinator test', undefined]);
  });

  it('blocks a change while another command holds it, unless the change is declared urgent', () =>
    state.whileLocked('another command', async () => {
      await expect(run({ yes: true })).rejects.toMatchObject(unchanged('refused'));
      expect(await run(typing('y'), { urgent: true })).toMatchObject({ kind: 'done' });
      expect(await audited()).toMatchObject([{ outcome: 'ok' }]);
    }));
});

it('if the audit log cannot be written, a change fails unless it is declared urgent', async () => {
  await state.makeDirectory('audit.jsonl');
  await expect(run({ yes: true })).rejects.toThrow();
  expect(phases).not.toContain('execute');
  expect(await run({ yes: true }, { urgent: true })).toMatchObject({ kind: 'done' });
  expect(shown.at(-1)).toContain('cannot write the audit log');
});

it.each([
  [
    'plan',
    () => {
      steps = ['restart n1'];
    },
  ],
  ['state directory', () => state.write('edited', 'cluster.yaml')],
])('refuses a change if the %s changes during the confirmation prompt', async (_what, duringPrompt) => {
  await expect(run(typing('y', duringPrompt))).rejects.toMatchObject(unchanged('refused'));
  expect(phases).not.toContain('execute');
  expect(await audited()).toMatchObject([{ outcome: 'refused' }]);
});

it.each<[string, Partial<TestChange>, string]>([
  ['observe', { observe: fail }, 'broken; nothing was changed'],
  ['plan', { plan: fail }, 'broken; nothing was changed'],
  ['rehearse', { rehearse: fail }, 'broken; nothing was changed'],
  ['execute, before the first step', { execute: fail }, 'broken; nothing was changed'],
  ['the first step', { execute: (_, __, operation) => operation.step('first', fail) }, 'broken'],
  ['verify', { verify: fail }, 'broken'],
])('reports and audits a failure in %s', async (_phase, overrides, what) => {
  await expect(run({ yes: true }, overrides)).rejects.toMatchObject({ parts: { what } });
  expect(await audited()).toMatchObject([{ outcome: 'failed', why: 'broken' }]);
  expect(await runningCommand(state)).toBeUndefined();
});

describe('confirmation', () => {
  const byName = { outline: () => ({ steps, confirmation: { question: 'Delete?', name: 'prod' } }) };

  it('accepts Yes', async () => {
    expect(await run(typing('Yes'))).toMatchObject({ kind: 'done' });
  });

  it.each(['', 'n', 'yesterday'])('treats the answer %j as no', async (answer) => {
    expect(await run(typing(answer))).toMatchObject({ kind: 'declined', notes: ['nothing was changed'] });
    expect(phases).not.toContain('execute');
    expect(await audited()).toMatchObject([{ outcome: 'refused', why: 'declined' }]);
  });

  it('accepts the cluster name, typed or with --yes --confirm', async () => {
    for (const consent of [typing(' prod '), { yes: true, confirm: 'prod' }])
      expect(await run(consent, byName)).toMatchObject({ kind: 'done' });
  });

  it('refuses any other name', async () => {
    const typed = ['', 'y', 'Prod', 'prod2'].map((answer) => typing(answer));
    for (const consent of [...typed, { confirm: 'test' }, { yes: true, confirm: 'test' }])
      await expect(run(consent, byName)).rejects.toMatchObject(unchanged('refused'));
  });

  it('without a terminal, fails and prints the command with the required --yes and --confirm flags', async () => {
    setCommandArgs(['test']);
    onTestFinished(() => setCommandArgs([]));
    const needs = (flags: string) => ({ parts: { exit: 'usage', next: `coordinator test ${flags}` } });
    await expect(run({})).rejects.toMatchObject(needs('--yes'));
    for (const yes of [true, false])
      await expect(run({ yes }, byName)).rejects.toMatchObject(needs('--yes --confirm prod'));
  });
});

it('refuses a change if the plan changes during the rehearsal, even with --yes', async () => {
  const rehearse = async () => {
    steps = ['restart n1'];
    return [];
  };
  await expect(run({ yes: true }, { rehearse })).rejects.toMatchObject(unchanged('refused'));
});

it('refuses a change if only its question has changed during the prompt', async () => {
  const outline = () => ({ steps, confirmation: { question: `Remove member ${phases.length}?` } });
  await expect(run(typing('y'), { outline, rehearse: () => undefined })).rejects.toMatchObject(
    unchanged('refused'),
  );
});

it('executes with the observation from after the prompt', async () => {
  const outcome = await run(typing('y'), {
    observe: async () => [phases.includes('confirm') ? 'fresh' : 'stale'],
    outline: () => ({ steps, confirmation: { question: 'Continue?' } }),
    execute: async (plan, observed) => `${plan} ${observed}`,
  });
  expect(outcome).toMatchObject({ result: 'fresh fresh' });
});
