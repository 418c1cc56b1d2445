/** Quorum recovery from a survivor whose agent is too old to replay its WAL. */
import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { expectExit, programPaths, waitFor } from '../support/index.js';
import { releasedPrograms } from '../support/releases.js';
import { needs } from '../tools/needs.js';
import { listQuarantinedDirs } from '../worlds/loopback/agent-record.js';
import { loadingMarker, loseMajority } from '../worlds/loopback/loading-survivor.js';

/** A release whose agent cannot replay the WAL. */
const olderRelease = '49b20a35';
const recover = ['recover', '--yes', '--confirm', 'test'];
const patient = { timeoutMs: 240_000 };
const hasOlderRelease = needs(`release ${olderRelease}`);

test.runIf(hasOlderRelease)(
  'with an older agent, recover refuses while the survivor makes no progress, and the advised upgrade keeps every write',
  async () => {
    const { world, survivor, written } = await loseMajority((await releasedPrograms(olderRelease)).agent);
    expectExit(await world.cluster.coordinator(recover, patient), 6, 'so that the agent can replay the log');
    expect(listQuarantinedDirs(survivor)).toEqual([]);
    await survivor.terminateAgent();
    survivor.agentProgram = programPaths.agent;
    await survivor.startAgent();
    await world.cluster.must(recover, patient);
    await world.expectWritesKept(written);
  },
);

test.runIf(hasOlderRelease)(
  'with an older agent, recover waits until the survivor has loaded, and loses only the entries that the plan counts',
  async () => {
    const { world, survivor, written } = await loseMajority((await releasedPrograms(olderRelease)).agent);
    const { losses } = JSON.parse((await world.cluster.must(['recover', '--dry-run', '-o', 'json'])).stdout);
    const running = world.cluster.startCoordinator(recover, patient);
    await waitFor('recover to wait', () => running.stderr().includes('waiting for etcd to apply'), 120_000);
    rmSync(loadingMarker(survivor));
    expectExit(await running.ended, 0);
    const kept = written.acknowledged.length - Number(losses.unconfirmed);
    await world.expectWritesKept({ ...written, acknowledged: written.acknowledged.slice(0, kept) });
  },
);
