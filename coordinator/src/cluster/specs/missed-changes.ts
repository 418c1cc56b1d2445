/** Compares an agent's outdated spec with the current one. This module has no side effects. */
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
  // The transfer to the agent drops undefined fields.
  const sent = JSON.parse(JSON.stringify(current)) as MemberSpec;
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
