/** Tests how the agent keeps its listener in step with its identity and spec. No port is opened and no loop runs. */
import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { Adoption } from './adopt/adoption.js';
import { bareHost } from './adopt/testing/layouts.js';
import { managedDropInPath } from './adopt/unit-files.js';
import { startAgent } from './agent.js';
import { Snapshots } from './backup/snapshots/snapshots.js';
import { Uploader } from './backup/uploads/uploader.js';
import * as coordinators from './certificates/replaced-coordinator.js';
import { newIdentity, otherCa, testIdentity } from './certificates/testing/test-pki.js';
import * as rehearsals from './checks/rehearsal/rehearsal-etcd.js';
import { Loop } from './host/loop.js';
import { Installer } from './member/install/installer.js';
import * as migration from './member/selinux/migrate-binaries.js';
import { WebhookNotifier } from './report/webhook/notifier.js';
import * as listeners from './rpc/listener.js';

const agents: { close(): Promise<void> }[] = [];
afterEach(async () => {
  vi.restoreAllMocks();
  await agents.pop()?.close();
});

async function member() {
  const { fake, host, spec } = bareHost();
  await host.store.saveIdentity(testIdentity);
  await host.store.saveSpec(spec);
  Object.assign(host.services, { kind: 'process', onChange: () => () => {}, close: async () => {} });
  Object.assign(host, {
    peers: { onDisconnect: () => () => {}, close() {} },
    chance: { fraction: () => 0 },
    managed: { save: async () => {} },
    database: { isStaged: async () => false },
  });
  vi.spyOn(Loop.prototype, 'start').mockReturnValue();
  vi.spyOn(Installer.prototype, 'finishInterrupted').mockResolvedValue();
  vi.spyOn(Snapshots.prototype, 'removeInterrupted').mockResolvedValue();
  vi.spyOn(Uploader.prototype, 'configure').mockResolvedValue();
  vi.spyOn(WebhookNotifier.prototype, 'refresh').mockReturnValue();
  const awaitsTakeover = vi.spyOn(coordinators, 'awaitsCoordinatorTakeover').mockResolvedValue(false);
  const listener = { peers: undefined, identity: undefined };
  const opened = vi.spyOn(listeners, 'openListener').mockResolvedValue({
    port: 0,
    trustPeers: (peers) => Object.assign(listener, { peers }),
    showIdentity: (identity) => Object.assign(listener, { identity }),
    close: async () => {},
  });
  const events = () => opened.mock.lastCall![3];
  const call = (role: string, method: string, params: object) =>
    new Promise<{ response: string; isClosed: boolean }>((resolve) => {
      const link = { isClosed: false };
      const channel = {
        onFrame: (receive: (text: string) => void) =>
          receive(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params })),
        send: (response: string) => resolve(Object.assign(link, { response })),
        close: () => Object.assign(link, { isClosed: true }),
        onClose() {},
      };
      events().serve({ role, name: 'caller', channel } as never);
    });
  const start = async () => agents.push(await startAgent(host as never, {} as never));
  const trusted = () => new Promise(setImmediate).then(() => listener.peers);
  return { fake, host, spec, listener, opened, awaitsTakeover, events, call, start, trusted };
}

test('the trusted peers follow the spec, which only a coordinator can change', async () => {
  const { spec, start, call, trusted } = await member();
  await start();
  const next = { ...spec, generation: 2, agents: [{ ...spec.agents[0], certificateSha256: 'b'.repeat(64) }] };
  expect((await call('peer', 'spec.apply', { spec: next })).response).toContain('may not call');
  expect(await trusted()).toEqual(spec.agents);
  await call('coordinator', 'spec.apply', { spec: next });
  expect(await trusted()).toEqual(next.agents);
});

