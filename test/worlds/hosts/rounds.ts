/**
 * Draws rounds of random faults for five hosts from a seed. Each round affects one or two hosts, so quorum is always
 * kept. Every kind of fault is drawn once before any is repeated.
 */
import { SimChance } from '../simulated/chance.js';

/** The host keeps its member after these faults. */
const keepingMember = [
  'etcd is killed',
  'etcd receives SIGTERM',
  'etcd is stopped with systemctl',
  'etcd is killed with systemctl',
  '/etc/etcd is deleted',
  'the agent is killed',
  'the agent is restarted',
  'the host loses power',
  'the host is rebooted',
  'the host is partitioned',
  'outbound packets to peers are dropped',
] as const;
/** The host's member is replaced after these faults. */
const replacing = [
  'the data is wiped',
  'the WAL is corrupted',
  'the host loses power during a repair',
  'the disk is rolled back',
  'the host is reinstalled',
] as const;
/** These faults run alone, because all partitions are healed together and operator commands need reachable hosts. */
const singleFaults: readonly RoundFaultKind[] = [
  'the host is partitioned',
  'outbound packets to peers are dropped',
  'the disk is rolled back',
  'the host is reinstalled',
];
/** These faults can be combined with a partition. A repair must then wait until the partitioned host is back. */
const withPartition: readonly RoundFaultKind[] = ['the data is wiped', 'etcd is killed'];
const twoAtOnce = 0.35;

export const roundFaultKinds = [...keepingMember, ...replacing];
export type RoundFaultKind = (typeof roundFaultKinds)[number];

interface RoundFault<Name> {
  readonly kind: RoundFaultKind;
  readonly on: Name;
}

export interface FaultRound<Name> {
  readonly number: number;
  /** The test title. */
  readonly text: string;
  readonly faults: readonly RoundFault<Name>[];
}

export function replacesMember(kind: RoundFaultKind): boolean {
  return (replacing as readonly string[]).includes(kind);
}

export function randomFaultRounds<Name>(
  seed: string,
  count: number,
  hosts: readonly Name[],
): FaultRound<Name>[] {
  const chance = new SimChance(seed);
  let deck: RoundFaultKind[] = [];
  return Array.from({ length: count }, (_, at) => {
    if (deck.length === 0) deck = chance.shuffled(roundFaultKinds);
    const kind = deck.pop()!;
    const [on, other] = chance.shuffled(hosts) as [Name, Name];
    const combinable = singleFaults.includes(kind)
      ? kind === 'the host is partitioned'
        ? withPartition
        : []
      : roundFaultKinds.filter((each) => !singleFaults.includes(each));
    const second =
      combinable.length > 0 && chance.happens(twoAtOnce)
        ? [{ kind: chance.pick(combinable), on: other }]
        : [];
    const faults = [{ kind, on }, ...second];
    return { number: at + 1, text: faults.map((each) => `${each.on}: ${each.kind}`).join('; '), faults };
  });
}
