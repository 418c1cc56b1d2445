import { readFileSync } from 'node:fs';
import { beforeEach, expect, it } from 'vitest';
import type { WalTracker } from '../../../member/data/wal-tracker.js';
import { writeFile } from '../../../member/testing/fake-node.js';
import { peer } from '../../plan/testdata/observed-states.js';
import { StepFixture } from '../../testing/step-fixture.js';
import { ObservationHistory } from '../cluster/observation-history.js';
import { WalCheck } from './wal-check.js';

let node: StepFixture;
let check: WalCheck;
let isTruncated: boolean;
beforeEach(() => {
  node = new StepFixture();
  node.writeData();
  isTruncated = false;
  const tracker = {
    isCut: async (_dir: string, _id: string, isDamaged: boolean) => isDamaged,
    hasForgotten: () => isTruncated,
  };
  check = new WalCheck(node.host, tracker as unknown as WalTracker, new ObservationHistory([]));
});
const recorded = (index: string) => ({
  ...node.etcd.observation(),
  peers: [peer(0, { remembered: [{ memberId: node.spec.memberId, term: '2', index }] })],
});
const facts = (index: string) => check.facts(node.spec.memberId, recorded(index), node.nowMs);
function damageThirdEntry(): void {
  node.writeData({ entries: ['a', 'b', 'third', 'd'] });
  writeFile(
    node.segment,
    Buffer.from(readFileSync(node.segment, 'latin1').replace('third', 'THIRD'), 'latin1'),
  );
}

it("a stopped member's WAL is compared with the recorded positions", async () => {
  await check.read(node.spec);
  expect(facts('3')).toMatchObject({ behind: false });
  expect(facts('4')).toMatchObject({ behind: true });
  damageThirdEntry();
  await check.read(node.spec);
  expect(facts('1')).toMatchObject({ behind: true, damaged: true });
});

it('a result is still valid after a comparison in which a peer timed out', async () => {
  await check.readAndCompare(node.spec, async () => {
    node.nowMs += 11_000;
  });
  expect(facts('3')).toMatchObject({ behind: false, forMs: 0 });
});

it('a WAL that changed during a slow comparison must be checked again', async () => {
  await check.readAndCompare(node.spec, async () => {
    node.nowMs += 11_000;
    node.writeData({ entries: ['a', 'b', 'c', 'd', 'e'] });
  });
  expect(facts('3')).toEqual({ kind: 'notChecked' });
});

it('a result is discarded once etcd runs, unless etcd truncated its WAL', async () => {
  for (const discard of [() => check.forget(), () => check.noteRunning(node.spec, 0)]) {
    await check.read(node.spec);
    discard();
    expect(facts('4')).toEqual({ kind: 'notChecked' });
  }
  isTruncated = true;
  check.noteRunning(node.spec, 0);
  expect(facts('3')).toMatchObject({ behind: true });
});

it('a running etcd is behind only if an undamaged read after the observation shows it', async () => {
  const unjoined = async (pid: number, index: string) => {
    check.noteRunning(node.spec, 0);
    await check.checkUnjoined(node.spec, pid, recorded(index));
    return facts(index);
  };
  expect(await unjoined(1, '3')).toEqual({ kind: 'notChecked' });
  damageThirdEntry();
  expect(await unjoined(1, '4')).toEqual({ kind: 'notChecked' });
  node.writeData({ entries: [...'abcd'] });
  expect(await unjoined(1, '4')).toEqual({ kind: 'notChecked' });
  expect(await unjoined(1, '5')).toMatchObject({ behind: true });
  node.writeData({ entries: [...'abcde'] });
  expect(await unjoined(2, '5')).toEqual({ kind: 'notChecked' });
});
