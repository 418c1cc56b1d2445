/** Tests only the random selection. test/hosts/rounds.test.ts runs the rounds on booted hosts. */
import { expect, test } from 'vitest';
import { randomFaultRounds, roundFaultKinds } from './rounds.js';

const hosts = ['a', 'b', 'c', 'd', 'e'];
const seeds = Array.from({ length: 50 }, (_, at) => String(at));

test('the same seed gives the same rounds of faults, and a shorter run is a prefix of a longer one', () => {
  expect(randomFaultRounds('1', 40, hosts).slice(0, 20)).toEqual(randomFaultRounds('1', 20, hosts));
  expect(randomFaultRounds('2', 20, hosts)).not.toEqual(randomFaultRounds('1', 20, hosts));
});

test('twenty rounds include every kind of fault', () => {
  for (const seed of seeds) {
    const kinds = randomFaultRounds(seed, 20, hosts).flatMap(({ faults }) => faults.map(({ kind }) => kind));
    expect(roundFaultKinds.filter((kind) => !kinds.includes(kind))).toEqual([]);
  }
});

test('each round affects one host or two different ones, so five members keep quorum', () => {
  const rounds = seeds.flatMap((seed) => randomFaultRounds(seed, 20, hosts));
  const sizes = rounds.map(({ faults }) => new Set(faults.map(({ on }) => on)).size);
  expect(rounds.map(({ faults }) => faults.length)).toEqual(sizes);
  expect([...new Set(sizes)].sort()).toEqual([1, 2]);
});

test('some round partitions one host while the data of another is wiped', () => {
  const texts = seeds.flatMap((seed) => randomFaultRounds(seed, 20, hosts).map(({ text }) => text));
  expect(texts.filter((text) => /partitioned; .*wiped/.test(text)).length).toBeGreaterThan(0);
});
