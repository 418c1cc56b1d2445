/** Tests the notifier with real files, a scripted worker and a virtual clock. */

import { getEventListeners } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { linuxFiles } from '@etcd-agent/platform';
import type { WebhookConfig, WebhookDeliveryResult } from '@etcd-agent/protocol';
import { problemTypes } from '@etcd-agent/protocol';
import { assert, beforeEach, expect, onTestFinished, test } from 'vitest';
import type { PeerDeliveries } from '../../host/agent-host.js';
import type { ClusterOutage } from '../outages/plan/cluster-outages.js';
import type { WebhookDeliveryJob } from './delivery-job.js';
import { type NotifierHost, WebhookNotifier } from './notifier.js';
import type { ProblemChecks } from './plan/problems.js';
import { VirtualClock } from './testing/virtual-clock.js';

const config: WebhookConfig = { settings: { urlFile: '/url', delayMs: 4_000 }, url: 'http://127.0.0.1:1/' };
const none = Object.fromEntries(problemTypes.map((type) => [type, []])) as unknown as ProblemChecks;
const lost: ProblemChecks = {
  ...none,
  quorumLost: [{ summary: 'lost', detail: '', next: 'coordinator status' }],
};
const failure = (kind: string): WebhookDeliveryResult => ({
  kind: 'failed',
  problem: { kind, message: kind, likelyCause: '' },
});

let clock: VirtualClock;

beforeEach(({ onTestFinished }) => {
  const stop = new AbortController();
  clock = new VirtualClock();
  void clock.run(stop.signal);
  onTestFinished(() => stop.abort());
});

async function until(check: () => unknown) {
  for (const endMs = clock.monotonicMs() + 500_000; ; await clock.sleep(100)) {
    try {
      return await check();
    } catch (error) {
      if (clock.monotonicMs() > endMs) throw error;
    }
  }
}

function repair(newMemberId: string) {
  const at = clock.now().toISOString();
  return { rule: 'rejoinDataGone', startedAt: at, endedAt: at, oldMemberId: '0', newMemberId };
}

/** `cluster` lists the agents by name. */
function setUp(node = 'a', cluster = new Map<string, { query(): PeerDeliveries }>()) {
  const stateDir = mkdtempSync(join(tmpdir(), 'notifier-'));
  const keysDir = join(stateDir, 'keys');
  mkdirSync(keysDir);
  const notifiers: WebhookNotifier[] = [];
  onTestFinished(async () => {
    await Promise.all(notifiers.map((each) => each.close()));
    rmSync(stateDir, { recursive: true });
  });
  const world = {
    webhook: config.settings as WebhookConfig['settings'] | undefined,
    history: [repair('old')],
    findings: none,
    outages: [] as ClusterOutage[],
    isDiskFull: false,
    isIsolated: false,
    isRetired: false,
    asked: 0,
    respond: (_job: WebhookDeliveryJob): WebhookDeliveryResult | 'hang' => ({ kind: 'delivered' }),
    attempts: 0,
    sleeps: 0,
    listeners: 0,
    delivered: [] as string[],
    events: [] as string[],
    files: [join(keysDir, 'webhook.json'), join(stateDir, 'webhook.json')],
    async start(given?: WebhookConfig) {
      const notifier = new WebhookNotifier(host, {
        clusterOutages: world,
        events: {
          record: async (kind, _rule, _text, evidence) => void world.events.push(`${kind} ${evidence?.kind}`),
        },
        findings: async () => world.findings,
        async deliver(job, signal) {
          world.attempts += 1;
          world.listeners = getEventListeners(signal, 'abort').length;
          const result = world.respond(job);
          if (result === 'hang')
            return new Promise((end) => signal.addEventListener('abort', () => end(failure('killed'))));
          // A delivery takes long enough for those of several agents to overlap.
          await clock.sleep(1_250);
          if (result.kind === 'delivered') world.delivered.push(`${job.message.status} ${job.message.key}`);
          return result;
        },
      });
      notifiers.push(notifier);
      cluster.set(node, {
        query: () => (world.isIsolated ? assert.fail('isolated') : notifier.deliveries()),
      });
      await notifier.configure(given);
      return notifier;
    },
  };
  const spec = () => ({
    node,
    cluster: { name: 'prod' },
    webhook: world.webhook,
    agents: [...cluster.keys()].map((name) => ({ name })),
    unwanted: [],
  });
  const host = {
    files: clock.track({
      ...linuxFiles,
      writeAtomic: (...args: Parameters<typeof linuxFiles.writeAtomic>) =>
        world.isDiskFull ? Promise.reject(new Error('ENOSPC')) : linuxFiles.writeAtomic(...args),
    }),
    paths: { stateDir, keysDir },
    store: {
      spec: async () => (world.isRetired ? undefined : spec()),
      retirement: async () => (world.isRetired ? { spec: spec() } : undefined),
      identity: async () => ({}),
    },
    peers: clock.track({
      async deliveries({ name }: { name: string }) {
        world.asked += 1;
        await setImmediate();
        return world.isIsolated ? assert.fail('isolated') : cluster.get(name)!.query();
      },
    }),
    heal: { read: async () => ({ history: world.history }) },
    clock: {
      now: () => clock.now(),
      monotonicMs: () => clock.monotonicMs(),
      sleep(ms: number, signal: AbortSignal) {
        world.sleeps += 1;
        return clock.sleep(ms, signal);
      },
    },
    log: { error: () => {} },
  } as unknown as NotifierHost;
  return world;
}

