/** A restore that the previous release began, on hosts that are upgraded before it has finished. */
import { describe, expect, test } from 'vitest';
import { expectExit, programPaths } from '../support/index.js';
import { startProgram } from '../support/programs.js';
import { releasedPrograms } from '../support/releases.js';
import { needs } from '../tools/needs.js';
import { latestKeys, RestoreWorld, snapshotKeys } from '../worlds/loopback/restore-world.js';

describe.runIf(needs('release 289817c6'))('an unfinished restore of 289817c6', () => {
  test.for([
    ['resumed', 'Pause the agents'],
    ['resumed', 'Restore the snapshot on every node'],
    ['undone', 'Restore the snapshot on every node'],
  ])('can be %s from the phase "%s"', async ([action, phase], { onTestFinished }) => {
    const older = await releasedPrograms('289817c6');
    const world = await RestoreWorld.start('3.4.23', {
      arrange(cluster) {
        for (const node of cluster.nodes) node.agentProgram = older.agent;
      },
    });
    onTestFinished(() => world.healing.close());
    const { cluster, nodes, file } = world;
    const running = startProgram(older.coordinator, [
      '--state',
      cluster.stateDir,
      'restore',
      file,
      '--yes',
      '--confirm',
      'test',
    ]);
    running.onLine((line) => {
      if (!line.startsWith(phase!)) return;
      running.kill('SIGKILL');
      for (const node of nodes) node.pauseAgent();
    });
    expect((await running.ended).code).not.toBe(0);
    for (const node of nodes) {
      await node.terminateAgent();
      node.agentProgram = programPaths.agent;
    }
    await cluster.startAgents();
    const isResumed = action === 'resumed';
    expectExit(await (isResumed ? cluster.coordinator(['restore', '--resume']) : world.undo()), 0);
    await world.settled();
    expect(await world.keys()).toBe(isResumed ? snapshotKeys : latestKeys);
  });
});
