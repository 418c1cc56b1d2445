import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Clock, linuxFiles, silentLogger } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import type { AgentHost } from '../host/agent-host.js';
import { Mutex } from '../host/mutex.js';
import type { WalTracker } from '../member/data/wal-tracker.js';
import type { HealAssessment } from './assessment.js';
import { Healer } from './healer.js';
import { defaultHealerDependencies, type HealerDependencies } from './healer-dependencies.js';
import type { HealStep } from './plan/step.js';
import { member, observed, testMemberId } from './plan/testdata/observed-states.js';

/** Opens a healer whose clock advances only during sleeps. */
async function openHealer(parts: HealerDependencies = defaultHealerDependencies): Promise<Healer> {
  const directory = mkdtempSync(join(tmpdir(), 'healer-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  let nowMs = 0;
  const clock: Clock = {
    now: () => new Date(nowMs),
    monotonicMs: () => nowMs,
    async sleep(ms, signal) {
      await nextTurn();
      signal?.throwIfAborted();
      nowMs += ms;
    },
  };
  const host = {
    clock,
    files: linuxFiles,
    log: silentLogger,
    paths: { events: join(directory, 'events.jsonl') },
    heal: {
      read: async () => ({}),
      journal: async () => undefined,
      observations: async () => ({ members: [] }),
    },
    services: { onChange: () => () => {} },
    peers: { onDisconnect: () => () => {}, close() {} },
  } as unknown as AgentHost;
  return Healer.open(
    host,
    () => undefined,
    new Mutex(),
    () => {},
    {} as WalTracker,
    parts,
  );
}

/** Returns the time of the first observation when `suspendPolling` is called at startup. */
async function firstPollMs(disconnects: boolean): Promise<number> {
  const healer = await openHealer();
  const first = new Promise<number>((resolve) => {
    healer.assess = async () => void resolve(healer.nowMs);
  });
  const disconnect = healer.suspendPolling();
  healer.start();
  if (disconnects) disconnect();
  const atMs = await first;
  await healer.close();
  return atMs;
}

test('healing starts 500 ms after the coordinator that bootstrapped the node disconnects, or after 10 s if it stays connected', async () => {
  expect(await firstPollMs(true)).toBe(500);
  expect(await firstPollMs(false)).toBe(10_000);
});

/** Runs one round whose plan becomes `underLock` once the lock is acquired, and returns the executed steps. */
async function executedSteps(planned: HealStep, underLock: HealStep): Promise<HealStep[]> {
  const executed: HealStep[] = [];
  const execute = async (_: unknown, step: HealStep) => void executed.push(step);
  const executors = { ...defaultHealerDependencies.executors, removeMember: execute, stopVoter: execute };
  const healer = await openHealer({ ...defaultHealerDependencies, executors });
  let step = planned;
  const admin = {
    async lock() {
      step = underLock;
      return { kind: 'held', release: async () => {} };
    },
  };
  const endpoints = [{ node: 'etcd0', admin, list: [member(0)], status: { memberId: testMemberId(0) } }];
  const spec = { node: 'etcd2', cluster: {}, etcd: {}, unwanted: [], agents: [] } as unknown as MemberSpec;
  healer.spec = async () => spec;
  await new Promise<void>((resolve) => {
    healer.assess = async () => {
      resolve();
      const decision = { rule: 'replaceMember', why: 'requested', evidence: {}, step };
      const plan = { decision, waiting: [], intent: 'repairing' };
      return {
        atMs: healer.nowMs,
        spec,
        observation: { endpoints },
        observed: observed(),
        plan,
      } as unknown as HealAssessment;
    };
    healer.start();
  });
  await healer.close();
  return executed;
}

test('a membership step runs only if the plan is unchanged after the lock is acquired', async () => {
  const removal = { kind: 'removeMember', id: testMemberId(2) } as const;
  expect(await executedSteps(removal, { ...removal })).toEqual([removal]);
  expect(await executedSteps(removal, { ...removal, id: testMemberId(9) })).toEqual([]);
  expect(await executedSteps(removal, { kind: 'stopVoter' })).toEqual([]);
});
