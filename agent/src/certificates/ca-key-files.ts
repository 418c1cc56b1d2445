/** Remembers where adoption found CA keys on this host, so that `status` can report them while etcd trusts them. */
import { join } from 'node:path';
import { isCertificateFile, readCertificate, splitCertificates } from '@etcd-agent/pki';
import * as z from 'zod';
import type { AgentHost } from '../host/agent-host.js';
import { StateFile } from '../host/state/state-file.js';
import { findMatchingKey, nearbyFiles } from '../member/inspect/tls-files.js';
import { readCertificateFile } from './stored-pems.js';

const recordSchema = z.object({
  authorities: z.array(z.string().refine(isCertificateFile)),
  paths: z.array(z.string()),
});
type CaKeyRecord = z.infer<typeof recordSchema>;

export const caKeyRecordFile = ({
  files,
  paths,
}: Pick<AgentHost, 'files' | 'paths'>): StateFile<CaKeyRecord> =>
  new StateFile(files, join(paths.certificatesDir, 'ca-key-files.json'), {
    schema: recordSchema,
    onDamage: 'fail',
    afterLoss: 'status then no longer reports CA keys that remain on this host',
    layout: 'compact',
  });

export function recordCaKeyFiles(host: AgentHost, record: CaKeyRecord): Promise<void> {
  return caKeyRecordFile(host).save(record);
}

export function wasAdopted(host: AgentHost): Promise<boolean> {
  return host.files.exists(caKeyRecordFile(host).path);
}

/** Returns the files that still contain a CA key, including copies in the same directories and in the backup. */
export async function caKeyFiles(host: AgentHost): Promise<string[]> {
  const record = await caKeyRecordFile(host).read();
  if (record === undefined) return [];
  const { authorities, paths } = record;
  if (await areRotatedOut(host, authorities)) return [];
  const found: string[] = [];
  const backups = paths.map((path) => join(host.paths.stateDir, 'adoption', 'files', path));
  for (const path of new Set([...paths, ...backups, ...(await nearbyFiles(host.files, paths))]))
    if ((await findMatchingKey(host.files, path, authorities)) !== undefined) found.push(path);
  return found;
}

/** After a CA rotation, the keys give no access to etcd. They may have to stay on the host for other software. */
async function areRotatedOut(host: AgentHost, authorities: readonly string[]): Promise<boolean> {
  const etcdCa = await readCertificateFile(host, 'etcd-root-ca.pem');
  const peerCa = await readCertificateFile(host, 'peer-ca.pem');
  if (etcdCa === undefined || peerCa === undefined) return false;
  const publicKey = (pem: string) => readCertificate(pem).publicKeySha256;
  const trusted = [etcdCa, peerCa].flatMap(splitCertificates).map(publicKey);
  return !authorities.some((pem) => trusted.includes(publicKey(pem)));
}
