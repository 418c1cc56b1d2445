/** Compares the agents' specs with the current ones. This module has no side effects. */
import { isDeepStrictEqual } from 'node:util';
import type { MemberSpec } from '@etcd-agent/protocol';

export interface MissedChange {
  readonly node: string;
  /** Empty if only the etcd version or the pinned keys differ. */
  readonly subjects: readonly string[];
  /** Set if the agent may reject renewed certificates. */
  readonly lacksKeyPins: boolean;
}

const subjects: Readonly<Record<string, (spec: MemberSpec) => unknown>> = {
  'the etcd settings': ({ etcd: { version: _, ...settings } }) => settings,
  'the nodes': ({ agents, unwanted }) => [
    agents.map(({ name, address, port, clientURLs }) => [name, address, port, clientURLs[0]]),
    unwanted,
  ],
  "the agents' certificates": ({ agents }) => agents.map(({ certificateSha256 }) => certificateSha256),
  healing: ({ healing }) => healing,
  snapshots: ({ snapshots, s3 }) => [snapshots, s3],
  maintenance: ({ maintenance }) => maintenance,
  'the webhook': ({ webhook }) => webhook,
};

export function compareSpecs(older: MemberSpec, current: MemberSpec): MissedChange {
  const sent = asSent(current);
  const hasPins = ({ agents }: MemberSpec): boolean =>
    agents.some(({ publicKeySha256 }) => publicKeySha256 !== undefined);
  return {
    node: older.node,
    subjects: Object.entries(subjects)
      .filter(([, select]) => !isDeepStrictEqual(select(older), select(sent)))
      .map(([name]) => name),
    lacksKeyPins: hasPins(sent) && !hasPins(older),
  };
}

/** The outcome if two state directories have given one generation to different specs. */
export interface SpecRace {
  /** The other directory's specs. */
  readonly rivals: readonly MemberSpec[];
  /**
   * True if no agent has this directory's spec. If each directory has reached some agents, neither is stale, and the
   * first to send a new generation wins.
   */
  readonly isLost: boolean;
}

export const noRace: SpecRace = { rivals: [], isLost: false };

/** Ignores the received specs of other generations. */
export function compareGeneration(current: readonly MemberSpec[], received: readonly MemberSpec[]): SpecRace {
  const peers = received.filter(({ generation }) => generation === current[0]?.generation);
  const sent = current.map(asSent);
  const rivals = peers.filter((spec) => !sent.some((each) => isDeepStrictEqual(each, spec)));
  return { rivals, isLost: rivals.length > 0 && rivals.length === peers.length };
}

/** The transfer to the agent drops undefined fields. */
function asSent(spec: MemberSpec): MemberSpec {
  return JSON.parse(JSON.stringify(spec)) as MemberSpec;
}
