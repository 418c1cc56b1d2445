/** Reports when the cluster's certificates expire and how to renew them. This module has no side effects. */
import { classifyExpiry, type ExpiryStatus, isDueForRenewal } from '@etcd-agent/pki';
import { type CertificateUse, certificateUse, clientCertificateName } from '@etcd-agent/protocol';
import type { ExitCodeName } from '../../../base/failure.js';
import type { CertificateRow } from '../../../store/ca/ledger/certificate-row.js';

const dayMs = 24 * 3_600_000;
const renewalGraceMs = 7 * dayMs;

export interface CertificateView extends CertificateRow {
  readonly ca: string;
  readonly daysLeft: number;
  readonly standing: ExpiryStatus | 'untrusted';
  /** The command that renews the certificate. */
  readonly renewedBy: string;
  /** Set if the daily renewal should have replaced the certificate more than a week ago. */
  readonly renewalOverdue?: true;
}

/** Maps certificate names to their issuing CA. CA certificates are shown as self-signed. */
const authorities: Readonly<Record<string, string>> = {
  etcd: 'etcd',
  operator: 'etcd',
  [clientCertificateName]: 'etcd',
  peer: 'peer',
  agent: 'agent',
  coordinator: 'agent',
};

const commands: Readonly<Record<CertificateUse, string>> = {
  current: 'certs renew',
  previous: 'certs rotate-ca',
  loaded: 'restart --pending',
};

function renewedBy(
  { name, isClient, exportedBy, replacedSerial, keptBy }: CertificateRow,
  own: readonly string[],
): string {
  if (keptBy !== undefined) return 'apply -f FILE';
  if (replacedSerial !== undefined) return `certs revoke ${replacedSerial}`;
  if (exportedBy !== undefined) return exportedBy;
  if (isClient) return `certs client ${name}`;
  return own.includes(name) ? 'apply -f FILE' : commands[certificateUse(name)];
}

/**
 * Adds the expiry status and renewal command to each certificate. Sorts the certificates by expiry date, earliest
 * first.
 */
export function certificateRows(certificates: readonly CertificateRow[], now: Date): CertificateView[] {
  const own = certificates.filter(({ isOwn }) => isOwn === true).map(({ name }) => name);
  const rows = certificates.map((row): CertificateView => {
    const notAfter = new Date(row.notAfter);
    const notBefore = new Date(row.notBefore);
    const isAutomatic = renewedBy(row, own) === commands.current && row.name in authorities;
    const wasDue = isDueForRenewal({ notBefore, notAfter }, new Date(now.getTime() - renewalGraceMs));
    return {
      ...row,
      ...(isAutomatic && wasDue && { renewalOverdue: true }),
      ca: row.isClient
        ? 'etcd'
        : row.exportedBy !== undefined
          ? 'agent'
          : (authorities[row.name] ?? 'itself'),
      daysLeft: Math.floor((notAfter.getTime() - now.getTime()) / dayMs),
      standing: row.isUntrusted ? 'untrusted' : classifyExpiry({ notBefore, notAfter }, now),
      renewedBy: renewedBy(row, own),
    };
  });
  return rows.sort((a, b) => Date.parse(a.notAfter) - Date.parse(b.notAfter));
}

export function certificateExitCode(rows: readonly Pick<CertificateView, 'standing'>[]): ExitCodeName {
  if (rows.some(({ standing }) => standing === 'expired')) return 'identity';
  return rows.some(({ standing }) => standing === 'urgent') ? 'degraded' : 'ok';
}

/**
 * Returns the commands that renew expiring certificates. If the CA certificate that etcd loaded at startup has already
 * expired, suggests `certs renew`, which also restarts etcd to load the renewed certificate.
 */
export function renewalCommands(rows: readonly CertificateView[]): string[] {
  const expiring = rows.filter(({ standing, renewalOverdue }) => standing !== 'good' || renewalOverdue);
  const needed = expiring.map(({ name, standing, renewedBy, replacedSerial, keptBy }) => {
    if (keptBy !== undefined) return `${renewedBy}   # after removing ${keptBy}; status lists the steps`;
    if (replacedSerial !== undefined) return `${renewedBy}   # after deploying its replacement`;
    return standing === 'expired' && certificateUse(name) === 'loaded' ? commands.current : renewedBy;
  });
  return [...new Set(needed)];
}

/**
 * Returns warnings about untrusted, expired and expiring certificates. Certificates with the same severity share one
 * warning.
 */
export function certificateWarnings(rows: readonly CertificateView[]): string[] {
  const overdue = rows.filter(({ standing, renewalOverdue }) => standing === 'good' && renewalOverdue);
  const nodes = [...new Set(overdue.map(({ node }) => node))].join(', ');
  const renewal = `certificate renewal is overdue on ${nodes}: the daily certs renew --due fails or does not run`;
  return [...expiryWarnings(rows), ...(overdue.length === 0 ? [] : [renewal])];
}

function expiryWarnings(rows: readonly CertificateView[]): string[] {
  return (['untrusted', 'expired', 'urgent', 'soon'] as const).flatMap((expiryStatus) => {
    const of = rows.filter((row) => row.standing === expiryStatus);
    if (of.length === 0) return [];
    const names = of.map(({ node, name }) => `${name} (${node})`).join(', ');
    if (expiryStatus === 'untrusted') return [`certificates whose CA is no longer trusted: ${names}`];
    const last = Math.max(...of.map(({ daysLeft }) => daysLeft));
    return [
      expiryStatus === 'expired'
        ? `certificates that have expired: ${names}`
        : `certificates that expire within ${last + 1} ${last === 0 ? 'day' : 'days'}: ${names}`,
    ];
  });
}

/** Returns a one-line summary of the certificate that expires first. */
export function certificateExpiryLine(certificates: readonly CertificateRow[]): string {
  const [first, ...others] = [...certificates].sort(
    (a, b) => Date.parse(a.notAfter) - Date.parse(b.notAfter),
  );
  if (first === undefined) return 'no certificates';
  const date = first.notAfter.slice(0, 10);
  const all = others.every(({ notAfter }) => notAfter.slice(0, 10) === date);
  return all
    ? `certificates: all ${certificates.length} expire on ${date}`
    : `certificates: ${certificates.length} in total; the earliest expires on ${date}: ${first.name} (${first.node})`;
}
