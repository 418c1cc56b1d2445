/** `status` on a host that stalls, which makes its deadlines expire while the cluster serves. */
import { expect, onTestFinished, test } from 'vitest';
import { describeOutcome, rotatingEtcdVersion } from '../support/index.js';
import { sleep } from '../support/wait.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

test('status that is suspended for 20 s at any point reports neither an outage nor unreachable hosts', async () => {
  const world = await HealingWorld.start({ version: rotatingEtcdVersion('3.6.18') });
  onTestFinished(() => world.close());
  const { cluster } = world;
  const startedMs = performance.now();
  await cluster.must(['status']);
  const durationMs = performance.now() - startedMs;

  // One command runs at a time, so that each is stopped at a later point of its run.
  const stopped = [];
  for (let part = 20; part < 100; part += 4) {
    const status = cluster.startCoordinator(['status', '-o', 'json']);
    await sleep((durationMs * part) / 100);
    status.kill('SIGSTOP');
    stopped.push(status);
  }
  await sleep(20_000);
  for (const status of stopped) {
    status.kill('SIGCONT');
    const outcome = await status.ended;
    // A busy test machine can make a member slow, which is exit code 3.
    expect([0, 3], describeOutcome(outcome)).toContain(outcome.code);
    expect(['serving', 'degraded', 'unknown']).toContain(JSON.parse(outcome.stdout).verdict);
  }
});
