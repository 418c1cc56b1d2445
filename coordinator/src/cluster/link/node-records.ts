/** The nodes that have an identity, as the coordinator knows them. */
import { readCertificate } from '@etcd-agent/pki';
import { type NodeRecord, nodeRecordSchema } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';

export function readNode(state: StateDir, name: string): Promise<NodeRecord | undefined> {
  return state.json(nodeRecordSchema, 'nodes', `${name}.json`);
}

export async function keepNode(state: StateDir, record: NodeRecord): Promise<void> {
  await state.makeDirectory('nodes');
  await state.writeJson(record, 'nodes', `${record.name}.json`);
}

/** By which others know an agent: the certificate that it was enrolled with last, and its key, which stays when that is renewed. */
export interface Enrolled {
  readonly certificateSha256: string;
  readonly publicKeySha256: string;
}

/** By name; nodes never enrolled are left out. */
export async function enrolledNodes(
  state: StateDir,
  names: readonly string[],
): Promise<ReadonlyMap<string, Enrolled>> {
  const nodes = await Promise.all(names.map((name) => readNode(state, name)));
  return new Map(
    nodes.flatMap((node) => {
      if (node === undefined) return [];
      const { publicKeySha256 } = readCertificate(node.certificate);
      return [[node.name, { certificateSha256: node.certificateSha256, publicKeySha256 }] as const];
    }),
  );
}
