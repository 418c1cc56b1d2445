import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it, test } from 'vitest';
import { classifyExits } from './classify-exits.js';
import { isCorruption } from './exit-patterns.js';

const logOf = (name: string) =>
  readFileSync(new URL(`../testdata/ends/${name}.log`, import.meta.url), 'utf8');
const codesOf = (log: string) =>
  classifyExits(log).runs.map((end) => (end.kind === 'known' ? end.code : end.kind));

/**
 * The fault injected before each run in the testdata/ends logs. The logs are consecutive runs of real etcd, with paths
 * and long stack traces trimmed.
 */
const faults = {
  'a flipped byte in the WAL': 'walCrc',
  'a WAL record length past the end of the file': 'walCrc',
  'a WAL of zeros': 'walMissing',
  'a WAL that begins after the snapshot': 'walMissing',
  'no backend': 'snap',
  'a backend of 100 bytes': 'bolt',
  'a backend of 4096 bytes': 'bolt',
  'a backend of 8192 bytes': 'boltFault',
  'a flipped byte in both meta pages': 'bolt',
  'a wrong version in both meta pages': 'bolt',
  'zeros from the third page of the backend': 'bolt',
  'random bytes from the third page of the backend': 'bolt',
  'an empty data directory for an existing member ID': 'tocommit',
  'an unreadable WAL': 'permission',
  'an unreadable backend': 'permission',
  'a read-only file system': 'readOnly',
  'a full disk': 'noSpace',
  'a port in use': 'portInUse',
  'an address of another host': 'addressNotHere',
  'no certificate': 'tls',
  'an invalid election timeout, then a name missing from the initial cluster': 'flags',
  'one member too few in the initial cluster': 'joinMismatch',
  'cluster state "new" and no data for a bootstrapped member': 'alreadyBootstrapped',
  'no reachable peer': 'peersUnreachable',
  'removed from the cluster': 'removed',
  SIGTERM: 'stopped',
  'a backend truncated to half its size': 'boltFault',
  'a harmless flipped byte in a snapshot': 'running',
};

describe('exit classification of real etcd logs', () => {
  it.each(['3.3.25-capnslog', '3.4.23-capnslog', '3.4.23-zap'])(
    'identifies each injected fault in the log of %s',
    (name) => {
      const codes = codesOf(logOf(name));
      expect(Object.fromEntries(Object.keys(faults).map((fault, at) => [fault, codes[at]]))).toEqual(faults);
      expect(codes).toHaveLength(Object.keys(faults).length);
    },
  );

  it.each(['3.5.16-zap', '3.5.30-zap'])(
    'identifies each injected fault in the log of %s, except two that this etcd version survives',
    (name) => {
      const codes = codesOf(logOf(name));
      // Both runs were killed while serving: 3.5 truncates the WAL at the bad length, and starts with half a database.
      const served = {
        'a WAL record length past the end of the file': 'unknown',
        'a backend truncated to half its size': 'unknown',
      };
      // This run was stopped before etcd had installed its signal handlers.
      const stopped = name === '3.5.30-zap' ? { SIGTERM: 'unknown' } : {};
      const expected = Object.values({ ...faults, ...served, ...stopped });
      // 3.5 logs its command line before validating flags, so the two flag errors count as separate runs.
      expected.splice(expected.indexOf('flags'), 0, 'flags');
      expect(codes).toEqual(expected);
    },
  );

  it("quotes etcd's message without the timestamp and source location", () => {
    expect(classifyExits(logOf('3.5.30-zap')).runs[0]).toEqual({
      kind: 'known',
      code: 'walCrc',
      text: 'discovery failed: walpb: crc mismatch',
    });
    expect(classifyExits(logOf('3.3.25-capnslog')).runs[0]).toMatchObject({
      text: 'etcdmain: walpb: crc mismatch',
    });
  });
});

describe('fatal etcd messages about corrupt data', () => {
  const rows = readFileSync(new URL('../testdata/last-words.txt', import.meta.url), 'utf8')
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => /^(\w+) \| ([^|]+) \| (.*)$/.exec(line)!.slice(1) as [string, string, string]);

  it.each(rows)('are classified as %s on %s: %s', (code, _, words) => {
    const line = /^(panic: |unexpected fault)/.test(words)
      ? words
      : JSON.stringify({ level: 'fatal', msg: words });
    expect(codesOf(line)).toEqual([code]);
  });
});

