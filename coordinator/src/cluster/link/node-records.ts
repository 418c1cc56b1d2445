/** The coordinator's records of enrolled nodes. */
import { readCertificate } from '@etcd-agent/pki';
import { type NodeRecord, nodeRecordSchema } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';

export function readNodeRecord(state: StateDir, name: string): Promise<NodeRecord | undefined> {
  return state.json(nodeRecordSchema, 'nodes', `${name}.json`);
}

export async function acceptedAgentCertificates(state: StateDir, name: string): Promise<string[]> {
  const record = await readNodeRecord(state, name);
  return [record?.certificate, record?.nextCertificate].filter((pem) => pem !== undefined);
}

export async function saveNodeRecord(state: StateDir, record: NodeRecord): Promise<void> {
  await state.makeDirectory('nodes');
  await state.writeJson(record, 'nodes', `${record.name}.json`);
}

/**
 * Identifies an agent by its public key and by the certificate issued at its latest enrolment. The key stays the same
 * when the certificate is renewed.
 */
export interface EnrolledIdentity {
  readonly certificateSha256: string;
  readonly publicKeySha256: string;
}

/** Returns the hashes of each agent's certificate and public key, by node name. Omits nodes that were never enrolled. */
export async function enrolledNodes(
  state: StateDir,
  names: readonly string[],
): Promise<ReadonlyMap<string, EnrolledIdentity>> {
  const nodes = await Promise.all(names.map((name) => readNodeRecord(state, name)));
  return new Map(
    nodes.flatMap((node) => {
      if (node === undefined) return [];
      const { publicKeySha256 } = readCertificate(node.certificate);
      return [[node.name, { certificateSha256: node.certificateSha256, publicKeySha256 }] as const];
    }),
  );
}
