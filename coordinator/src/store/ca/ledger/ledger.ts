/**
 * Maintains a ledger of node certificates, operator certificates and revoked serial numbers. Revocations are permanent,
 * so the ledger must never be rolled back. These functions rewrite the whole file, so call them sequentially while
 * holding the state lock.
 */
import { isDeepStrictEqual } from 'node:util';
import { readCertificate, serialsOf } from '@etcd-agent/pki';
import type { Revocations } from '@etcd-agent/protocol';
import { Failure } from '../../../base/failure.js';
import { type LedgerRecord, ledgerRecordSchema } from '../../state/records.js';
import type { StateDir } from '../../state/state-dir.js';
import { readAdoptedPki } from '../adopted.js';
import { readAuthority } from '../signing-authority.js';
import { readIssuedCertificates, saveIssuedCertificates } from './issued-certificates.js';

export type RevocationListName = keyof Revocations;
export type LedgerEntry = LedgerRecord['certificates'][number];

const file = ['ca', 'ledger.json'] as const;
const empty: LedgerRecord = { certificates: [], revoked: { etcd: [], peer: [] }, delivered: {} };

export async function readLedger(state: StateDir): Promise<LedgerRecord> {
  return (await state.json(ledgerRecordSchema, ...file)) ?? empty;
}

export async function updateLedger(
  state: StateDir,
  change: (ledger: LedgerRecord) => Partial<LedgerRecord>,
): Promise<LedgerRecord> {
  const before = await readLedger(state);
  const after = { ...before, ...change(before) };
  if (!isDeepStrictEqual(before, after)) await state.writeJson(ledgerRecordSchema.parse(after), ...file);
  return after;
}

/**
 * Adds certificates to the ledger, dropping duplicate and expired entries. Call this before installing a certificate,
 * so that it can be revoked later.
 */
export async function recordCertificates(
  state: StateDir,
  holder: { node: string } | 'operator',
  certificates: readonly { list: RevocationListName; pem: string }[],
): Promise<void> {
  const node = holder === 'operator' ? null : holder.node;
  const entries = certificates.map(({ list, pem }): LedgerEntry => {
    const { publicKeySha256, notAfter } = readCertificate(pem);
    const [serial, ...chain] = serialsOf(pem);
    return { node, list, serial: serial!, chain, publicKeySha256, notAfter: notAfter.toISOString() };
  });
  await updateLedger(state, ({ certificates: known }) => ({
    certificates: [...known, ...entries].filter(
      (entry, at, all) =>
        Date.parse(entry.notAfter) > Date.now() &&
        all.findIndex((each) => isDeepStrictEqual(each, entry)) === at,
    ),
  }));
}

/**
 * Adds revoked serial numbers to the ledger and returns the complete revocation lists. Also records the revocations in
 * the application certificate list, which has the time of each.
 */
export async function addRevocations(
  state: StateDir,
  ...added: readonly Partial<Revocations>[]
): Promise<Revocations> {
  const issued = await readIssuedCertificates(state);
  const serials = issued.map(({ certificate }) => serialsOf(certificate)[0]!);
  // Formats 1 to 3 had no ledger, and recorded revocations only in that list.
  const oldFormatSerials = serials.filter((_, at) => issued[at]!.revokedAt !== undefined);
  const all: Partial<Revocations>[] = [{ etcd: oldFormatSerials }, ...added];
  const { revoked } = await updateLedger(state, (ledger) => {
    const union = (list: RevocationListName) => [
      ...new Set([ledger.revoked, ...all].flatMap((each) => each[list] ?? [])),
    ];
    return { revoked: { etcd: union('etcd'), peer: union('peer') } };
  });
  const now = new Date().toISOString();
  const marked = issued.map((each, at) =>
    revoked.etcd.includes(serials[at]!) ? { ...each, revokedAt: each.revokedAt ?? now } : each,
  );
  if (!isDeepStrictEqual(issued, marked)) await saveIssuedCertificates(state, marked);
  return revoked;
}

