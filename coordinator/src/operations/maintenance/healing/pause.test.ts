import { expect, it } from 'vitest';
import { runningCluster } from '../../../testing/running-cluster.js';
import { pauseHealingChange } from './pause.js';

it('a pause reaches the remaining agents even if one is down and the state directory is locked and stale', async () => {
  const cluster = await runningCluster();
  const ends: number[] = [];
  cluster.setAll({
    generation: 9,
    handlers: { 'heal.pause': ({ until }) => ends.push(Date.parse(until)) as never },
  });
  cluster.node('n0').isAgentUp = false;
  const earliest = Date.now() + 3_600_000;
  const change = pauseHealingChange(cluster.context, { forMs: 3_600_000, reason: 'maintenance' });
  const outcome = await cluster.state.whileLocked('another command', () => cluster.run(change));
  expect(outcome).toMatchObject({ result: { unreachable: [{ nodeAddress: { name: 'n0' } }] } });
  expect(ends.filter((end) => end >= earliest && end <= Date.now() + 3_600_000)).toHaveLength(2);
});