describe('exit classification', () => {
  const banner = '2026-01-02 03:04:05.678901 I | etcdmain: etcd Version: 3.3.25';
  const critical = (text: string) => `2026-01-02 03:04:05.678901 C | ${text}`;
  const warning = (text: string) => `2026-01-02 03:04:05.678901 W | ${text}`;

  it('ignores warnings from a running etcd', () => {
    const warnings = [
      'snap: cannot read the snapshot: snap: crc mismatch',
      'rafthttp: tocommit(9) is out of range',
      'read /var/lib/etcd: permission denied',
      'rafthttp: failed to dial 5b17807ef916029a on stream Message (the member has been permanently removed from the cluster)',
    ];
    expect(codesOf([banner, ...warnings.map(warning)].join('\n'))).toEqual(['running']);
  });

  it('reports an I/O error instead of corruption if the disk has reported errors', () => {
    const log = [
      banner,
      warning('etcdserver: sync duration: read: input/output error'),
      critical('etcdmain: walpb: crc mismatch'),
    ];
    expect(codesOf(log.join('\n'))).toEqual(['ioError']);
    const unreadable = critical(
      'mvcc/backend: cannot open database at /var/lib/etcd/member/snap/db (input/output error)',
    );
    expect(codesOf([banner, unreadable].join('\n'))).toEqual(['ioError']);
  });

  it('reports an unrecognized panic as unknown and keeps its text', () => {
    const exits = classifyExits(
      `${banner}\npanic: something new\n\ngoroutine 1 [running]:\nmain.main()\n`,
    ).runs;
    expect(exits).toEqual([{ kind: 'unknown', text: 'panic: something new' }]);
  });

  it('finds a panic in a log that is truncated at both ends', () => {
    const log = `c_id":"1"}\npanic: freepages: failed to get all reachable pages (page 0: invalid type: unknown<00>)\n\ngoroutine 7`;
    expect(codesOf(log)).toEqual(['bolt']);
  });

  it.each([
    'flag provided but not defined: -nonsense',
    'invalid value "abc" for flag -heartbeat-interval: parse error',
    critical('etcdmain: invalid value "abc" for ETCD_HEARTBEAT_INTERVAL: parse error'),
    critical(
      'pkg/flags: conflicting environment variable "ETCD_NAME" is shadowed by corresponding command-line flag (either unset environment variable or disable flag)',
    ),
    '{"level":"warn","msg":"failed to verify flags","error":"invalid value \\"abc\\" for ETCD_HEARTBEAT_INTERVAL: parse error"}',
  ])('recognizes a flag error logged before the version banner: %s', (line) => {
    expect(codesOf(line)).toEqual(['flags']);
  });

  it('classifies each run in a log independently', () => {
    const crashedRun = [banner, critical('etcdmain: walpb: crc mismatch')];
    expect(codesOf([...crashedRun, ...crashedRun, banner].join('\n'))).toEqual([
      'walCrc',
      'walCrc',
      'running',
    ]);
    expect(codesOf([banner, warning('x'), banner, warning('y')].join('\n'))).toEqual(['unknown', 'running']);
  });

  it('reports an unknown cause if systemd says that etcd was killed', () => {
    const started = ['Starting etcd - highly-available key value store...', banner];
    const killed = ['etcd.service: Main process exited, code=killed, status=9/KILL'];
    expect(codesOf([...started, ...killed].join('\n'))).toEqual(['unknown']);
    const twice = classifyExits([...started, ...killed, ...started].join('\n')).runs;
    expect(twice).toEqual([
      { kind: 'unknown', text: killed[0] },
      { kind: 'running', text: 'etcdmain: etcd Version: 3.3.25' },
    ]);
  });

  it('does not throw on arbitrary text', async () => {
    expect(classifyExits('')).toEqual({ runs: [] });
    const line = fc.oneof(
      fc.string(),
      fc.json(),
      fc.constantFrom(banner, critical('x'), '{"level":"fatal"}', '{'),
    );
    await fc.assert(
      fc.property(fc.array(line), (lines) => {
        for (const end of classifyExits(lines.join('\n')).runs) expect(typeof end.text).toBe('string');
      }),
    );
  });
});

describe('exit causes', () => {
  it('count as corruption only if the data is damaged', () => {
    const known = [...new Set(Object.values(faults))].filter((code) => code !== 'running');
    expect(known.filter((code) => isCorruption(code as never))).toEqual([
      'walCrc',
      'walMissing',
      'snap',
      'bolt',
      'boltFault',
      'tocommit',
    ]);
    expect(isCorruption('ioError')).toBe(false);
  });
});

const copyFailure =
  '{"level":"warn","msg":"failed to copy","error":"write 0.wal.broken: no space left on device"}';
const repairFailure =
  '{"level":"fatal","msg":"failed to repair WAL","error":"wal: max entry size limit exceeded"}';

test.each([
  ['a WAL repair that lacked space', [copyFailure, repairFailure], { code: 'noSpace' }],
  ['a WAL repair that failed with free space', [repairFailure], { code: 'walCrc' }],
  ['a run that survives a full disk', [copyFailure], { kind: 'running' }],
  [
    'an OOM kill',
    [
      'etcd.service: Main process exited, code=killed, status=9/KILL',
      "etcd.service: Failed with result 'oom-kill'.",
    ],
    { code: 'outOfMemory' },
  ],
])('%s is recognized', (_, lines, expected) => {
  expect(classifyExits(lines.join('\n')).runs).toMatchObject([expected]);
});
