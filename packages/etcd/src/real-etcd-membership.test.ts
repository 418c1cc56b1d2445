import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { EtcdAdmin, EtcdErrorKind, Member } from './client/admin.js';
import { EtcdError } from './client/admin.js';
import { memberId } from './ids.js';
import { createTestCertificates, type TestCertificates } from './real-etcd/certificates.js';
import {
  newMembers,
  RealEtcdMember,
  startCluster,
  startTimeoutMs,
  waitForHealthyMember,
} from './real-etcd/cluster.js';
import { freePorts, sampledEtcdVersions } from './real-etcd/processes.js';
import { featuresOf, parseEtcdVersion } from './versions/versions.js';

const root = mkdtempSync(join(tmpdir(), 'real-etcd-membership-'));
let certificates: TestCertificates;
beforeAll(() => {
  certificates = createTestCertificates(root);
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

// The tests for each version run in sequence on one cluster, in the order of a repair. Tests that need etcd's
// five-second health interval to pass come late, so the others use the waiting time.
describe.each(sampledEtcdVersions('3.3.25', '3.4.23', '3.5.16', '3.5.30', '3.6.18', '3.7.5'))(
  'a cluster of real etcd %s',
  (text) => {
    const { learners } = featuresOf(parseEtcdVersion(text)!);
    const role: Member['role'] = learners ? 'learner' : 'voter';
    let members: RealEtcdMember[] = [];
    let newcomer: RealEtcdMember | undefined;
    const admin = (at: number): EtcdAdmin => members[at]!.admin;
    /**
     * Returns the client for member `at` once the previous change has settled. The leader drops a change that arrives
     * right after another ("ignoring conf change", seen in 2 of 4,800 pairs) and never responds to it. A read forces
     * one pass through the leader's loop. The agent does the same before each change.
     */
    const settledAdmin = async (at: number): Promise<EtcdAdmin> => {
      await admin(at).linearizableRead();
      return admin(at);
    };

    beforeAll(async () => {
      members = await startCluster(text, 3, join(root, text), certificates);
    });
    afterAll(async () => {
      await Promise.all(
        [...members, ...(newcomer === undefined ? [] : [newcomer])].map((each) => each.end()),
      );
    });

    it('rejects member add while a member is down, and the client does not retry', async () => {
      const { leader } = await leaderOf(members);
      const follower = members.find((each) => each !== leader)!;
      const { memberId: followerId } = await follower.admin.status();
      let startedMs = 0;
      await follower.kill();
      try {
        await expect.poll(() => isPeerInactive(followerId, leader), { timeout: 20_000 }).toBe(true);
        for (let calls = 1; calls <= 2; calls++) {
          await expectKind(leader.admin.memberAdd([unusedPeerUrl], role), 'unhealthyCluster');
          await expect.poll(() => rejections(leader), { timeout: 20_000 }).toBe(calls);
        }
        expect(await leader.admin.memberList({ linearizable: true })).toHaveLength(3);
      } finally {
        startedMs = performance.now();
        follower.restart();
      }
      await waitForHealthyMember(follower.admin);
      // The member has been back for less than five seconds, unless its restart was slow.
      if (performance.now() - startedMs < 3_000)
        await expectKind(leader.admin.memberAdd([unusedPeerUrl], role), 'unhealthyCluster');
      else
        process.stderr.write(
          `etcd ${text}: the restart was too slow to check the five-second health interval\n`,
        );
    });

    it('has the same key hash on all members at a given revision, despite later writes', async () => {
      for (let at = 0; at < 5; at++) await admin(0).put(`key${at}`, 'value');
      const { revision } = await admin(0).hashKV('0');
      expect(revision).toBe((await admin(0).status()).revision);
      await admin(1).put('one more', 'value');
      await waitForHealthyMember(admin(0));
      await waitForHealthyMember(admin(2));
      await admin(0).preload();
      const hashes = await Promise.all(members.map((each) => each.admin.hashKV(revision)));
      expect(hashes[0]).toMatchObject({ revision, hash: expect.any(Number) });
      for (const hash of hashes) expect(hash).toEqual(hashes[0]);
      const later = await admin(0).hashKV('0');
      expect(BigInt(later.revision)).toBe(BigInt(revision) + 1n);
      expect(later.hash).not.toBe(hashes[0]!.hash);
      await expectKind(admin(0).hashKV('1000000'), 'futureRevision');
    });

    it('grants a lock to one owner at a time and expires it with its lease', async () => {
      const key = '/guard/lock';
      const first = await admin(0).lock(key, 'a', 60);
      expect(first.kind).toBe('held');
      expect(await admin(1).lock(key, 'b', 60)).toEqual({ kind: 'busy', owner: 'a' });
      expect(await admin(1).get(key)).toEqual({ kind: 'found', value: 'a' });
      const renewed = await admin(2).lock(key, 'a', 60);
      if (first.kind !== 'held' || renewed.kind !== 'held')
        throw new Error('the owner must be able to acquire the lock again');
      await first.release();
      expect(
        await admin(1).lock(key, 'b', 60),
        'releasing the old handle must keep the renewed lock',
      ).toMatchObject({ owner: 'a' });
      await renewed.release();
      await renewed.release();
      expect(await admin(1).get(key)).toEqual({ kind: 'absent' });
      // This lock may expire before the next call returns, so assert only that it eventually expires.
      const short = await admin(1).lock(key, 'b', 1);
      expect(short.kind).toBe('held');
      await expect
        .poll(async () => (await admin(0).lock(key, 'a', 60)).kind, { timeout: 40_000, interval: 250 })
        .toBe('held');
      // A late release by the previous owner must not release the new owner's lock.
      if (short.kind === 'held') await short.release();
      expect(await admin(1).lock(key, 'b', 1)).toEqual({ kind: 'busy', owner: 'a' });
    });

    it('lets exactly one contender take over a lock without a lease', async () => {
      const key = '/guard/stale';
      await admin(0).put(key, 'stale');
      const outcomes = await Promise.all([0, 1, 2].map((at) => admin(at).lock(key, `owner${at}`, 60)));
      const held = outcomes.filter((outcome) => outcome.kind === 'held');
      expect(held).toHaveLength(1);
      await held[0]!.release();
      expect(await admin(0).get(key)).toEqual({ kind: 'absent' });
    });

    it('transfers leadership only if the request is sent to the leader', async () => {
      await withStableLeader(members, async (leader) => {
        const [next, other] = members.filter((each) => each !== leader) as [RealEtcdMember, RealEtcdMember];
        const { memberId: otherId } = await other.admin.status();
        await expectKind(next.admin.moveLeader(otherId), 'notLeader');
        // 3.3 does not check that the member exists, and waits for it to become leader.
        await expectKind(leader.admin.moveLeader(unknownId), learners ? 'notFound' : 'deadline');
      });
      // An election just before or after the call can pick a different leader; if so, retry the transfer.
      const move = async () => {
        const { leader } = await leaderOf(members);
        const next = members.find((each) => each !== leader)!;
        await leader.admin.moveLeader((await next.admin.status()).memberId);
        return (await leaderOf(members)).leader === next;
      };
      await expect.poll(move, { timeout: 60_000 }).toBe(true);
      // A new leader on 3.3 drops reads until it has committed an entry in its term.
      for (const member of members) await waitForHealthyMember(member.admin);
    });

    if (!learners) {
      it('rejects a learner if the version does not support learners, instead of adding a voter', async () => {
        await expectKind(
          admin(0).memberAdd([unusedPeerUrl], 'learner'),
          'other',
          /does not support learners/,
        );
        expect(await admin(0).memberList({ linearizable: true })).toHaveLength(3);
      });
    }

    it('adds a member, which starts and becomes a voter, and then removes it', async () => {
      const [peer, client] = await freePorts(2);
      const url = `https://127.0.0.1:${peer}`;
      const added = await addWhenHealthy(admin(0), url, role);
      const entry: Member = { id: added.id, name: '', peerURLs: [url], clientURLs: [], role, started: false };
      expect(added.members.find(({ id }) => id === added.id)).toEqual(entry);
      expect(added.members).toHaveLength(4);
      for (const each of members) {
        const list = await each.admin.memberList({ linearizable: true });
        expect(list.find(({ id }) => id === added.id)).toEqual(entry);
      }

      newcomer = await startNewcomer(text, added.members, members, [peer!, client!]);
      await waitUntilResponding(newcomer.admin);
      const status = await newcomer.admin.status();
      expect(status).toMatchObject({ memberId: added.id, isLearner: learners });
      if (learners) {
        await expectKind(newcomer.admin.linearizableRead(), 'learner');
        await expectKind(newcomer.admin.memberPromote(added.id), 'learner');
        await promoteWhenReady(admin(0), added.id);
        await expectKind((await settledAdmin(0)).memberPromote(added.id), 'conflict');
        await expectKind((await settledAdmin(0)).memberPromote(unknownId), 'notFound');
      }
      await waitForHealthyMember(newcomer.admin);
      const list = await admin(2).memberList({ linearizable: true });
      expect(list.find(({ id }) => id === added.id)).toMatchObject({
        name: 'newcomer',
        role: 'voter',
        started: true,
      });

      await admin(0).memberRemove(added.id);
      await expectKind((await settledAdmin(0)).memberRemove(added.id), 'notFound');
      await expectKind((await settledAdmin(1)).memberRemove(unknownId), 'notFound');
      expect(await admin(2).memberList({ linearizable: true })).toHaveLength(3);
      expect(await newcomer.process.exit(20_000)).toBe(0);
      expect(newcomer.process.log).toMatch(/the member has been permanently removed from the cluster/);
    });

    it('rejects a duplicate peer URL and a second learner', async () => {
      const [taken] = members[1]!.settings.initialAdvertisePeerURLs;
      await expectKind((await settledAdmin(0)).memberAdd([taken!], 'voter'), 'conflict');
      if (!learners) return;
      const { id } = await addWhenHealthy(await settledAdmin(0), unusedPeerUrl, 'learner');
      await expectKind((await settledAdmin(0)).memberAdd(['https://127.0.0.1:2'], 'learner'), 'conflict');
      await expectKind((await settledAdmin(0)).memberAdd([unusedPeerUrl], 'voter'), 'conflict');
      if (text !== '3.4.23') await expectKind((await settledAdmin(0)).memberPromote(id), 'notReady');
      await (await settledAdmin(0)).memberRemove(id);
    });

    it.each(['NOSPACE', 'CORRUPT'] as const)('rejects writes until a %s alarm is disarmed', async (type) => {
      const { memberId } = await admin(1).status();
      await raise(members[0]!, type === 'CORRUPT' ? '0' : BigInt(`0x${memberId}`).toString(), type);
      const alarm = { memberId: type === 'CORRUPT' ? unowned : memberId, type };
      expect(await admin(1).alarms()).toEqual([alarm]);
      await expectKind(admin(0).put('a', 'b'), 'alarmed');
      await expectKind(admin(0).lock('/guard/alarm', 'a', 5), 'alarmed');
      await admin(0).linearizableRead();
      const before = await admin(0).status();
      await admin(0).alarms();
      if (!before.version.startsWith('3.3.'))
        expect((await admin(0).status()).raftIndex).toBe(before.raftIndex);
      await admin(0).barrier();
      const after = await admin(0).status();
      expect(Number(after.raftIndex)).toBeGreaterThan(Number(before.raftIndex));
      expect(after.revision).toBe(before.revision);
      await admin(0).disarm({ memberId: type === 'NOSPACE' ? unknownId : memberId, type });
      // Only the specified alarm is cleared.
      expect(await admin(1).alarms()).toEqual([alarm]);
      await admin(0).disarm(alarm);
      expect(await admin(1).alarms()).toEqual([]);
      await admin(0).put('a', 'b');
    });

    /** Raises an alarm directly, since EtcdAdmin has no method for that. */
    async function raise(
      member: RealEtcdMember,
      memberID: string,
      type: 'NOSPACE' | 'CORRUPT',
    ): Promise<void> {
      const { Etcd3 } = await import('etcd3');
      const { ca, cert, key } = certificates.client;
      const raw = new Etcd3({
        hosts: member.admin.endpoint,
        credentials: {
          rootCertificate: Buffer.from(ca),
          certChain: Buffer.from(cert),
          privateKey: Buffer.from(key),
        },
      });
      try {
        await raw.maintenance.alarm({
          action: 'Activate',
          memberID,
          alarm: type === 'CORRUPT' ? 'Corrupt' : 'Nospace',
        } as never);
      } finally {
        raw.close();
      }
    }
  },
);

/** An address with no listener. */
const unusedPeerUrl = 'https://127.0.0.1:1';
const unknownId = memberId('deadbeef');
/** The ID that etcd uses for an alarm that belongs to no member. */
const unowned = memberId('0');

/** Waits until all members agree on the leader and term. A busy machine can cause extra elections. */
async function leaderOf(
  members: readonly RealEtcdMember[],
): Promise<{ leader: RealEtcdMember; term: string }> {
  for (const end = performance.now() + 20_000; ; await sleep(100)) {
    const statuses = await Promise.all(members.map(({ admin }) => admin.status().catch(() => undefined)));
    const views = new Set(statuses.map((each) => `${each?.leader} ${each?.raftTerm}`));
    const at = statuses.findIndex((each) => each !== undefined && each.leader === each.memberId);
    if (at !== -1 && views.size === 1) return { leader: members[at]!, term: statuses[at]!.raftTerm };
    if (performance.now() > end)
      throw new Error(`the members do not agree on a leader: ${[...views].join(', ')}`);
  }
}

/** Retries `act` if it fails and the leader changed while it ran. */
async function withStableLeader(
  members: readonly RealEtcdMember[],
  act: (leader: RealEtcdMember) => Promise<void>,
): Promise<void> {
  for (const end = performance.now() + 60_000; ;) {
    const before = await leaderOf(members);
    try {
      return await act(before.leader);
    } catch (error) {
      const after = await leaderOf(members);
      const same = after.leader === before.leader && after.term === before.term;
      if (same || performance.now() > end) throw error;
    }
  }
}

/** Whether etcd last logged this peer as inactive, which means it no longer counts as healthy. */
function isPeerInactive(peer: Member['id'], { process }: RealEtcdMember): boolean {
  // etcd logs IDs without leading zeros.
  const id = BigInt(`0x${peer}`).toString(16);
  const logLines = process.log
    .split('\n')
    .filter((line) => line.includes(id) && /became (in)?active/.test(line));
  return logLines.at(-1)?.includes('became inactive') === true;
}

/** Counts the rejected `member add` requests in etcd's log, which has one line per request. */
function rejections({ process }: RealEtcdMember): number {
  return process.log.split('\n').filter((line) => /reject(ing|ed) member add/.test(line)).length;
}

/** Adds a member as soon as etcd has been connected to all peers for five seconds. */
async function addWhenHealthy(admin: EtcdAdmin, url: string, role: Member['role']) {
  for (const end = performance.now() + 20_000; ; await sleep(250)) {
    try {
      return await admin.memberAdd([url], role);
    } catch (error) {
      const refused = error instanceof EtcdError && error.kind === 'unhealthyCluster';
      if (!refused || performance.now() > end) throw error;
    }
  }
}

async function promoteWhenReady(admin: EtcdAdmin, id: Member['id']): Promise<void> {
  for (const end = performance.now() + 20_000; ; await sleep(100)) {
    try {
      return await admin.memberPromote(id);
    } catch (error) {
      const lagging = error instanceof EtcdError && error.kind === 'notReady';
      if (!lagging || performance.now() > end) throw error;
    }
  }
}

/** Polls the member's status, because a learner does not serve linearizable reads. */
async function waitUntilResponding(admin: EtcdAdmin): Promise<void> {
  for (const end = performance.now() + startTimeoutMs; ; await sleep(50)) {
    try {
      if ((await admin.status()).leader !== 'none') return;
    } catch (error) {
      if (performance.now() > end) throw error;
    }
  }
}

/** Starts the new member with the list returned by `member add`, which etcd validates against its peers. */
function startNewcomer(
  version: string,
  list: readonly Member[],
  members: readonly RealEtcdMember[],
  [peer, client]: [number, number],
): Promise<RealEtcdMember> {
  const template = newMembers([peer, client], join(root, version), certificates)[0]!;
  const initialCluster = list.map(({ name, peerURLs }) => ({ name: name || 'newcomer', peerURLs }));
  const settings = {
    ...template,
    name: 'newcomer',
    dataDir: join(root, version, 'newcomer'),
    initialCluster,
    initialClusterState: 'existing' as const,
  };
  expect(initialCluster).toHaveLength(members.length + 1);
  return RealEtcdMember.start(version, settings, certificates);
}

async function expectKind(
  call: Promise<unknown>,
  kinds: EtcdErrorKind | EtcdErrorKind[],
  message?: RegExp,
): Promise<void> {
  const error = await call.then(
    () => expect.unreachable('the call succeeded'),
    (thrown: unknown) => thrown as EtcdError,
  );
  expect(error).toBeInstanceOf(EtcdError);
  expect([kinds].flat(), error.message).toContain(error.kind);
  if (message !== undefined) expect(error.message).toMatch(message);
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
