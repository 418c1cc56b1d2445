/**
 * Slow members with real etcd and the template's timings. The tests mostly wait, so the clusters run concurrently. With
 * ETCD_AGENT_TEST_SLOW=all, they use the default threshold and both etcd versions.
 */
import { readFileSync } from 'node:fs';
import { timers } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import {
  type EtcdVersion,
  requestedEtcdVersionOr,
  rotatingEtcdVersion,
  sleep,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { suspendEtcd } from '../worlds/loopback/faults.js';
import {
  type ClearFault,
  skipUnlessPermitted,
  slowDisk,
  slowLink,
  starveCpu,
  suspendRepeatedly,
} from '../worlds/loopback/slowness.js';
import { type ExpectedSlowness, SlowWorld, slowDetectionMsMax } from '../worlds/slow/slow-world.js';

interface Fault extends ExpectedSlowness {
  readonly name: string;
  readonly needs?: 'slowDisk' | 'starve';
  readonly inject: (node: TestNode, slow: SlowWorld) => Promise<ClearFault>;
}

// A cluster and its views take a quarter of a core. More of them would be slow without any fault.
vi.setConfig({ testTimeout: 900_000, maxConcurrency: 3 });

const isComplete = process.env.ETCD_AGENT_TEST_SLOW === 'all';
/** The job must also pass on a busy machine, which can slow down a healthy member beyond the default limit. */
const healing = isComplete ? {} : { slowThreshold: '250ms' };
const sustainedMs = isComplete ? timers.sustainedMs : 15_000;
/** Long enough for a transfer to follow a verdict, or for a verdict to follow its cause. */
const reactionMs = 20_000;
const verdictMs = 1.5 * sustainedMs;

function disk(delayMs: number): Fault {
  const range = { minMs: 0.9 * delayMs, maxMs: 4 * delayMs };
  return {
    name: `a ${delayMs} ms sync`,
    cause: 'disk',
    ...range,
    needs: 'slowDisk',
    inject: (node) => slowDisk(node, delayMs),
  };
}

const faults: readonly Fault[] = [
  disk(300),
  disk(1_000),
  disk(2_000),
  {
    name: 'CPU starvation',
    cause: 'cpu',
    minMs: 70,
    maxMs: 5_000,
    needs: 'starve',
    inject: (node) => starveCpu(node, 900),
  },
  {
    name: 'a slow link',
    cause: 'network',
    minMs: 360,
    maxMs: 1_600,
    inject: (node, { network }) => slowLink(network!, node, 400),
  },
  {
    name: 'repeated suspension',
    cause: 'unknown',
    // On a busy machine, the agent attributes an unexplained delay to the host's CPU pressure.
    orCause: isComplete ? undefined : 'cpu',
    minMs: 70,
    maxMs: 5_000,
    inject: (node) => suspendRepeatedly(node, 900),
  },
];

const versions = rotatingSample<EtcdVersion>(['3.4.23', '3.7.5'], isComplete ? 1 : 2);
const cases = versions.flatMap((version) => faults.map((fault) => ({ version, fault })));

// The proxies of a slow link run in this process, and other clusters would delay them.
const needsProxies = ({ fault }: (typeof cases)[number]) => fault.cause === 'network';

for (const each of [...cases.filter(needsProxies), ...cases.filter((one) => !needsProxies(one))]) {
  const { version, fault } = each;
  test(`every view names the member with ${fault.name} on etcd ${version}, and leadership leaves it only if it is the leader`, {
    concurrent: !needsProxies(each),
  }, async ({ skip, annotate }) => {
    if (fault.needs !== undefined) skipUnlessPermitted(fault.needs, skip);
    const options = {
      version: requestedEtcdVersionOr(version),
      healing,
      sustainedMs,
      hasProxies: needsProxies(each),
    };
    await SlowWorld.run(options, async (slow) => {
      const { world } = slow;
      const pids = world.cluster.etcdPids();
      // The follower comes first, because the interval between transfers would hide a wrong one afterward.
      for (const role of ['follower', 'leader']) {
        const leader = await slow.leader();
        const node = role === 'leader' ? leader : world.nodes.find((each) => each !== leader)!;
        const undo = await fault.inject(node, slow);
        const startedMs = performance.now();
        const seconds = () => `${Math.round((performance.now() - startedMs) / 1_000)} s`;
        const [reported, moved] = await Promise.all([
          slow.expectSlow([node], fault).then((figure) => `${figure} in every view after ${seconds()}`),
          role === 'leader'
            ? slow.waitForNewLeader(leader).then(() => `new leader after ${seconds()}`)
            : 'no transfer',
        ]);
        await undo();
        await slow.expectRecovery();
        // An election can also move leadership, so the leader's case may need no transfer.
        expect(slow.transfers().length, 'transfers').toBeLessThanOrEqual(role === 'leader' ? 1 : 0);
        expect(world.cluster.etcdPids(), 'a slow member is not restarted').toEqual(pids);
        await annotate(
          `${role}: ${reported}; ${moved}; transfers: ${slow.transfers().length}; clear after ${seconds()}`,
        );
      }
    });
  });
}

interface Variation {
  readonly title: string;
  readonly healing?: Readonly<Record<string, string>>;
  readonly run: (slow: SlowWorld) => Promise<void>;
}

const variations: readonly Variation[] = [
  {
    title: 'a spike changes nothing, and a slow member that freezes is still restarted',
    async run(slow) {
      const { world } = slow;
      const undo = await slowDisk(await slow.leader(), 1_000);
      await sleep(0.4 * sustainedMs);
      await undo();
      await sleep(verdictMs);
      await slow.expectRecovery();
      expect(slow.transfers()).toEqual([]);

      const node = (await world.followers())[0]!;
      const pid = node.etcdPid()!;
      await slowDisk(node, 2_000);
      await slow.expectSlow([node], disk(2_000));
      expect(node.etcdPid()).toBe(pid);
      await suspendEtcd(node);
      await waitFor(
        'the frozen member to be restarted',
        () => (node.etcdPid() ?? pid) !== pid,
        slowDetectionMsMax,
      );
      await slow.expectRecovery();
    },
  },
  {
    title: 'if all members are slow, all are reported and leadership is not transferred',
    async run(slow) {
      const undos = await Promise.all(slow.world.nodes.map((node) => slowDisk(node, 300)));
      await slow.expectSlow(slow.world.nodes, disk(300));
      await sleep(reactionMs);
      await Promise.all(undos.map((undo) => undo()));
      await slow.expectRecovery();
      expect(slow.transfers()).toEqual([]);
    },
  },
  {
    title:
      'with moveSlowLeader off, a slow leader is reported but keeps its leadership until the key is removed',
    healing: { moveSlowLeader: 'false' },
    async run(slow) {
      const { cluster } = slow.world;
      const leader = await slow.leader();
      await slowDisk(leader, 300);
      await slow.expectSlow([leader], disk(300));
      await sleep(reactionMs);
      expect(slow.transfers()).toEqual([]);
      cluster.writeTopology(
        readFileSync(cluster.topologyFile, 'utf8').replace(', moveSlowLeader: false', ''),
      );
      await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
      await slow.waitForNewLeader(leader);
    },
  },
];

for (const variation of variations)
  test.concurrent(variation.title, async ({ skip }) => {
    skipUnlessPermitted('slowDisk', skip);
    const version = rotatingEtcdVersion('3.7.5', '3.4.23');
    await SlowWorld.run(
      { version, sustainedMs, healing: { ...healing, ...variation.healing } },
      variation.run,
    );
  });
