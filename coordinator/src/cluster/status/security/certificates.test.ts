import { expect, it } from 'vitest';
import { certificateExpiryLine, certificateRows } from './certificates.js';

const notBefore = '2026-01-01T00:00:00.000Z';
const certificate = (node: string, name: string, notAfter: string) => ({ node, name, notBefore, notAfter });

it('names the certificate that expires first', () => {
  const certificates = [
    certificate('etcd0', 'server', '2036-12-21T08:00:00.000Z'),
    certificate('etcd1', 'peer', '2027-01-02T08:00:00.000Z'),
  ];
  expect(certificateExpiryLine(certificates)).toBe(
    'certificates: 2 in total; the earliest expires on 2027-01-02: peer (etcd1)',
  );
});

it('prints a single date if all certificates expire on the same day', () => {
  const certificates = [
    certificate('etcd0', 'server', '2036-12-21T08:00:00.000Z'),
    certificate('etcd1', 'peer', '2036-12-21T09:00:00.000Z'),
  ];
  expect(certificateExpiryLine(certificates)).toBe('certificates: all 2 expire on 2036-12-21');
});

it.each([
  [{ node: 'client', name: 'peer' }, 'certs renew'],
  [{ node: 'client', name: 'peer', isClient: true }, 'certs client peer'],
  [{ node: 'etcd0', name: 'former etcd CA' }, 'certs rotate-ca'],
  [{ node: 'etcd0', name: 'former etcd CA in use' }, 'restart --pending'],
] as const)('for the certificate %j, the suggested renewal command is "%s"', (row, renewedBy) => {
  expect(
    certificateRows([{ ...row, notBefore, notAfter: '2036-12-21T08:00:00.000Z' }], new Date()),
  ).toMatchObject([{ renewedBy }]);
});
