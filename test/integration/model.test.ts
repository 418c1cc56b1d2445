/**
 * Checks that the simulated etcd follows the rules of the real one: the same steps must give the same results on both.
 * One test uses fixed steps that repairs depend on, and the other uses random steps.
 */
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  type BareEtcd as Bare,
  BareEtcd,
  bareTlsFiles,
  createWorkspace,
  type EtcdVersion,
  etcdVersions,
  sleep,
} from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import {
  describeStep,
  type MembershipStep,
  MembershipStepRunner,
  type MembershipWorld,
} from '../worlds/membership-steps.js';
import { SimChance } from '../worlds/simulated/chance.js';
import { ModelCluster } from '../worlds/simulated/etcd-cluster.js';

const first = ['n0', 'n1', 'n2'];
const spares = ['s0', 's1'];

/** Longer than etcd requires a peer to be connected before it counts as active. */
const settledMs = 6_500;

/** Time for every running member to apply a committed entry. */
const appliedMs = 500;

/** Time to elect a new leader if the leader was killed. */
const electionMs = 3_500;

/** Time for a removed member to exit. */
const removalMs = 2_500;

/** Steps that occur in repairs. `role` is the role with which this etcd version adds members. */
function repairSteps(role: 'learner' | 'voter'): MembershipStep[] {
  const through = 'n0';
  return [
    { kind: 'add', through, node: 's0', role },
    { kind: 'remove', through, node: 's0' },
    { kind: 'remove', through, node: 'n1' },
    { kind: 'wait', ms: settledMs },
    { kind: 'add', through, node: 'n1', role },
    { kind: 'add', through, node: 's0', role },
    { kind: 'list', through: 'n1' },
    { kind: 'add', through, node: 's1', role },
    { kind: 'add', through, node: 's0', role },
    ...(role === 'learner' ? [{ kind: 'promote', through, node: 's0' } as const] : []),
    { kind: 'list', through: 'n1' },
    { kind: 'start', node: 's0' },
    { kind: 'promote', through: 'n1', node: 's0' },
    { kind: 'promote', through, node: 's1' },
    // Wait until s0 has applied its own promotion.
    { kind: 'wait', ms: appliedMs },
    { kind: 'list', through: 's0' },
    { kind: 'wipe', node: 's0' },
    { kind: 'start', node: 's0' },
    { kind: 'wait', ms: electionMs },
    { kind: 'add', through, node: 's1', role },
    { kind: 'remove', through, node: 's1' },
    { kind: 'remove', through, node: 's0' },
    { kind: 'wait', ms: electionMs },
    { kind: 'add', through, node: 's1', role },
    { kind: 'remove', through, node: 's1' },
    { kind: 'wipe', node: 'n2' },
    { kind: 'wait', ms: electionMs },
    { kind: 'remove', through, node: 'n1' },
    { kind: 'add', through, node: 's1', role },
    { kind: 'remove', through, node: 'n2' },
    { kind: 'list', through: 'n1' },
    { kind: 'wait', ms: removalMs },
    { kind: 'remove', through, node: 'n1' },
    { kind: 'wait', ms: removalMs },
    { kind: 'start', node: 'n1' },
    { kind: 'wipe', node: 'n1' },
    { kind: 'read', through },
    { kind: 'add', through, node: 'n2', role: 'voter' },
    { kind: 'read', through },
    { kind: 'start', node: 'n2' },
    { kind: 'read', through },
    { kind: 'list', through: 'n2' },
  ];
}

/** Generates random steps. Each choice depends on the model's earlier results, so that most steps are feasible. */
async function randomSteps(
  version: EtcdVersion,
  seed: string,
  count: number,
): Promise<[MembershipStep, string][]> {
  const chance = new SimChance(seed);
  const runner = new MembershipStepRunner(simulated(version, seed));
  const nodes = [...first, ...spares];
  const running = new Set(first);
  // Whether a wiped member can start under its old ID depends on which member led, and real etcd elects at random.
  const wiped = new Set<string>();
  const shown: [MembershipStep, string][] = [];
  const run = async (step: MembershipStep) => {
    const result = await runner.run(step);
    shown.push([step, result]);
    return result;
  };
  await runner.bootstrap(first);
  for (let waits = 0; shown.length < count;) {
    // Favor the longest-running node, which is the most likely to be a member. A step never targets the node that
    // receives the request, so one always remains for the next step.
    const queried = [...running];
    const through = chance.happens(0.3) ? queried[0]! : chance.pick(queried);
    const node = chance.pick(nodes.filter((each) => each !== through));
    const learners = version !== '3.3.25';
    const draw = chance.int(0, 9);
    if (draw <= 1 && waits < 2) {
      waits += 1;
      await run({ kind: 'wait', ms: settledMs });
    } else if (draw <= 3) {
      const role = learners && chance.happens(0.6) ? 'learner' : 'voter';
      if ((await run({ kind: 'add', through, node, role })) !== 'ok') continue;
      wiped.delete(node);
      await run({ kind: 'wait', ms: appliedMs });
    } else if (draw === 4) {
      if ((await run({ kind: 'remove', through, node })) !== 'ok') continue;
      // Wait until a running member has learned of its removal and, if it was the leader, a new one is elected.
      await run({ kind: 'wait', ms: electionMs });
      await run({ kind: 'kill', node });
      running.delete(node);
    } else if (draw === 5 && learners && (running.has(node) || spares.includes(node))) {
      if ((await run({ kind: 'promote', through, node })) === 'ok')
        await run({ kind: 'wait', ms: appliedMs });
    } else if (draw <= 7 && !running.has(node)) {
      if (wiped.has(node)) continue;
      if ((await run({ kind: 'start', node })) === 'serving') running.add(node);
      else await run({ kind: 'kill', node });
    } else if (draw === 8 && running.size > 2 && running.has(node)) {
      if ((await run({ kind: chance.happens(0.5) ? 'kill' : 'wipe', node })) === 'wiped') wiped.add(node);
      running.delete(node);
      await run({ kind: 'wait', ms: electionMs });
    } else if (draw === 9) {
      await run({ kind: 'list', through });
    }
  }
  return shown;
}

