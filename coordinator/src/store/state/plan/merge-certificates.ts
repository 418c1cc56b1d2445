/** Merges the lists of issued and revoked certificates of two states. Both states must be free of damage. */
import type { Revocations } from '@etcd-agent/protocol';
import type { LedgerRecord } from '../records.js';
import { certificateListFiles, userFilePattern } from '../state-digest.js';
import type { StateFiles } from '../state-encryption.js';

/** The fields that the lists of application and monitor certificates share. */
export interface ListedCertificate {
  readonly name: string;
  readonly certificate: string;
  readonly issuedAt: string;
  readonly revokedAt?: string;
}

const noRevocations: Revocations = { etcd: [], peer: [] };

/** Returns `kept` with the certificates, revocations and users of `other`. A file that gains nothing keeps its text. */
export function withCertificatesOf(kept: StateFiles, other: StateFiles, now: string): StateFiles {
  const merged = { ...kept };
  const update = (path: string, before: unknown, after: unknown) => {
    if (JSON.stringify(before) !== JSON.stringify(after))
      merged[path] = `${JSON.stringify(after, null, 2)}\n`;
  };
  for (const list of ['issued', 'monitors'] as const) {
    const certificates = listedCertificates(kept, list);
    update(
      certificateListFiles[list],
      { certificates },
      { certificates: mergeLists(certificates, listedCertificates(other, list)) },
    );
  }
  update(certificateListFiles.ledger, ledgerOf(kept), mergeLedgers(ledgerOf(kept), ledgerOf(other), now));
  for (const [path, text] of Object.entries(other))
    if (userFilePattern.test(path) && changedAtOf(text) > changedAtOf(kept[path])) merged[path] = text;
  return merged;
}

function changedAtOf(userFile = '{}'): string {
  return (JSON.parse(userFile) as { changedAt?: string }).changedAt ?? '';
}

export function listedCertificates(files: StateFiles, list: 'issued' | 'monitors'): ListedCertificate[] {
  const text = files[certificateListFiles[list]];
  return text === undefined ? [] : (JSON.parse(text) as { certificates: ListedCertificate[] }).certificates;
}

export function ledgerOf(files: StateFiles): LedgerRecord {
  const text = files[certificateListFiles.ledger];
  if (text === undefined) return { certificates: [], revoked: noRevocations, delivered: {} };
  return JSON.parse(text) as LedgerRecord;
}

export function isSameCertificate(a: ListedCertificate, b: ListedCertificate): boolean {
  return a.name === b.name && a.certificate === b.certificate;
}

function mergeLists(
  kept: readonly ListedCertificate[],
  other: readonly ListedCertificate[],
): ListedCertificate[] {
  const marked = kept.map((each) => {
    const revokedAt = each.revokedAt ?? other.find((its) => isSameCertificate(each, its))?.revokedAt;
    return revokedAt === undefined ? each : { ...each, revokedAt };
  });
  const added = other.filter((its) => !kept.some((each) => isSameCertificate(each, its)));
  if (added.length === 0) return marked;
  // The last certificate with a name is the one in use.
  return [...marked, ...added].sort((a, b) => a.issuedAt.localeCompare(b.issuedAt));
}

function mergeLedgers(kept: LedgerRecord, other: LedgerRecord, now: string): LedgerRecord {
  const known = new Set(kept.certificates.map((entry) => JSON.stringify(entry)));
  // The ledger drops expired certificates, so one side may lack them on purpose.
  const added = other.certificates.filter(
    (entry) => !known.has(JSON.stringify(entry)) && entry.notAfter > now,
  );
  return {
    ...kept,
    certificates: [...kept.certificates, ...added],
    revoked: mergeSerials(kept.revoked, other.revoked),
    ...(other.abandoned && { abandoned: mergeSerials(kept.abandoned ?? noRevocations, other.abandoned) }),
  };
}

function mergeSerials(kept: Revocations, other: Revocations): Revocations {
  return {
    etcd: [...new Set([...kept.etcd, ...other.etcd])],
    peer: [...new Set([...kept.peer, ...other.peer])],
  };
}
