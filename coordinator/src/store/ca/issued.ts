/** The certificates of applications. This list shows which of them need a former CA, and which can be revoked. */
import { pathToRoot, readCertificate, verifyChain } from '@etcd-agent/pki';
import { type IssuedRecord, issuedRecordSchema } from '../state/records.js';
import type { StateDir } from '../state/state-dir.js';
import { readAuthority } from './signing-authority.js';

export type Issued = IssuedRecord['certificates'][number];

const file = ['ca', 'issued.json'] as const;

export async function readIssued(state: StateDir): Promise<readonly Issued[]> {
  return (await state.json(issuedRecordSchema, ...file))?.certificates ?? [];
}

export function keepIssued(state: StateDir, certificates: readonly Issued[]): Promise<void> {
  return state.writeJson({ certificates }, ...file);
}

/** The last one of each name, where it was not taken back. */
export function inUse(all: readonly Issued[]): Issued[] {
  return all.filter(
    ({ name, revokedAt }, at) =>
      revokedAt === undefined && !all.slice(at + 1).some((each) => each.name === name),
  );
}

/** Those in use that have not expired. */
export function stillValid(all: readonly Issued[], now: Date): Issued[] {
  return inUse(all).filter(({ certificate }) => readCertificate(certificate).notAfter > now);
}

/** Names of applications whose certificates only a former CA vouches for. */
export async function needFormer(state: StateDir): Promise<string[]> {
  const now = new Date();
  const { known } = await readAuthority(state, 'etcd', now, true);
  const authority = pathToRoot(known).at(-1)!;
  return stillValid(await readIssued(state), now)
    .filter(({ certificate: leaf }) => !verifyChain({ leaf, authority, now, usage: 'client auth' }).ok)
    .map(({ name }) => name);
}