test('if the cluster has no webhook enabled, the notifier starts no timer and stores no webhook settings', async () => {
  const world = setUp();
  world.webhook = undefined;
  await world.start(config);
  expect([world.sleeps, ...world.files.map(existsSync)]).toEqual([0, false, false]);
});

test('removing the webhook deletes the files with its URL and its notification state', async () => {
  const world = setUp();
  const notifier = await world.start(config);
  expect(world.files.map((file) => statSync(file).mode & 0o777)).toEqual([0o600, 0o600]);
  world.webhook = undefined;
  await notifier.configure();
  expect(world.files.map(existsSync)).toEqual([false, false]);
  await expect(notifier.test()).rejects.toMatchObject({ kind: 'refused' });
});

test('a hanging webhook receiver does not block the agent, and queued messages are delivered in order after an agent restart', async () => {
  const world = setUp();
  world.respond = () => 'hang';
  const first = await world.start(config);
  world.history.push(repair('new'));
  world.findings = lost;
  await until(async () =>
    expect(await first.status()).toMatchObject({ queued: 2, firing: ['prod/quorumLost'] }),
  );
  await first.close();
  expect(world.events).toEqual([]);
  world.respond = () => ({ kind: 'delivered' });
  world.findings = none;
  await world.start();
  await until(() =>
    expect(world.delivered).toEqual([
      'info prod/repaired/a/new',
      'firing prod/quorumLost',
      'resolved prod/quorumLost',
    ]),
  );
});

test('repeated delivery failures record one event, and queued messages are delivered once the webhook URL is corrected', async () => {
  const world = setUp();
  world.respond = (job) => (job.config.url === config.url ? failure('notFound') : { kind: 'delivered' });
  world.findings = lost;
  const notifier = await world.start(config);
  await until(() => expect(world.attempts).toBeGreaterThan(2));
  expect(world.events).toEqual(['failed notFound']);
  expect((await notifier.status()).failure?.problem.kind).toBe('notFound');
  await notifier.configure({ ...config, url: `${config.url}corrected` });
  await until(async () => expect(await notifier.status()).toMatchObject({ queued: 0, failure: null }));
  expect(world.delivered).toEqual(['firing prod/quorumLost']);
});

test('a message that the receiver rejects does not block the next one', async () => {
  const world = setUp();
  world.respond = ({ message }) =>
    message.event === 'repaired' ? failure('rejected') : { kind: 'delivered' };
  await world.start(config);
  world.history.push(repair('new'));
  world.findings = lost;
  await until(() => expect(world.delivered).toEqual(['firing prod/quorumLost']));
  expect(world.events).toContain('failed dropped');
});

test('a full disk does not prevent delivery', async () => {
  const world = setUp();
  await world.start(config);
  world.isDiskFull = true;
  world.findings = lost;
  await until(() => expect(world.delivered).toEqual(['firing prod/quorumLost']));
});

const outage = ['firing prod/quorumLost', 'resolved prod/quorumLost'];

async function threeAgents() {
  const cluster = new Map();
  const worlds = [setUp('a', cluster), setUp('b', cluster), setUp('c', cluster)] as const;
  const notifiers = await Promise.all(worlds.map((world) => world.start(config)));
  return {
    worlds,
    notifiers,
    delivered: () => worlds.flatMap(({ delivered }) => delivered),
    /** Shows `findings` to the agents, and waits until their queues are empty. */
    async show(findings: ProblemChecks, indexes = [0, 1, 2]) {
      for (const index of indexes) worlds[index]!.findings = findings;
      const settled = { queued: 0, firing: findings === lost ? ['prod/quorumLost'] : [] };
      for (const index of indexes)
        await until(async () => expect(await notifiers[index]!.status()).toMatchObject(settled));
    },
  };
}

test('three agents post each of two outages once, and do not contact each other while idle', async () => {
  const { worlds, show, delivered } = await threeAgents();
  await until(() => expect(worlds[0].sleeps).toBeGreaterThan(10));
  expect(worlds.map(({ asked }) => asked)).toEqual([0, 0, 0]);
  for (const findings of [lost, none, lost, none]) await show(findings);
  expect(delivered().sort()).toEqual([...outage, ...outage].sort());
});

