/** Each node has its own disk, which holds etcd's data and the agent's state. */

import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { kill } from '../support/index.js';
import { needs } from '../tools/needs.js';
import { LoopDisk } from '../worlds/damage/loop-disk.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { powerOff } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

describe.runIf(needs('root'))('a power cut that discards unsynced data', () => {
  test('on all hosts loses no acknowledged write, and no member is taken for damaged', async () => {
    const disks: LoopDisk[] = [];
    let world: HealingWorld | undefined;
    onTestFinished(async () => {
      await world?.cluster.killEverything();
      for (const disk of disks) disk.unmount();
      await world?.close();
    });
    world = await HealingWorld.start({
      arrange({ nodes }) {
        for (const node of nodes) {
          disks.push(new LoopDisk(node.dir));
          node.configure({});
          execFileSync('sync', ['--file-system', node.dir]);
        }
      },
    });
    const { nodes } = world;

    for (let cut = 0; cut < 2; cut++) {
      const { events } = await world.round(async (writer) => {
        await writer.waitForWrites(10);
        for (const node of nodes) {
          node.pauseAgent();
          // Do not wait for etcd to stop, because a sync in progress would complete.
          kill(node.etcdPid()!, 'SIGSTOP');
        }
        for (const disk of disks) disk.cutPower();
        await Promise.all(nodes.map(powerOff));
        for (const disk of disks) disk.restorePower();
        expect(disks.map((disk) => disk.hasUnsyncedWrite)).toEqual([false, false, false]);
        for (const node of nodes) rmSync(node.runDir, { recursive: true, force: true });
        await Promise.all(nodes.map((node) => node.startAgent()));
      });
      expect(Object.values(events).flat().join('\n')).not.toMatch(/damaged/i);
    }
    expect(nodes.flatMap(readPastRepairs)).toEqual([]);
  });
});
