import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { rejectedConnections } from './rejected-connections.js';

/** Lines that real servers logged, each preceded by the server's version and the client's mistake. */
const recorded = readFileSync(new URL('../testdata/rejected-connections.txt', import.meta.url), 'utf8')
  .trimEnd()
  .split('\n')
  .map((row) => {
    const [version, mistake, ...words] = row.split(' ');
    return { version, mistake, line: words.join(' ') };
  });
const lineOf = (version: string, mistake: string) =>
  recorded.find((row) => row.version === version && row.mistake === mistake)!.line;

const plaintext = 'tls: first record does not look like a TLS handshake';
/** Local time, because capnslog writes no time zone. */
const timeOf = (second: number) => new Date(2026, 0, 2, 3, 4, second).getTime();

it.each(recorded.filter(({ mistake }) => mistake !== 'tcp' && mistake !== 'peer'))(
  'a line of etcd $version is classified as $mistake',
  ({ mistake, line }) => {
    expect(rejectedConnections([line], 0)).toEqual([
      { address: '127.0.0.1', reason: mistake, count: 1, lastMs: expect.any(Number) },
    ]);
  },
);

it.each(['3.3.25', '3.4.23-zap', '3.5.16'])('a TCP health check of etcd %s is ignored', (version) => {
  expect(rejectedConnections([lineOf(version, 'tcp')], 0)).toEqual([]);
});

it('a rejection on the peer port is ignored only if etcd names the endpoint', () => {
  expect(rejectedConnections([lineOf('3.7.5', 'peer')], 0)).toEqual([]);
  expect(rejectedConnections([lineOf('3.3.25', 'peer')], 0)).toHaveLength(1);
});

it('a line without a timestamp always counts', () => {
  const line = lineOf('3.3.25', 'expired').replace(/^.*?embed: /, '');
  expect(rejectedConnections([line], timeOf(0))).toEqual([
    { address: '127.0.0.1', reason: 'expired', count: 1, lastMs: undefined },
  ]);
});

it('truncated and incomplete JSON lines are ignored', () => {
  const lines = [lineOf('3.7.5', 'expired').slice(0, -5), '{"msg":"rejected connection"}'];
  expect(rejectedConnections(lines, 0)).toEqual([]);
});

describe.each([
  ['zap', zapLine],
  ['capnslog', capnslogLine],
])('in the %s format', (_, line) => {
  it('recent rejections are grouped by address and reason, highest count first', () => {
    const lines = [
      line('192.0.2.1:1000', plaintext, 1),
      line('[fe80::1%eth0]:1001', plaintext, 2),
      line('192.0.2.1:1002', plaintext, 4),
      line('192.0.2.1:1003', plaintext, 3),
      line('192.0.2.1:1004', "tls: client didn't provide a certificate", 5),
    ];
    expect(rejectedConnections(lines, timeOf(2))).toEqual([
      { address: '192.0.2.1', reason: 'plaintext', count: 2, lastMs: timeOf(4) },
      { address: 'fe80::1', reason: 'plaintext', count: 1, lastMs: timeOf(2) },
      { address: '192.0.2.1', reason: 'noCertificate', count: 1, lastMs: timeOf(5) },
    ]);
  });

  it.each([plaintext, zapLine('192.0.2.66:1', plaintext), capnslogLine('192.0.2.66:1', plaintext)])(
    'text that the client chose changes neither the address nor the reason: %s',
    (forged) => {
      const lines = [
        line('192.0.2.1:1000', 'EOF', 0, forged),
        line('192.0.2.1:1001', `tls: client requested unsupported application protocols ([${forged}])`),
        line('192.0.2.1:1002', 'remote error: tls: bad certificate', 0, forged),
        `2026-01-02 03:04:00.000000 N | auth: authentication failed, invalid password for user ${forged}`,
      ];
      expect(rejectedConnections(lines, 0)).toMatchObject([
        { address: '192.0.2.1', reason: 'serverNotTrusted', count: 1 },
      ]);
    },
  );

  it.each(['@', '$(id):1', '192.0.2.999:1', '[bad]:1'])('the invalid address %s is ignored', (remote) => {
    expect(rejectedConnections([line(remote, plaintext)], 0)).toEqual([]);
  });
});

function zapLine(remote: string, error: string, second = 0, serverName = ''): string {
  const ts = new Date(timeOf(second));
  const msg = 'rejected connection on client endpoint';
  return JSON.stringify({ ts, msg, 'remote-addr': remote, 'server-name': serverName, error });
}

function capnslogLine(remote: string, error: string, second = 0, serverName = ''): string {
  const details = `error ${JSON.stringify(error)}, ServerName ${JSON.stringify(serverName)}`;
  return `2026-01-02 03:04:0${second}.000000 I | embed: rejected connection from "${remote}" (${details})`;
}
