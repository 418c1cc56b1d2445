import { Server } from 'node:net';
import { join } from 'node:path';
import { freeLoopbackPorts, probeListen } from '@etcd-agent/platform';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import * as binaries from '../../member/binary/etcd-binary.js';
import * as dataDirs from '../../member/data/data-dir.js';
import { FakeNode } from '../../member/testing/fake-node.js';
import * as disks from './disk-facts.js';
import { Preflight } from './preflight.js';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

function connection() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const servers = vi.spyOn(Server.prototype, 'listen').mock.contexts as Server[];
  const closeListeners: (() => void)[] = [];
  const preflight = new Preflight(
    {} as never,
    { onClose: (each: () => void) => closeListeners.push(each) } as never,
  );
  return {
    preflight,
    listen: () => preflight.listen({ host: '127.0.0.1', port: 0 }, 'nonce', false),
    disconnect: () => closeListeners[0]!(),
    openPorts: () => servers.filter(({ listening }) => listening).length,
  };
}

test.each<[string, (each: ReturnType<typeof connection>) => unknown]>([
  ['the check finishes', ({ preflight }) => preflight.end()],
  ['the coordinator disconnects', ({ disconnect }) => disconnect()],
  ['a minute has passed', () => vi.advanceTimersByTime(60_000)],
])("etcd's ports are released when %s", async (_, event) => {
  const each = connection();
  await Promise.all([each.listen(), each.listen()]);
  expect(each.openPorts()).toBe(2);
  await event(each);
  expect(each.openPorts()).toBe(0);
});

test('a port is released if the coordinator disconnects while it is being opened', async () => {
  const { listen, disconnect, openPorts } = connection();
  const opening = listen();
  disconnect();
  expect([(await opening).kind, openPorts()]).toEqual(['failed', 0]);
});

test.each([
  ['empty', 'data'],
  ['ours', 'data'],
  ['foreign', '.'],
  ['unknown', '.'],
])('if the directory "data" is %s, the disk check writes to "%s"', async (kind, expected) => {
  const { host, root, dataDir } = new FakeNode();
  vi.spyOn(dataDirs, 'classifyDataDir').mockResolvedValue({ kind } as never);
  vi.spyOn(binaries, 'inspectActiveBinary').mockResolvedValue({ kind: 'found', path: '', version: '3.5.30' });
  vi.spyOn(disks, 'diskFacts').mockImplementation(async (_, directory) => ({ directory }) as never);
  const preflight = new Preflight(host, { onClose() {} } as never);
  preflight.listen = async () => ({ kind: 'listening' });
  expect((await preflight.begin({ dataDir } as never)).disk).toEqual({ directory: join(root, expected) });
});

test.each([
  ["a stopped member's port is not bound", true, 'ownEtcd'],
  ["a port in another installation's etcd.conf is bound", false, 'listening'],
])('%s', async (_, isMember, kind) => {
  const node = new FakeNode();
  const { host, dataDir, paths } = node;
  node.service = 'inactive';
  const [client, peer] = (await freeLoopbackPorts(2)).map((port) => ({ host: '127.0.0.1', port }));
  if (isMember) await host.store.saveSpec(node.spec);
  await host.files.makeDirectory(paths.etcdConfigDir, { mode: 0o700 });
  await host.files.writeAtomic(paths.etcdConf, `ETCD_LISTEN_PEER_URLS="https://127.0.0.1:${peer!.port}"\n`, {
    mode: 0o600,
  });
  const preflight = new Preflight(host, { onClose() {} } as never);
  onTestFinished(() => preflight.end());
  const params = { dataDir, client: client!, peer: peer!, nonce: 'nonce' };
  const { ports } = await preflight.begin(params);
  expect(ports).toEqual({ client: { kind: 'listening' }, peer: { kind } });
  expect((await probeListen('127.0.0.1', peer!.port)).kind).toBe(kind === 'ownEtcd' ? 'free' : 'inUse');
});
