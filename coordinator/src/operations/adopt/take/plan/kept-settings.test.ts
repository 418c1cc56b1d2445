import { afterEach, expect, it, vi } from 'vitest';
import * as tuning from '../../../../cluster/specs/plan/tuning.js';
import { topologySchema } from '../../../../store/topology/schema/schema.js';
import { inspectionOfLayout } from '../../../../testing/inspected-layouts.js';
import { planTakeover } from './plan-take.js';
import { requireAdoptableMembers } from './refuse-take.js';

const mode = 'ETCD_AUTO_COMPACTION_MODE';
const retention = 'ETCD_AUTO_COMPACTION_RETENTION';
const periodic = { autoCompactionMode: 'periodic', autoCompactionRetention: '90m' };
const otherPort = 'https://10.0.0.1:4001';

interface Given {
  /** The running member's settings and additional listener. */
  readonly settings?: Record<string, string>;
  readonly url?: string;
  readonly kind?: 'client' | 'peer';
  /** The settings that the agent would use. */
  readonly next?: object;
  readonly drop?: string[];
}

afterEach(() => vi.restoreAllMocks());

function plan({ settings = {}, url, kind = 'client', next, drop = [] }: Given) {
  const member = requireAdoptableMembers(
    inspectionOfLayout({ version: '3.5.16', dataDir: '/data/etcd', settings }),
    [],
  )[0]!;
  const listeners = url === undefined ? [] : [{ url, kind, clients: [] }];
  const topology = topologySchema.parse({
    name: 'prod',
    nodes: [{ name: 'etcd0', address: '10.0.0.1', dataDir: '/data/etcd' }],
  });
  const { etcdSettingsOf } = tuning;
  vi.spyOn(tuning, 'etcdSettingsOf').mockImplementation((...given) => ({
    ...etcdSettingsOf(...given),
    ...next,
  }));
  return planTakeover(
    { node: undefined, drop, allowDowntime: true, disconnectClients: false },
    {
      topology,
      members: [{ ...member, etcd: { ...member.etcd, listeners } }],
      patroniConflicts: [],
      checks: new Map([['etcd0', { problems: [], warnings: [], hasBinary: true, walDisk: null }]]),
      version: '3.5.16',
      taken: [],
      v2Keys: null,
    },
  );
}

it.each<[string, Given]>([
  ['a listener on another port', { url: otherPort }],
  ['a listener on another address', { url: 'https://10.1.0.1:2379' }],
  ['a plaintext listener', { url: 'http://10.0.0.1:2379' }],
  ['a Unix socket', { url: 'unix:///run/etcd.sock' }],
  ['its quota while compaction is disabled', { settings: { ETCD_QUOTA_BACKEND_BYTES: '8589934592' } }],
  ['its automatic compaction', { settings: { [retention]: '8h' } }],
  ['its compaction retention', { settings: { [retention]: '8' }, next: periodic }],
  ['its longer retention period', { settings: { [retention]: '72h' }, next: periodic }],
  [
    'its compaction mode',
    {
      settings: { [mode]: 'revision', [retention]: '8' },
      next: { ...periodic, autoCompactionRetention: '8' },
    },
  ],
])('a member that would lose %s is refused', (_, given) => {
  expect(() => plan(given)).toThrow('cannot be adopted');
});

it.each<[string, Given]>([
  ['a listener that --drop accepts', { url: otherPort, drop: ['listen-client-urls'] }],
  ['a peer listener', { url: otherPort, kind: 'peer' }],
  [
    'a separate HTTP listener that --drop accepts',
    {
      url: otherPort,
      settings: { ETCD_LISTEN_CLIENT_HTTP_URLS: otherPort },
      drop: ['listen-client-http-urls'],
    },
  ],
  [
    'a listener that a wildcard covers',
    { url: otherPort, next: { listenClientURLs: ['https://0.0.0.0:4001'] } },
  ],
  [
    'a listener on localhost',
    { url: 'https://localhost:2379', next: { listenClientURLs: [otherPort, 'https://127.0.0.1:2379'] } },
  ],
  [
    'the same retention as a number of hours',
    { settings: { [retention]: '8h' }, next: { autoCompactionRetention: '8' } },
  ],
  ['disabled compaction', { settings: { [mode]: 'revision', [retention]: '0' } }],
  [
    'the same retention in another notation',
    { settings: { [mode]: 'periodic', [retention]: '1h30m' }, next: periodic },
  ],
])('a member with %s is taken', (_, given) => {
  expect(plan(given).nodes).toEqual(['etcd0']);
});
