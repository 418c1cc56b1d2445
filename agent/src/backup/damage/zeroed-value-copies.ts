/** Compares values that have a zeroed block with their copies in snapshots and on the members. */
import {
  type EtcdAdmin,
  EtcdError,
  keyAfter,
  ProtobufMessage,
  type ZeroedRecord,
  zeroedValueDigest,
} from '@etcd-agent/etcd';
import { type Files, ignoreErrors, trackGarbageBytes } from '@etcd-agent/platform';
import type { HealAssessment } from '../../heal/assessment.js';
import type { AgentHost } from '../../host/agent-host.js';
import { independentMembers } from '../../member/data/independence.js';
import { justBefore, matchInFile, type ZeroedValue } from '../../member/data/zeroed-values.js';

const currentRevision = 0;

/** Finds the last snapshot without the value. `snapshots` are in creation order. */
export async function compareWithSnapshots(
  files: Files,
  snapshots: readonly { readonly path: string; readonly at: string }[],
  value: ZeroedValue,
): Promise<ZeroedValue> {
  let { cleanAt } = value;
  for (const { path, at } of snapshots.toReversed()) {
    const [match] = await matchInFile(files, path, [value]);
    if (match === 'different') return { ...value, cleanAt: at, state: 'damaged' };
    if (match === 'absent') return { ...value, cleanAt: at };
    if (match === 'same') cleanAt = justBefore(at);
  }
  return { ...value, cleanAt };
}

/** A member that does not respond changes nothing. */
export async function compareWithMembers(
  host: AgentHost,
  { spec, identity, observation, observed }: HealAssessment,
  values: readonly ZeroedValue[],
): Promise<ZeroedValue[]> {
  const members = observation.endpoints.flatMap(({ node, admin, status }) =>
    admin && status?.clusterId === observed.localNode.clusterId ? [{ node, admin, id: status.memberId }] : [],
  );
  const local = members.find(({ node }) => node === spec.node)?.admin;
  const independent = members.length > 1 ? await independentMembers(host, spec, identity) : new Set();
  const voters = members.filter(({ id }) => independent.has(id));
  const compared: ZeroedValue[] = [];
  for (const value of values) {
    const asked = value.state === 'damaged' ? [] : voters;
    const votes = await Promise.all(
      asked.map(({ admin }) => hasValue(admin, value).catch(ignoreErrors(EtcdError))),
    );
    const isCurrent = local && (await isServed(local, value).catch(ignoreErrors(EtcdError)));
    const state = votes.filter(Boolean).length >= 2 ? 'confirmed' : value.state;
    compared.push({ ...value, state, isCurrent: isCurrent ?? value.isCurrent });
  }
  return compared;
}

async function hasValue(admin: EtcdAdmin, value: ZeroedValue): Promise<boolean> {
  // A current value outlasts the compaction of its revision.
  if (await isServed(admin, value)) return true;
  return (await readValue(admin, value, value.revision))?.digest === value.digest;
}

/** A client that reads a damaged value and writes it back does not repair it. */
async function isServed(admin: EtcdAdmin, value: ZeroedValue): Promise<boolean> {
  const current = await readValue(admin, value, currentRevision);
  return (
    current?.digest === value.digest && (value.state === 'damaged' || current.revision === value.revision)
  );
}

async function readValue(admin: EtcdAdmin, { key }: ZeroedRecord, revision: number) {
  const from = Buffer.from(key, 'latin1');
  const [record] = (await admin.records({ from, end: keyAfter(from) }, 1, String(revision))).keys;
  if (record === undefined) return undefined;
  trackGarbageBytes(record.bytes.length);
  return {
    digest: zeroedValueDigest(new ProtobufMessage(record.bytes).bytes(5)),
    revision: Number(record.modRevision),
  };
}
