import { Fault } from '@etcd-agent/protocol';
import { afterEach, expect, test, vi } from 'vitest';
import type { ObservedState } from '../heal/plan/observed-state.js';
import {
  cluster,
  journal,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
} from '../heal/plan/testdata/observed-states.js';
import * as binaries from '../member/install/activate-binary.js';
import * as restart from '../reconciler/restart-etcd.js';
import * as trial from '../reconciler/rollback/begin-trial.js';
import { guardedRestart } from './guarded-restart.js';
import { FakeCluster } from './testing/fake-cluster.js';

afterEach(() => vi.restoreAllMocks());

test('a restart that fails is followed by an event with the error', async () => {
  vi.spyOn(trial, 'beginRestartTrial').mockResolvedValue();
  vi.spyOn(restart, 'restartEtcd').mockRejectedValue(new Error('no space left on device'));
  const spec = { generation: 2 };
  const stopped = { ...observed(), service: { kind: 'inactive' }, own: { kind: 'silent' } };
  const healer = {
    assess: async () => ({ spec, observed: stopped, observation: { endpoints: [] } }),
    spec: async () => spec,
    staleReason: () => undefined,
    events: { record: vi.fn() },
  };
  const request = { by: 'root', generation: 2, repair: true as const };
  await expect(guardedRestart({} as never, { healer } as never, request)).rejects.toThrow('no space left');
  expect(healer.events.record).toHaveBeenLastCalledWith(
    'failed',
    'restartEtcd',
    'the restart failed: no space left on device',
  );
});

type Request = Partial<Parameters<typeof guardedRestart>[2]>;
type State = Partial<ObservedState>;

class Member extends FakeCluster {
  serviceManager = 'systemd';
  /** The state at the moment when etcd went down. */
  readonly stops: object[] = [];
  readonly events: string[] = [];
  hasTrial = false;
  isRebootQueued = false;
  trialMs = 0;
  readonly gate = { refuseKnownHazards: vi.fn() };

  /** Returns the names of the failed guards. */
  async restart(request: Request = {}): Promise<string[]> {
    const stop = async (action: string, binary?: string) => {
      await new Promise(setImmediate);
      this.stops.push({ action, binary, lock: this.lock, hasTrial: this.hasTrial });
    };
    vi.spyOn(binaries, 'resolveBinarySelector').mockImplementation(async (_, version) => ({
      path: '',
      version,
    }));
    vi.spyOn(restart, 'restartEtcd').mockImplementation((_host, _loops, _spec, options) =>
      stop('restart', options?.binary),
    );
    vi.spyOn(trial, 'beginRestartTrial').mockImplementation(async () => {
      await new Promise(setImmediate);
      this.hasTrial = true;
      this.nowMs += this.trialMs;
    });
    // The queued task would reboot this machine, so it must never run.
    const mutex = { run: async () => Object.assign(this, { isRebootQueued: true }) };
    const events = { record: async (_kind: string, _rule: string, text: string) => this.events.push(text) };
    const versionBlocker = async (version: string) => (version === '3.4.0' ? 'too old' : undefined);
    const { guards, restarted } = await guardedRestart(
      { clock: this.clock, services: { kind: this.serviceManager, stop: () => stop('stop') } } as never,
      { mutex, healer: { ...this.healer, versionBlocker, gate: this.gate, events } } as never,
      { by: 'ann', generation: 1, ...request },
    );
    expect(this.stops).toHaveLength(restarted ? 1 : 0);
    return guards.filter(({ ok }) => !ok).map(({ guard }) => guard);
  }
}

const { own, data, localNode } = observed();
const lock = { owner: 'etcd2', through: 'etcd0' };
const drain = { node: 'etcd1', remainingMs: 60_000 };
const repair = { repair: true } as const;
const outage = { stopsService: true } as const;
const hung: State = { own: { kind: 'notAsked' } };
const unhealthy: State = { own: { ...own, healthy: false } as typeof own };
const leading: State = { cluster: cluster([0, 1, 2], [2, 0, 1]) };
const degraded: State = { cluster: cluster([0, 1, 2], [0, 2]) };
const pair: State = { cluster: cluster([0, 2], [0, 2]) };
const noQuorum: State = { cluster: { kind: 'unknown', why: 'no leader', responding: 1 } };
const incompatible: State = { localNode: { ...localNode, versionBlocker: 'too old' } };
const silentPeer: State = { peers: [unreachablePeer(0), peer(1)] };
const stoppingPeer: State = { peers: [peer(0), peer(1, { intent: 'repairing' })] };
const degradedWith = (type: 'NOSPACE' | 'CORRUPT'): State => ({
  cluster: cluster([0, 1, 2], [0, 2], { alarms: [{ type, memberId: testMemberId(0) }] }),
});

test.each<[string, State, Request, Member['lock']]>([
  ['a healthy follower', {}, {}, lock],
  ['a follower while another agent is unreachable', silentPeer, {}, lock],
  ['a member that has received the spec that fenced it', { fencedBy: 1 }, {}, lock],
  ['a hung member, which may still vote', hung, repair, lock],
  ['a hung member during a drain', { ...hung, cluster: cluster([0, 1, 2], [0, 1], { drain }) }, repair, lock],
  ['an unhealthy leader', { ...leading, ...unhealthy }, repair, lock],
  ['a failed member with a compatible binary', { ...hung, ...incompatible }, { program: '3.5.17' }, lock],
  ['the leader of two voters, with downtime', { cluster: cluster([0, 2], [2, 0]) }, outage, lock],
  ['the only voter, with downtime', { cluster: cluster([2], [2]) }, outage, { ...lock, through: 'etcd2' }],
  ['a needed voter during NOSPACE, with downtime', degradedWith('NOSPACE'), outage, lock],
  ['a stopped member', stoppedState(), repair, undefined],
  ['a hung member without a quorum', { ...hung, ...noQuorum }, repair, undefined],
  ['a hung member of two', { ...hung, ...pair }, repair, undefined],
])('restarts %s', async (_, state, request, expectedLock) => {
  const member = new Member(state);
  expect(await member.restart(request)).toEqual([]);
  expect(member.stops).toEqual([
    { action: 'restart', binary: request.program, lock: expectedLock, hasTrial: true },
  ]);
  expect([member.lock, member.isRebootQueued]).toEqual([undefined, false]);
});