/**
 * Revokes the first certificate in `pem`. If that certificate belongs to an intermediate CA, etcd will reject every
 * client whose chain includes that CA.
 */
export async function revokeCertificate(
  state: StateDir,
  list: RevocationListName,
  pem: string,
): Promise<void> {
  await addRevocations(state, { [list]: serialsOf(pem).slice(0, 1) });
}

/**
 * Revokes all operator certificates that were issued for a previous key. Returns the certificates that could not be
 * revoked.
 */
export async function revokePreviousOperatorKeys(state: StateDir): Promise<LedgerEntry[]> {
  const current = readCertificate((await state.text('admin', 'etcd-client.pem'))!).publicKeySha256;
  return revokeLedgerEntries(
    state,
    ({ node, publicKeySha256 }) => node === null && publicKeySha256 !== current,
  );
}

/**
 * Revokes the ledger entries selected by `matches`. Each is added to both the client and peer revocation lists, because
 * the client and peer CAs may share a root. Returns the entries that were skipped because a certificate still in use
 * has the same serial number.
 */
export async function revokeLedgerEntries(
  state: StateDir,
  matches: (entry: LedgerEntry) => boolean,
): Promise<LedgerEntry[]> {
  const { certificates, revoked } = await readLedger(state);
  const entries = certificates.filter(
    (entry) => matches(entry) && !revoked[entry.list].includes(entry.serial),
  );
  if (entries.length === 0) return [];
  const inUse = await clusterSerials(state, matches);
  const applications = (await readIssuedCertificates(state)).filter(
    ({ revokedAt }) => revokedAt === undefined,
  );
  inUse.etcd.push(...applications.flatMap(({ certificate }) => serialsOf(certificate)));
  // Applications of an adopted cluster often use a copy of a member's certificate.
  for (const { etcd, peer } of (await readAdoptedPki(state))?.nodes ?? [])
    inUse.etcd.push(...(etcd?.serials ?? []), ...(peer?.serials ?? []));
  const unshared = (list: RevocationListName) =>
    entries.map(({ serial }) => serial).filter((serial) => !inUse[list].includes(serial));
  await addRevocations(state, { etcd: unshared('etcd'), peer: unshared('peer') });
  return entries.filter(({ list, serial }) => inUse[list].includes(serial));
}

/**
 * Returns the serial numbers in use by the nodes or the operator. Never revoke a certificate with one of these numbers,
 * even if another CA issued it, because etcd checks revocation by serial number alone.
 */
export async function clusterSerials(
  state: StateDir,
  except: (entry: LedgerEntry) => boolean = () => false,
): Promise<Revocations> {
  const entries = (await readLedger(state)).certificates.filter((entry) => !except(entry));
  const of = async (list: RevocationListName) => [
    ...serialsOf((await readAuthority(state, list, new Date(), true)).chain),
    ...entries.flatMap((entry) => (entry.list === list ? [entry.serial, ...entry.chain] : [])),
  ];
  const operator = serialsOf((await state.text('admin', 'etcd-client.pem')) ?? '');
  return { etcd: [...(await of('etcd')), ...operator], peer: await of('peer') };
}

/** Returns the first revoked serial number in the chain, if any. */
export async function revokedSerialIn(
  state: StateDir,
  list: RevocationListName,
  pem: string,
): Promise<string | undefined> {
  const { revoked } = await readLedger(state);
  return serialsOf(pem).find((serial) => revoked[list].includes(serial));
}

/**
 * Throws Failure if a newly issued chain contains a revoked serial number. This can happen if an external CA returns an
 * old certificate or reuses a serial number.
 */
export async function assertNotRevoked(
  state: StateDir,
  list: RevocationListName,
  pem: string,
  name: string,
): Promise<void> {
  const serial = await revokedSerialIn(state, list, pem);
  if (serial !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `the certificate chain of ${name} contains the revoked serial number ${serial}`,
      cause: 'the CA returned a revoked certificate, or reused its serial number',
      next: 'have the CA issue that certificate with a new serial number, then run the command again',
    });
}