test("an enrolment with another CA drops the previous coordinator's pins", async () => {
  const { start, call, events, trusted, awaitsTakeover } = await member();
  await start();
  awaitsTakeover.mockResolvedValue(true);
  events().onEnrolled({ ...testIdentity, cluster: 'renamed', agentCa: otherCa.certificate });
  expect(await trusted()).toMatchObject([{ certificateSha256: '*' }]);
  expect((await call('coordinator', 'agent.hello', { coordinatorVersion: '1.0.0' })).response).toContain(
    'renamed',
  );
});

test("the pins stay if the new coordinator's spec arrives during the check", async () => {
  const { fake, host, spec, start, trusted, awaitsTakeover } = await member();
  awaitsTakeover.mockImplementation(() => host.store.saveSpec(fake.spec()).then(() => true));
  await start();
  await awaitsTakeover.mock.results[0]?.value;
  expect(await trusted()).toEqual(spec.agents);
});

test('a renewed certificate is presented without a restart', async () => {
  const { start, call, listener } = await member();
  await start();
  const { certificate, agentCa } = await newIdentity({ key: testIdentity.key });
  await call('coordinator', 'link.renew', { certificate, agentCa });
  expect(listener.identity).toMatchObject({ certificate });
});

test('an interrupted takeover is rolled back before the agent acts on its spec', async () => {
  const { fake, host, start } = await member();
  const original = fake.footprint();
  vi.spyOn(Adoption.prototype, 'recover').mockImplementation(() => host.store.forgetMember());
  await start();
  expect(fake.footprint()).toEqual(original);
});

test.each(['dataDirRecord', 'healing', 'repair'] as const)(
  'the agent does not listen if its %s file is damaged',
  async (name) => {
    const { host, start, opened } = await member();
    writeFileSync(host.paths[name], '{');
    await expect(start()).rejects.toThrow(host.paths[name]);
    expect(opened).not.toHaveBeenCalled();
  },
);

test('a damaged spec is moved aside, so that the agent can start', async () => {
  const { host, start } = await member();
  writeFileSync(host.paths.spec, '{');
  host.store.dropCache();
  await start();
  expect(readdirSync(host.paths.stateDir)).toContainEqual(expect.stringContaining('.damaged-'));
});

test('an interrupted WAL move is rolled back and the unit is updated before any loop starts', async () => {
  const { fake, start } = await member();
  renameSync(fake.walDir, `${fake.walDir}.previous`);
  let atFirstLoop: boolean[] | undefined;
  vi.mocked(Loop.prototype.start).mockImplementation(() => {
    atFirstLoop ??= [existsSync(fake.walDir), existsSync(managedDropInPath(fake.units))];
  });
  await start();
  expect(atFirstLoop).toEqual([true, true]);
});

test('the agent cleans up interrupted work and migrates its binaries at startup', async () => {
  const { start } = await member();
  const pending = new Set(['rehearsal', 'binaries', 'installation', 'test restore']);
  const finish = (name: string) => async () => void pending.delete(name);
  vi.spyOn(rehearsals, 'removeInterruptedRehearsals').mockImplementation(finish('rehearsal'));
  vi.spyOn(migration, 'migrateBinaries').mockImplementation(finish('binaries'));
  vi.mocked(Installer.prototype.finishInterrupted).mockImplementation(finish('installation'));
  vi.mocked(Snapshots.prototype.removeInterrupted).mockImplementation(finish('test restore'));
  await start();
  expect([...pending]).toEqual([]);
});

test('no loop keeps running after the agent has closed', async () => {
  await (await member()).start();
  await agents.pop()?.close();
  const loops = vi.mocked(Loop.prototype.start).mock.contexts as Loop[];
  expect(new Set(loops.map(({ isClosed }) => isClosed))).toEqual(new Set([true]));
});

test('no loop keeps running if the port cannot be opened', async () => {
  const { start, opened } = await member();
  opened.mockRejectedValue(new Error('port in use'));
  await expect(start()).rejects.toThrow('port in use');
  const loops = vi.mocked(Loop.prototype.start).mock.contexts as Loop[];
  expect(new Set(loops.map(({ isClosed }) => isClosed))).toEqual(new Set([true]));
});