test.each<[string, State, Request, string]>([
  ['for a newer generation', {}, { generation: 2 }, 'generation'],
  ['for an older generation', {}, { generation: 0 }, 'generation'],
  ['during a repair', { journal: journal() }, {}, 'noRepair'],
  ['of a fenced member', { ...stoppedState(), fencedBy: 2 }, repair, 'notFenced'],
  ['of a hung member without the repair option', hung, {}, 'answers'],
  ['without a WAL', { data: { ...data, wal: { kind: 'none' } } }, {}, 'data'],
  ['with an unreadable WAL', { data: { ...data, wal: { kind: 'unreadable', why: 'EIO' } } }, {}, 'data'],
  ['with an incompatible installed binary', incompatible, {}, 'version'],
  ['with an incompatible requested binary', {}, { program: '3.4.0' }, 'version'],
  ['of the leader', leading, outage, 'notLeader'],
  ['of a leader that has recovered', leading, repair, 'notLeader'],
  ['of an unhealthy leader without the repair option', { ...leading, ...unhealthy }, {}, 'notLeader'],
  ['without a member list', noQuorum, {}, 'quorum'],
  ['of a needed voter, even with downtime', degraded, outage, 'quorum'],
  ['of a needed voter that hangs', { ...degraded, ...hung }, repair, 'quorum'],
  ['of a needed voter during CORRUPT', degradedWith('CORRUPT'), outage, 'quorum'],
  ['of a needed voter during NOSPACE, without downtime', degradedWith('NOSPACE'), {}, 'quorum'],
  ['of one of two voters, without downtime', pair, {}, 'quorum'],
  ['of one of two voters if the other is down', { cluster: cluster([0, 2], [2]) }, outage, 'quorum'],
  [
    'during a drain, even if the quorum would last',
    { cluster: cluster([0, 1, 2, 3, 4], [0, 1, 2, 3, 4], { drain }) },
    {},
    'notDrained',
  ],
  ["of a needed voter's host", degraded, { host: true }, 'quorum'],
])('refuses a restart %s', async (_, state, request, guard) => {
  const member = new Member(state);
  expect(await member.restart(request)).toEqual([guard]);
  expect(member).toMatchObject({ stops: [], hasTrial: false, isRebootQueued: false });
});

test.each<[string, Partial<Member>, string]>([
  ['another voter fails', { state: observed(degraded) }, 'quorum'],
  ['the member becomes the leader', { state: observed(leading) }, 'notLeader'],
  ['a restore starts', { spec: { generation: 1, hold: { id: 'restore' } } }, 'noHold'],
  ['another agent acquires the lock', { lock: { ...lock, owner: 'etcd1' } }, 'lock'],
  ['the agent is suspended', { trialMs: 60_000 }, 'fresh'],
])('etcd keeps running if %s after the first check', async (_, change, guard) => {
  const member = new Member();
  member.onLock = () => Object.assign(member, change);
  expect(await member.restart()).toEqual([guard]);
  expect(member).toMatchObject({ stops: [], events: [expect.stringMatching(/^not restarted/)] });
});

test('a long wait for the lock does not prevent a restart', async () => {
  const member = new Member();
  member.onLock = () => Object.assign(member, { nowMs: 60_000 });
  expect(await member.restart()).toEqual([]);
});

test.each<[string, State, Request, string[]]>([
  ['proceeds if no other member is about to stop', {}, {}, []],
  ['yields to an agent that is stopping its member', stoppingPeer, {}, ['turn']],
  ['yields to an unreachable agent', silentPeer, {}, ['turn']],
  ['with downtime ignores an unreachable agent', { ...degradedWith('NOSPACE'), ...silentPeer }, outage, []],
  ['with downtime yields to a repair', { ...degradedWith('NOSPACE'), ...stoppingPeer }, outage, ['turn']],
])('if an alarm makes the lock unavailable, a restart %s', async (_, state, request, failed) => {
  const member = Object.assign(new Member(), { rejectsWrites: true });
  member.onLock = () => member.change(state);
  expect(await member.restart(request)).toEqual(failed);
  expect(member.stops).toHaveLength(1 - failed.length);
});

test('before a reboot, etcd is stopped under the lock', async () => {
  const member = new Member();
  await member.restart({ host: true });
  expect(member).toMatchObject({ stops: [{ action: 'stop', lock }], isRebootQueued: true });
  expect(member.events).toEqual(['reboot requested by ann: generation 1']);
});

test('a reboot is refused if etcd could not start again on its data', async () => {
  const member = new Member();
  member.gate.refuseKnownHazards.mockRejectedValue(new Fault('refused', 'the database is damaged'));
  await expect(member.restart({ host: true })).rejects.toThrow('the database is damaged');
  expect(member).toMatchObject({ stops: [], isRebootQueued: false, events: [] });
});

test('without systemd, a reboot is refused before etcd is stopped', async () => {
  const member = Object.assign(new Member(), { serviceManager: 'process' });
  await expect(member.restart({ host: true })).rejects.toMatchObject({ kind: 'refused' });
  expect(member.stops).toEqual([]);
});