describe.concurrent.each(rotatingSample(etcdVersions, 3))('etcd %s and its model', (version) => {
  const role = version === '3.3.25' ? 'voter' : 'learner';

  test('give the same results for the steps of a repair', async () => {
    const steps = repairSteps(role);
    await compare(version, 'chosen', await inModel(version, steps));
  }, 120_000);

  test('give the same results for random membership changes', async () => {
    const seed = process.env.ETCD_AGENT_TEST_SEED ?? `${version} 1`;
    await compare(version, seed, await randomSteps(version, seed, 30));
  }, 120_000);
});

async function inModel(
  version: EtcdVersion,
  steps: readonly MembershipStep[],
): Promise<[MembershipStep, string][]> {
  const runner = new MembershipStepRunner(simulated(version, version));
  await runner.bootstrap(first);
  const shown: [MembershipStep, string][] = [];
  for (const step of steps) shown.push([step, await runner.run(step)]);
  return shown;
}

/** Runs the steps on real etcd. A failure lists every result, with the model's result wherever it differs. */
async function compare(
  version: EtcdVersion,
  name: string,
  expected: readonly [MembershipStep, string][],
): Promise<void> {
  const dir = createWorkspace(`model-${name}`);
  const tlsFiles = await bareTlsFiles(join(dir, 'tls'));
  const etcds = new Map<string, Bare>();
  for (const node of [...first, ...spares])
    etcds.set(node, await BareEtcd.create(node, dir, version, tlsFiles));
  const runner = new MembershipStepRunner(real(etcds));
  try {
    await runner.bootstrap(first);
    const transcript: string[] = [];
    for (const [step, inTheModel] of expected) {
      const shown = await runner.run(step);
      transcript.push(
        `${describeStep(step)}: ${shown}${shown === inTheModel ? '' : `, in the model: ${inTheModel}`}`,
      );
    }
    const differences = transcript.filter((line) => line.includes(', in the model: '));
    expect(differences, `etcd ${version}, ${name}:\n${transcript.join('\n')}`).toEqual([]);
  } finally {
    for (const etcd of etcds.values()) {
      etcd.admin.close();
      await etcd.kill();
    }
  }
}

function real(etcds: ReadonlyMap<string, Bare>): MembershipWorld {
  const at = (node: string) => etcds.get(node)!;
  const bootstrap = first.map((name) => ({ name, peerURLs: [at(name).peerURL] }));
  return {
    admin: (node) => at(node).admin,
    peerURL: (node) => at(node).peerURL,
    start: (node, list) => at(node).start(list ?? bootstrap, list === undefined ? 'new' : 'existing'),
    kill: (node) => at(node).kill(),
    wipe: (node) => at(node).wipe(),
    lastExit: (node) => {
      const { exitCode, log } = at(node);
      return exitCode === null ? undefined : { code: exitCode, words: log };
    },
    wait: sleep,
    nowMs: () => performance.now(),
    settle: (promise) => promise,
  };
}

function simulated(version: EtcdVersion, seed: string): MembershipWorld {
  const cluster = new ModelCluster(seed, version, first.length);
  for (const node of spares) cluster.addNode(node);
  const at = (node: string) => cluster.members.find((member) => member.node === node)!;
  return {
    admin: (node) => at(node).admin,
    peerURL: (node) => at(node).conf.initialAdvertisePeerURLs[0]!,
    start: (node, list) =>
      at(node).start(
        list === undefined
          ? { initialClusterState: 'new' }
          : { initialClusterState: 'existing', initialCluster: list },
      ),
    kill: async (node) => at(node).kill(),
    wipe: async (node) => at(node).wipe(),
    lastExit: (node) => {
      const { cause, lastWords } = at(node).lastExit ?? {};
      return cause?.kind === 'exited' ? { code: cause.code, words: lastWords ?? '' } : undefined;
    },
    wait: (ms) => cluster.wait(ms),
    nowMs: () => cluster.clock.nowMs,
    settle: (promise) => cluster.call(promise),
  };
}
