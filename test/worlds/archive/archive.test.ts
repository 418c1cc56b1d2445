import { expect, test } from 'vitest';
import { archiveFaults } from './faults.js';
import { runArchive } from './run-archive.js';

/** One seed, or a range such as `1-5000`. */
const selected = process.env.ETCD_AGENT_TEST_ARCHIVE_SEEDS;
const consequences = [
  'election',
  'truncated log',
  'catch-up by snapshot',
  'replaced member',
  'reported loss',
  'failed upload',
  'pruned snapshot',
];

test('under random faults, every range that the archive advertises holds exactly the committed entries', {
  timeout: 3_600_000,
}, async () => {
  const [first = 0, last = first] = (selected ?? '1-12').split('-').map(Number);
  expect(last, 'the last seed').toBeGreaterThanOrEqual(first);
  const occurred = new Set<string>();
  for (let seed = first; seed <= last; seed++) {
    const { violation, log, events } = await runArchive(seed);
    const command = `ETCD_AGENT_TEST_ARCHIVE_SEEDS=${seed} npx vitest run --project slow worlds/archive`;
    if (violation !== undefined) expect.fail(`seed ${seed}: ${violation}\n${command}\n${log}`);
    for (const event of events) occurred.add(event);
  }
  if (selected === undefined)
    expect([...Object.keys(archiveFaults), ...consequences].filter((event) => !occurred.has(event))).toEqual(
      [],
    );
});

test('a seed always gives the same run', async () => {
  expect(await runArchive(1)).toEqual(await runArchive(1));
});
