import { expect, test } from 'vitest';
import { retainedCertificateAddresses } from './retained-addresses.js';

const n1 = { name: 'n1', address: '10.0.0.11', peerAddress: '10.0.0.11', ips: ['10.1.0.11'] };
const n2 = { name: 'n2', address: '10.0.0.2', peerAddress: '10.0.0.2', ips: [] };
const present = { subject: { CN: 'n1', names: [] }, ips: ['10.0.0.11', '10.0.0.1', '10.0.0.2', '10.0.0.3'] };

test("an IP address stays in a node's certificate if the host still has it and no node uses it in the topology", () => {
  const has = ['127.0.0.1', '10.0.0.1', '10.0.0.2', '10.0.0.11', '10.9.9.9'];
  expect(retainedCertificateAddresses(n1, [n1, n2], present, has)).toEqual(['10.0.0.1']);
  expect(retainedCertificateAddresses(n2, [n1, n2], present, has)).toEqual([]);
});
