/** Ctrl-C at any point gives exit code 130 and a hint, and rerunning the command completes it. */
import { existsSync, mkdirSync, readdirSync, watch } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import {
  clusterForTest,
  describeOutcome,
  type ProgramOutcome,
  type RunningProgram,
  type TestCluster,
  testCluster,
} from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';

/** Sends SIGINT at the first matching line. Fails with the program's outcome if it exits before printing that line. */
async function interruptAt(running: RunningProgram, line: RegExp, afterMs = 0): Promise<ProgramOutcome> {
  let observed = false;
  running.onLine((text) => {
    if (observed || !line.test(text)) return;
    observed = true;
    setTimeout(() => running.kill('SIGINT'), afterMs);
  });
  const outcome = await running.ended;
  expect(observed, describeOutcome(outcome)).toBe(true);
  return outcome;
}

/** A signal that arrives during the exit, after the result was printed, finds no handler and ends the process. */
function hasFinished({ code, signal, stdout }: ProgramOutcome): boolean {
  return code === 0 || (signal === 'SIGINT' && stdout !== '');
}

function expectInterrupted(outcome: ProgramOutcome): void {
  expect(outcome.code, describeOutcome(outcome)).toBe(130);
  expect(outcome.stdout).toBe('');
  expect(outcome.stderr).toMatch(/interrupted; run the same command again to resume\n$/);
}

describe('Ctrl-C during a bootstrap', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await testCluster();
    await cluster.prepare();
    return () => cluster.close();
  });

  const stages = [
    'Inspect the nodes',
    'Enrol',
    'Check',
    'Issue certificates',
    'Configure',
    'Start etcd',
    'Wait until',
  ];
  /** A late interrupt may leave the next run nothing to do in a stage, so any later stage also matches. */
  const from = (stage: string) =>
    new RegExp(`^(${stages.slice(stages.indexOf(stage)).join('|')})(?!.*: done)`);

  // The cases share one cluster. Each run resumes where the previous one was interrupted.
  it.each([
    ['inspecting the nodes', 'Inspect the nodes', 0],
    ['enrolling', 'Enrol', 5],
    ['enrolling (later)', 'Enrol', 60],
    ['running preflight checks', 'Check', 20],
    ['issuing certificates', 'Issue certificates', 0],
    ['configuring', 'Configure', 0],
    ['starting etcd', 'Start etcd', 0],
    ['waiting for healthy members', 'Wait until', 0],
  ])('while %s exits 130 and says how to resume', async (_when, stage, afterMs) => {
    const running = cluster.startCoordinator(['bootstrap', '--yes']);
    const outcome = await interruptAt(running, from(stage), afterMs);
    // The last stage may finish before the signal arrives.
    if (stage === stages.at(-1) && hasFinished(outcome)) return;
    expectInterrupted(outcome);
  });

  it('is completed by a rerun, which gives a healthy cluster with the originally recorded IDs', async () => {
    const before = cluster.record();
    const outcome = await cluster.bootstrap();
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    expect(outcome.stdout.match(/is healthy: successfully committed proposal/g)).toHaveLength(3);
    expect(cluster.record()).toMatchObject({
      bootstrapId: before!.bootstrapId,
      clusterId: before!.clusterId,
    });
    const status = await cluster.coordinator(['status', '-o', 'json']);
    expect(status.code, describeOutcome(status)).toBe(0);
  });
});

describe('Ctrl-C during a check', () => {
  it('closes the temporary listeners, so the next check finds the ports free', async (context) => {
    const cluster = await clusterForTest(context, { nodes: 2 });
    await cluster.prepare();
    const interruptCheck = () => interruptAt(cluster.startCoordinator(['check']), /^Check \.\.\.$/, 30);
    let interrupted = await interruptCheck();
    // The check may finish before the signal arrives, but not five times in a row.
    for (let retry = 1; retry <= 4 && hasFinished(interrupted); retry += 1)
      interrupted = await interruptCheck();
    expectInterrupted(interrupted);
    const outcome = await cluster.coordinator(['check']);
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
  });
});

describe('Ctrl-C during init', () => {
  it.each(rotatingSample([0, 20, 60, 150], 4))(
    'after %d ms does not prevent a second init',
    async (afterMs) => {
      const cluster = await testCluster({ nodes: 1 });
      const outcome = await interruptAt(
        cluster.startCoordinator(['init', '-f', cluster.topologyFile]),
        /^Create the CAs/,
        afterMs,
      );
      // The command may finish before the signal arrives.
      if (!hasFinished(outcome)) {
        expectInterrupted(outcome);
        expect(existsSync(join(cluster.stateDir, 'cluster.yaml'))).toBe(false);
        await cluster.must(['init', '-f', cluster.topologyFile]);
      }
      expect(readdirSync(join(cluster.stateDir, 'ca'))).toHaveLength(6);
      await cluster.must(['token', 'etcd0']);
    },
  );

  it('is ignored once the state directory is fully written, so init finishes', async () => {
    const cluster = await testCluster({ nodes: 1 });
    mkdirSync(cluster.stateDir, { mode: 0o700 });
    const running = cluster.startCoordinator(['init', '-f', cluster.topologyFile]);
    const watcher = watch(cluster.stateDir, (_event, name) => {
      if (name === 'cluster.yaml') running.kill('SIGINT');
    });
    const outcome = await running.ended;
    watcher.close();
    expect(hasFinished(outcome), describeOutcome(outcome)).toBe(true);
    expect(outcome.stdout).toMatch(/ initialized in /);
  });
});

describe('Ctrl-C during the token command', () => {
  it('does not prevent the next token command', async () => {
    const cluster = await testCluster({ nodes: 1 });
    await cluster.must(['init', '-f', cluster.topologyFile]);
    const codes = new Set<number | null>();
    for (const afterMs of [50, 150, 250, 350]) {
      const running = cluster.startCoordinator(['token', 'etcd0']);
      setTimeout(() => running.kill('SIGINT'), afterMs);
      const { code, signal } = await running.ended;
      // Before the handler is installed, SIGINT kills the process. A shell also reports that as 130.
      codes.add(signal === 'SIGINT' ? 130 : code);
    }
    for (const code of codes) expect([0, 130]).toContain(code);
    expect(codes).toContain(130);
    expect((await cluster.must(['token', 'etcd0'])).stdout).toMatch(/^etcd-agent-join-v1\./);
  });
});