test('if the sender dies, another agent posts the end, and the sender does not repeat it after its restart', async () => {
  const { worlds, notifiers, show, delivered } = await threeAgents();
  await show(lost, [0]);
  await show(lost);
  await notifiers[0]!.close();
  await show(none, [1, 2]);
  expect(delivered()).toEqual(outage);
  worlds[0].findings = none;
  notifiers[0] = await worlds[0].start();
  await show(none);
  expect(delivered()).toEqual(outage);
});

test('if an agent cannot reach the receiver, another agent posts instead', async () => {
  const { worlds, notifiers, show, delivered } = await threeAgents();
  worlds[0].respond = () => failure('unreachable');
  worlds[0].findings = lost;
  await until(() => expect(worlds[0].attempts).toBeGreaterThan(0));
  await show(lost);
  await show(none);
  expect(delivered().sort()).toEqual(outage);
  expect((await notifiers[0]!.status()).failure).not.toBeNull();
});

test("an agent posts after waiting out a peer's hung delivery, and its polls leave no listeners", async () => {
  const { worlds, show } = await threeAgents();
  worlds[0].respond = () => 'hang';
  worlds[0].findings = lost;
  await until(() => expect(worlds[0].attempts).toBe(1));
  await show(lost, [1]);
  expect(worlds[1]).toMatchObject({ delivered: [outage[0]], listeners: 0 });
});

test('an agent that is partitioned, fails to respond or is configured differently posts its own messages', async () => {
  const { worlds, notifiers, show } = await threeAgents();
  worlds[0].isIsolated = true;
  await notifiers[1]!.configure({ ...config, url: `${config.url}new` });
  await show(lost);
  await show(none);
  expect(worlds.map(({ delivered }) => delivered)).toEqual([outage, outage, outage]);
});

test('after a restart, an agent posts the end of an outage that only it reported', async () => {
  const { worlds, notifiers, show } = await threeAgents();
  await show(lost, [1]);
  await show(none, [1]);
  await show(lost, [0]);
  await notifiers[0]!.close();
  notifiers[0] = await worlds[0].start();
  await show(none);
  expect(worlds[0].delivered).toEqual(outage);
});

test.each(['sees its end', 'dies'])(
  'a problem is resolved only when the last agent that sees it %s, and other messages are not delayed',
  async (how) => {
    const { worlds, show, delivered } = await threeAgents();
    await show(lost, [0]);
    await show(lost, [1]);
    const { asked } = worlds[0];
    worlds[0].findings = none;
    await until(() => expect(worlds[0].asked).toBeGreaterThan(asked + 4));
    worlds[0].history.push(repair('new'));
    await until(() => expect(delivered()).toEqual([outage[0], 'info prod/repaired/a/new']));
    if (how === 'dies') worlds[1].isIsolated = true;
    await show(none, how === 'dies' ? [0] : [0, 1]);
    expect(delivered().slice(2)).toEqual([outage[1]]);
  },
);

test.each([false, true])(
  'a retired node resolves its alerts, then deletes the webhook URL (agent restart: %s)',
  async (restarts) => {
    const world = setUp();
    world.findings = lost;
    const notifier = await world.start(config);
    await until(async () =>
      expect(await notifier.status()).toMatchObject({ queued: 0, firing: ['prod/quorumLost'] }),
    );
    if (restarts) await notifier.close();
    world.isRetired = true;
    await (restarts ? world.start() : notifier.configure());
    await until(() => expect(world.files.map(existsSync)).toEqual([false, false]));
    expect(world.delivered).toEqual(['firing prod/quorumLost', 'resolved prod/quorumLost']);
  },
);

test('an outage that all agents have found is posted once, and not again after a restart', async () => {
  const cluster = new Map();
  const worlds = ['a', 'b', 'c'].map((node) => setUp(node, cluster));
  const notifiers = await Promise.all(worlds.map((world) => world.start(config)));
  const delivered = () => worlds.flatMap((world) => world.delivered);
  for (const id of ['a-1', 'a-2']) {
    const outage = {
      id,
      endMs: clock.now().getTime(),
      maxMs: 40_000,
      cause: 'paused',
      summary: '',
      detail: '',
    } as const;
    for (const world of worlds) world.outages.push(outage);
    await clock.sleep(30_000);
  }
  await Promise.all(notifiers.map((notifier) => notifier.close()));
  await Promise.all(worlds.map((world) => world.start()));
  await clock.sleep(30_000);
  expect(delivered().sort()).toEqual(['info prod/clusterOutage/a-1', 'info prod/clusterOutage/a-2']);
});
