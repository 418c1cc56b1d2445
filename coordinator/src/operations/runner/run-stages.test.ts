import { expect, it } from 'vitest';
import { silentContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { FakeCluster } from '../recovery/testing/fake-cluster.js';
import { runStages } from './run-stages.js';

/** Confirms two stages that may each restart `a`. The second stage then plans `effects`. */
async function run(effects: readonly string[], answer = 'y') {
  const questions: string[] = [];
  const acted: string[] = [];
  const prompt = async (question: string) => {
    questions.push(question);
    return answer;
  };
  const stages = ['first', 'second'].map((name) => ({ name, effects: ['restart a'] }));
  const outcome = await runStages(
    { ...silentContext('/nonexistent'), terminal: { show() {}, prompt } },
    {
      actions: [],
      plan: async () => ({ stages, confirmation: { question: 'Continue?' } }),
      preview: () => '',
      async execute({ name }, guard) {
        guard.approve(name === 'first' ? [] : effects);
        guard.onStep();
        acted.push(name);
      },
    },
    {},
  ).catch((error: unknown) => ({ kind: 'thrown', error }));
  return { outcome, questions: questions.length, acted };
}

it('asks for confirmation once for all stages of a change', async () => {
  expect(await run(['restart a'])).toMatchObject({
    outcome: { kind: 'done', done: 2, hasActed: true },
    questions: 1,
    acted: ['first', 'second'],
  });
});

it('runs no stage if a colleague has replaced the cluster while the prompt was open', async () => {
  const fake = await FakeCluster.create();
  const prompt = () => fake.updateRecord({ bootstrapId: crypto.randomUUID() }).then(() => 'y');
  const running = runStages(
    { ...fake.context, terminal: { show() {}, prompt } },
    {
      actions: [],
      plan: async () => ({
        stages: [{ name: 'first', effects: [] }],
        confirmation: { question: 'Continue?' },
      }),
      preview: () => '',
      execute: async () => {},
    },
    {},
  );
  await expect(running).rejects.toThrow('has replaced the cluster');
});

it('runs no stage if the operator declines', async () => {
  expect(await run([], 'n')).toMatchObject({ outcome: { kind: 'thrown' }, acted: [] });
});

it('stops before a stage whose steps now go beyond the plan that the operator confirmed', async () => {
  expect(await run(['restart a', 'remove b'])).toMatchObject({
    outcome: { kind: 'failed', done: 1, notes: [], error: { parts: { exit: 'refused' } } },
    acted: ['first'],
  });
});

it.each([
  ['in a dry run', []],
  ['if the plan is outdated', []],
  ['after Ctrl-C', ['first']],
  ['after a failure', ['first']],
])('starts no further stage %s', async (situation, expected) => {
  const context = silentContext('/nonexistent');
  const acted: string[] = [];
  const failIf = async (title: string) => {
    if (situation === title) throw new Failure({ exit: 'failed', what: title });
  };
  const stages = ['first', 'second'].map((name) => ({ name, effects: [] }));
  await runStages(
    context,
    {
      actions: [],
      plan: async () => ({ stages, confirmation: { question: 'Continue?' } }),
      preview: () => '',
      recheck: () => failIf('if the plan is outdated'),
      execute({ name }) {
        acted.push(name);
        context.cancellation.requested = situation === 'after Ctrl-C';
        return failIf('after a failure');
      },
    },
    { yes: true, dryRun: situation === 'in a dry run' },
  ).catch(() => {});
  expect(acted).toEqual(expected);
});
