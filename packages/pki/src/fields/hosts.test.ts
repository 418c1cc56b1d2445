import { isIP } from 'node:net';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { formatIp, parseIp } from '../encoding/ip-address.js';
import { parseSanHost, toSubjectAltNames } from './hosts.js';

describe('host parsing', () => {
  test('groups hosts into DNS, email and IP SANs, keeping their order and removing duplicates', () => {
    const hosts = [
      '127.0.0.1',
      'b.example',
      '::1',
      'ops@example.com',
      'localhost',
      '*.a.example',
      '127.0.0.1',
      '::ffff:10.0.0.1',
    ];
    expect(toSubjectAltNames(hosts, ['etcd-agent://c/agent/n0'])).toEqual({
      dns: ['b.example', 'localhost', '*.a.example'],
      emails: ['ops@example.com'],
      ips: ['127.0.0.1', '::1', '10.0.0.1'],
      uris: ['etcd-agent://c/agent/n0'],
    });
  });

  test.each([
    '999.1.1.1',
    '1.2.3',
    '1.2.3.4.5',
    '010.0.0.1',
    '256.0.0.1',
    '1.2.3.4.',
    '0x7f.1',
    '0x7f000001',
    '2130706433',
    'etcd0.7',
    '::1::',
    'fe80::1%eth0',
    '12345::',
    ':::',
    '1:2:3:4:5:6:7:8:9',
    '1:2:3:4::5:6:7:8',
    '1:2:3:4:5:6:1.2.3.4::',
    '::ffff:999.1.1.1',
  ])('rejects the malformed IP address %s', (text) => {
    expect(parseSanHost(text)).toMatchObject({
      kind: 'bad',
      message: expect.stringContaining('not a valid IP address'),
    });
  });

  test.each([
    ['10.0.0.1:2379', 'brackets or a port'],
    ['[::1]', 'brackets or a port'],
    ['[::1]:2379', 'brackets or a port'],
    ['node:2379', 'brackets or a port'],
    ['10.0.0.0/8', 'URL or a network'],
    ['https://x.example', 'URL or a network'],
    ['', 'is empty'],
    ['a b', 'space or a non-ASCII'],
    ['bücher.example', 'xn-- form'],
    ['a\nb', 'space or a non-ASCII'],
    ['a\0b', 'space or a non-ASCII'],
    ['a,b', 'neither a DNS name'],
    ['-a.example', 'neither a DNS name'],
    ['a..example', 'neither a DNS name'],
    ['a.example.', 'neither a DNS name'],
    ['a.*.example', 'neither a DNS name'],
    ['*', 'neither a DNS name'],
    [`${'a'.repeat(64)}.example`, 'neither a DNS name'],
    [`${'a.'.repeat(130)}example`, 'longer than 253'],
    ['a@b@c', 'neither a DNS name'],
    ['@example.com', 'neither a DNS name'],
    ['x@10.0.0.1', 'not a valid email address'],
  ])('rejects %j with a reason', (text, why) => {
    expect(parseSanHost(text)).toMatchObject({ kind: 'bad', message: expect.stringContaining(why) });
  });

  test('reports all invalid entries at once, with their indexes', () => {
    expect(() => toSubjectAltNames(['ok.example', '999.1.1.1', 'a b'], [])).toThrow(
      expect.objectContaining({
        code: 'badHost',
        problems: ['hosts[1]', 'hosts[2]'].map((path) => expect.objectContaining({ path })),
      }),
    );
  });

  test.each(['nonsense', 'etcd-agent://c/a b', 'x:', 'http://é', 'http://[bad'])(
    'rejects %j as a URI',
    (uri) => {
      expect(() => toSubjectAltNames([], [uri])).toThrow(/uris\[0\]/);
    },
  );
});

describe('IP addresses', () => {
  test('without a zone are recognized exactly when Node recognizes them', async () => {
    const nearIp = fc.oneof(
      fc.ipV4(),
      fc.ipV6(),
      fc.stringMatching(/^[0-9a-f:.]{1,20}$/),
      fc.stringMatching(/^([0-9]{1,3}\.){3}[0-9]{1,3}$/),
    );
    await fc.assert(
      fc.property(nearIp, (text) => {
        expect(parseIp(text) !== undefined, text).toBe(isIP(text) !== 0);
      }),
      { numRuns: 2_000 },
    );
  });

  test('are formatted in the same canonical form as URL uses, and round-trip', async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ minLength: 16, maxLength: 16 }),
        fc.nat(15),
        fc.nat(15),
        (bytes, from, to) => {
          bytes.fill(0, from, to);
          const text = formatIp(bytes);
          expect(text).toBe(new URL(`http://[${text}]`).hostname.slice(1, -1));
          // An IPv4-mapped address is parsed as IPv4.
          const expected = Buffer.from(bytes)
            .toString('hex')
            .replace(/^0{20}ffff/, '');
          expect(Buffer.from(parseIp(text)!).toString('hex')).toBe(expected);
          expect(isIP(text)).toBe(6);
        },
      ),
    );
  });
});
