/** Formats certificates as a table. */
import type { CertificateView } from '../../cluster/status/certificates.js';
import { table } from './table.js';

export function certificateTable(rows: readonly CertificateView[]): string {
  return table(
    ['NODE', 'CERTIFICATE', 'CA', 'EXPIRES', 'DAYS LEFT', 'STATUS', 'RENEWED BY'],
    rows.map((row) => [
      ...[row.node, row.name, row.ca, `${row.notAfter.slice(0, 16)}Z`],
      ...[String(row.daysLeft), row.standing, row.renewedBy],
    ]),
  );
}
