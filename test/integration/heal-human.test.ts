/**
 * An agent is suspended (SIGSTOP) while an operator manually replaces its member. It must do no harm when it resumes.
 */
import { beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/index.js';
import { journalOf, repairsOf } from '../worlds/loopback/agent-record.js';
import { wipe } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { replaceManually } from '../worlds/loopback/manual-replacement.js';

/** In order. Polling can miss a short stage, so any later stage also counts as reached. */
const stages = ['removing', 'quarantining', 'adding', 'added', 'joining', 'promoting', 'finishing'];

let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start();
  return () => world.close();
});

test.each(['added', 'removing'])(
  'if an operator replaces a member while its agent is suspended mid-repair (stage %s), the node ends with one healthy member',
  async (stage) => {
    const node = world.nodes[0]!;
    await world.round(async () => {
      await wipe(node, 'killed');
      const reached = stages.slice(stages.indexOf(stage));
      await waitFor(`the stage ${stage}`, () => reached.includes(journalOf(node)?.stage ?? ''), 30_000, 1);
      node.pauseAgent();
      await replaceManually(world, node);
      node.resumeAgent();
    });
  },
);

test('if an operator replaces a member while its idle agent is suspended, the resumed agent accepts it and starts no repair', async () => {
  const node = world.nodes[1]!;
  const before = repairsOf(node).length;
  let id = '';
  await world.round(async () => {
    node.pauseAgent();
    id = await replaceManually(world, node);
    node.resumeAgent();
  });
  expect(await world.memberId(node)).toBe(id);
  expect(repairsOf(node)).toHaveLength(before);
});
