import { classifyExits, readWalMetadata, WalTailReader } from '@etcd-agent/etcd';
import { describe, expect, it } from 'vitest';
import { ModelCluster, type ModelMember } from './etcd-cluster.js';
import { cloneDisk, corruptSilently, diskCorruptions, encodeWal } from './etcd-disk.js';

describe('a simulated cluster', () => {
  it('returns through one member a value written through another', async () => {
    const cluster = await ModelCluster.started('commits');
    const [first, second, third] = cluster.members as [ModelMember, ModelMember, ModelMember];
    await cluster.call(first.admin.put('a', '1'));
    expect(await cluster.call(second.admin.get('a'))).toEqual({ kind: 'found', value: '1' });
    expect(await cluster.call(second.admin.delete('a'))).toEqual({ deleted: 1 });
    expect(await cluster.call(third.admin.get('a'))).toEqual({ kind: 'absent' });
    const statuses = await Promise.all(cluster.members.map(({ admin }) => cluster.call(admin.status())));
    expect(new Set(statuses.map(({ leader }) => leader)).size).toBe(1);
    expect(new Set(statuses.map(({ memberId }) => memberId)).size).toBe(3);
  });

  it('runs identically for the same seed and differently for another seed', async () => {
    const trace = async (seed: string) => {
      const cluster = await ModelCluster.started(seed);
      cluster.leader().kill();
      await cluster.wait(5_000);
      return `${cluster.clock.nowMs} ${JSON.stringify(cluster.members.map(({ disk }) => disk?.hardState))}`;
    };
    expect(await trace('one')).toBe(await trace('one'));
    expect(await trace('one')).not.toBe(await trace('another'));
  });

  it('accepts writes while a minority is down, and the restarted member catches up', async () => {
    const cluster = await ModelCluster.started('minority');
    const dead = cluster.leader();
    dead.kill();
    await cluster.wait(4_000);
    await cluster.call(cluster.leader().admin.put('a', '2'));
    dead.start();
    await cluster.untilReady();
    expect(await cluster.call(dead.admin.get('a'))).toEqual({ kind: 'found', value: '2' });
  });

  it('times out writes and linearizable reads without quorum, but still serves status and member list', async () => {
    const cluster = await ModelCluster.started('no quorum');
    const [left, ...dead] = cluster.members as [ModelMember, ModelMember, ModelMember];
    for (const member of dead) member.kill();
    await cluster.wait(4_000);
    expect(await cluster.kindOf(left.admin.put('a', '3'))).toBe('deadline');
    expect(await cluster.kindOf(left.admin.linearizableRead())).toBe('deadline');
    expect(await cluster.call(left.admin.memberList({ linearizable: false }))).toHaveLength(3);
    expect((await cluster.call(left.admin.status())).leader).toBe('none');
    expect(await cluster.kindOf(dead[0]!.admin.status())).toBe('unreachable');
  });

  it("times out a compaction without quorum long before the client's deadline", async () => {
    const cluster = await ModelCluster.started('compaction without quorum');
    const [left, ...dead] = cluster.members as [ModelMember, ModelMember, ModelMember];
    for (const member of dead) member.kill();
    const startedMs = cluster.clock.nowMs;
    expect(await cluster.kindOf(left.admin.compact('1', 20_000))).toBe('deadline');
    expect(cluster.clock.nowMs - startedMs).toBeLessThan(8_000);
  });

  it('serves no client after a restart without a quorum', async () => {
    const cluster = await ModelCluster.started('restart without quorum');
    for (const member of cluster.members) member.kill();
    const [first, second] = cluster.members as [ModelMember, ModelMember];
    first.start();
    await cluster.wait(10_000);
    expect(await cluster.kindOf(first.admin.status())).toBe('unreachable');
    second.start();
    await cluster.untilReady([first, second]);
    expect(await cluster.kindOf(first.admin.status())).toBe('ok');
  });

  it('accepts writes only on the majority side of a partition', async () => {
    const cluster = await ModelCluster.started('partition');
    const leader = cluster.leader();
    const others = cluster.followers();
    cluster.network.partition(
      [leader.node],
      others.map(({ node }) => node),
    );
    expect(await cluster.kindOf(leader.admin.put('a', 'lost'))).toBe('deadline');
    await cluster.wait(4_000);
    expect(await cluster.kindOf(leader.admin.linearizableRead())).toBe('deadline');
    await cluster.call(others[0]!.admin.put('a', 'kept'));
    cluster.network.healAll();
    await cluster.wait(3_000);
    expect(await cluster.call(leader.admin.get('a'))).toEqual({ kind: 'found', value: 'kept' });
    expect(cluster.lost).toEqual([]);
  });

  it('serves no stale reads from a leader that was suspended while another was elected', async () => {
    const cluster = await ModelCluster.started('stopped leader');
    const leader = cluster.leader();
    await cluster.call(leader.admin.put('a', 'old'));
    leader.process!.hang(true);
    const others = cluster.followers();
    cluster.network.partition(
      [leader.node],
      others.map(({ node }) => node),
    );
    await cluster.wait(4_000);
    await cluster.call(cluster.leader().admin.put('a', 'new'));
    leader.process!.hang(false);
    // It still considers itself the leader, because no peer can reach it.
    expect((await cluster.call(leader.admin.status())).leader).toBe(leader.disk!.memberId);
    expect(await cluster.kindOf(leader.admin.get('a'))).toMatch(/deadline|noLeader/);
    cluster.network.healAll();
    await cluster.wait(1_000);
    expect(await cluster.call(leader.admin.get('a'))).toEqual({ kind: 'found', value: 'new' });
  });

  it('grants a lock to one owner until it expires or is released', async () => {
    const cluster = await ModelCluster.started('lock');
    const [first, second] = cluster.members as [ModelMember, ModelMember];
    expect((await cluster.call(first.admin.lock('/l', 'a', 3))).kind).toBe('held');
    expect(await cluster.call(second.admin.lock('/l', 'b', 3))).toEqual({ kind: 'busy', owner: 'a' });
    await cluster.wait(5_000);
    const held = await cluster.call(second.admin.lock('/l', 'b', 60));
    expect(held.kind).toBe('held');
    if (held.kind === 'held') await cluster.call(held.release());
    expect((await cluster.call(first.admin.lock('/l', 'a', 3))).kind).toBe('held');
  });

  it('transfers leadership only if the request goes to the leader', async () => {
    const cluster = await ModelCluster.started('move');
    const [next] = cluster.followers();
    const to = (await cluster.call(next!.admin.status())).memberId;
    expect(await cluster.kindOf(next!.admin.moveLeader(to))).toBe('notLeader');
    await cluster.call(cluster.leader().admin.moveLeader(to));
    await cluster.wait(300);
    expect(cluster.leader()).toBe(next);
  });

  it('transfers leadership although a write arrives before the election', async () => {
    const cluster = await ModelCluster.started('transfer');
    const [leader, next] = [cluster.leader(), cluster.followers()[0]!];
    const to = (await cluster.call(next.admin.status())).memberId;
    void leader.admin.moveLeader(to).catch(() => {});
    for (let writes = 0; writes < 40; writes++) {
      void leader.admin.put('a', 'b').catch(() => {});
      await cluster.wait(0.2);
    }
    await cluster.wait(300);
    expect(cluster.leader()).toBe(next);
  });

  it('rejects writes until an active alarm is disarmed', async () => {
    const cluster = await ModelCluster.started('alarm');
    const [first] = cluster.members as [ModelMember];
    const { memberId } = await cluster.call(first.admin.status());
    cluster.model.raiseAlarm('NOSPACE', memberId);
    await cluster.wait(200);
    expect(await cluster.call(first.admin.alarms())).toEqual([{ memberId, type: 'NOSPACE' }]);
    expect(await cluster.kindOf(first.admin.put('a', 'b'))).toBe('alarmed');
    expect(await cluster.kindOf(first.admin.linearizableRead())).toBe('ok');
    await cluster.call(first.admin.disarm({ memberId, type: 'NOSPACE' }));
    expect(await cluster.kindOf(first.admin.put('a', 'b'))).toBe('ok');
  });

  it('reports a different hash for a silently corrupted member', async () => {
    const cluster = await ModelCluster.started('hashes');
    const [first, second, third] = cluster.members as [ModelMember, ModelMember, ModelMember];
    await cluster.call(first.admin.put('a', 'b'));
    await cluster.wait(200);
    const { revision } = await cluster.call(first.admin.hashKV('0'));
    const hashes = async () =>
      Promise.all([first, second, third].map(({ admin }) => cluster.call(admin.hashKV(revision))));
    expect(new Set((await hashes()).map(({ hash }) => hash)).size).toBe(1);
    corruptSilently(second.disk!, 'a', 'c');
    const [one, two, three] = await hashes();
    expect(one).toEqual(three);
    expect(two).not.toEqual(one);
    expect(await cluster.kindOf(first.admin.hashKV('99'))).toBe('futureRevision');
  });
});

describe('the WAL of a simulated disk', () => {
  it('is parsed by the production reader to the member ID and cluster ID', async () => {
    const cluster = await ModelCluster.started('wal');
    for (const { disk } of cluster.members) {
      const { memberId: nodeId, clusterId } = disk!;
      expect(readWalMetadata(encodeWal(disk!))).toEqual({ kind: 'ok', nodeId, clusterId });
    }
  });

  it('is parsed by the production reader to the term, commit index and last entry', async () => {
    const cluster = await ModelCluster.started('wal tail');
    for (let at = 0; at < 300; at++) await cluster.call(cluster.members[at % 3]!.admin.put(`k${at}`, 'v'));
    for (const { disk } of cluster.members) {
      const { term, commit } = disk!.hardState;
      const last = disk!.log.at(-1)!;
      const reader = new WalTailReader();
      reader.feed(encodeWal(disk!));
      expect(reader.end()).toEqual({
        kind: 'position',
        torn: false,
        term: `${term}`,
        commit: `${commit}`,
        lastTerm: `${last.term}`,
        lastIndex: `${last.index}`,
      });
    }
  });
});

describe('a simulated --force-new-cluster', () => {
  it('keeps the IDs, discards uncommitted entries, and makes the other members exit as removed', async () => {
    const cluster = await ModelCluster.started('forced');
    const forced = cluster.leader();
    const others = cluster.followers();
    const { clusterId, memberId } = forced.disk!;
    await cluster.call(forced.admin.put('committed', '1'));
    for (const { node } of others) cluster.network.cut(forced.node, node);
    expect(await cluster.kindOf(forced.admin.put('uncommitted', '1'))).toBe('deadline');
    forced.kill();
    cluster.network.healAll();
    forced.start({ forceNewCluster: true });
    await cluster.wait(5_000);
    expect(await cluster.call(forced.admin.status())).toMatchObject({ clusterId, memberId });
    expect(await cluster.call(forced.admin.memberList({ linearizable: true }))).toHaveLength(1);
    expect([...forced.disk!.applied.store.keys()]).toEqual(['committed']);
    for (const { lastExit } of others) expect(lastExit?.lastWords).toContain('permanently removed');
  });
});

describe('a simulated repair', () => {
  it.each(['3.4.23', '3.5.16', '3.5.30'])('replaces a wiped member with a learner on %s', async (version) => {
    const cluster = await ModelCluster.started(`repair ${version}`, version);
    await cluster.wait(6_000);
    const wiped = cluster.followers()[0]!;
    const through = cluster.leader();
    const old = (await cluster.call(wiped.admin.status())).memberId;
    await cluster.call(through.admin.put('a', 'kept'));
    wiped.wipe();
    await cluster.wait(300);
    await cluster.call(through.admin.memberRemove(old));
    expect(await cluster.kindOf(through.admin.memberRemove(old))).toBe('notFound');
    const id = await cluster.add(through, wiped, 'learner');
    expect(await cluster.kindOf(through.admin.memberPromote(id))).toBe('notReady');
    wiped.start();
    await cluster.untilReady();
    expect(await cluster.call(wiped.admin.status())).toMatchObject({ memberId: id, isLearner: true });
    expect(await cluster.kindOf(wiped.admin.linearizableRead())).toBe('learner');
    const other = cluster.followers().find((member) => member !== wiped)!;
    await cluster.wait(300);
    expect(await cluster.kindOf(other.admin.memberPromote(id))).toBe('ok');
    expect(await cluster.call(wiped.admin.get('a'))).toEqual({ kind: 'found', value: 'kept' });
    const list = await cluster.call(wiped.admin.memberList({ linearizable: true }));
    expect(list.map(({ role, started }) => `${role} ${started}`)).toEqual(Array(3).fill('voter true'));
    expect(cluster.starts.at(-1)).toMatchObject({ emptyDisk: true, everStarted: false, behind: false });
    expect(cluster.lost).toEqual([]);
  });

  it('replaces a wiped member with a voter on 3.3, which has no learners', async () => {
    const cluster = await ModelCluster.started('3.3', '3.3.25');
    await cluster.wait(6_000);
    const wiped = cluster.followers()[0]!;
    const through = cluster.leader();
    const old = (await cluster.call(wiped.admin.status())).memberId;
    wiped.wipe();
    await cluster.wait(300);
    await cluster.call(through.admin.memberRemove(old));
    expect(await cluster.kindOf(through.admin.memberAdd(['https://x:1'], 'learner'))).toBe('other');
    await cluster.add(through, wiped, 'voter');
    wiped.start();
    await cluster.untilReady();
    await cluster.call(wiped.admin.put('a', 'b'));
  });

  it('cannot add a learner on 3.5.16 until both dead members are removed, but can on 3.5.30', async () => {
    for (const [version, expected] of [
      ['3.5.16', 'unhealthyCluster'],
      ['3.5.30', 'ok'],
    ] as const) {
      const cluster = await ModelCluster.started(`two dead ${version}`, version, 5);
      await cluster.wait(6_000);
      const [one, two] = cluster.followers() as [ModelMember, ModelMember];
      const through = cluster.leader();
      const ids = [];
      for (const member of [one, two]) ids.push((await cluster.call(member.admin.status())).memberId);
      one.wipe();
      two.wipe();
      await cluster.wait(500);
      await cluster.call(through.admin.memberRemove(ids[0]!));
      await cluster.wait(6_000);
      expect(await cluster.kindOf(through.admin.memberAdd(['https://x:1'], 'learner')), version).toBe(
        expected,
      );
      if (version === '3.5.30') continue;
      await cluster.call(through.admin.memberRemove(ids[1]!));
      expect(await cluster.kindOf(through.admin.memberAdd(['https://x:1'], 'learner')), version).toBe('ok');
    }
  });

  it('cannot add or remove a member within five seconds of startup', async () => {
    const cluster = await ModelCluster.started('early');
    expect(await cluster.kindOf(cluster.leader().admin.memberAdd(['https://x:1'], 'learner'))).toBe(
      'unhealthyCluster',
    );
    const { memberId } = await cluster.call(cluster.followers()[0]!.admin.status());
    expect(await cluster.kindOf(cluster.leader().admin.memberRemove(memberId))).toBe('unhealthyCluster');
    await cluster.wait(6_000);
    expect(await cluster.kindOf(cluster.leader().admin.memberAdd(['https://x:1'], 'learner'))).toBe('ok');
    expect(await cluster.kindOf(cluster.leader().admin.memberRemove(memberId))).toBe('ok');
  });

  it('makes the removed member exit with "permanently removed", also after a restart', async () => {
    const cluster = await ModelCluster.started('removed');
    await cluster.wait(6_000);
    const [gone] = cluster.followers() as [ModelMember];
    const id = (await cluster.call(gone.admin.status())).memberId;
    await cluster.call(cluster.leader().admin.memberRemove(id));
    for (let rounds = 0; rounds < 2; rounds++) {
      await cluster.wait(2_000);
      if (rounds === 0) expect(gone.lastExit).toMatchObject({ cause: { kind: 'exited', code: 0 } });
      // After a restart, it may also exit with a startup failure.
      expect(gone.lastExit!.lastWords).toMatch(/the member has been permanently removed/);
      gone.start();
    }
  });

  it('lets a wiped member start under its removed ID if the peer it queries has not learned of the removal', async () => {
    const cluster = await ModelCluster.started('stale', '3.5.30', 3);
    await cluster.wait(6_000);
    // n0 is queried first and does not learn of the removal.
    const [stale, target, through] = cluster.members as [ModelMember, ModelMember, ModelMember];
    const leader = (await cluster.call(through.admin.status())).memberId;
    if (cluster.leader() !== through) await cluster.call(cluster.leader().admin.moveLeader(leader));
    const id = (await cluster.call(target.admin.status())).memberId;
    cluster.network.partition([stale.node], [through.node]);
    await cluster.call(through.admin.memberRemove(id));
    target.wipe();
    target.start();
    await cluster.wait(1_000);
    expect(cluster.starts.at(-1)).toMatchObject({ memberId: id, emptyDisk: true, everStarted: true });
  });
});

describe('etcd failure modes in the model', () => {
  it('a wiped member restarted under its old ID panics unless the leader has changed, and leaves a WAL behind', async () => {
    const cluster = await ModelCluster.started('panic');
    const [wiped] = cluster.followers() as [ModelMember];
    await cluster.call(cluster.leader().admin.put('a', 'b'));
    await cluster.wait(500);
    wiped.wipe();
    wiped.start();
    await cluster.wait(3_000);
    expect(wiped.lastExit).toMatchObject({ cause: { kind: 'exited', code: 2 } });
    expect(wiped.lastExit!.lastWords).toMatch(/tocommit\(\d+\) is out of range \[lastIndex\(0\)\]/);
    expect(wiped.disk).toBeDefined();
    // After a leader change, it joins without any error.
    await cluster.call(
      cluster
        .leader()
        .admin.moveLeader((await cluster.call(cluster.followers()[0]!.admin.status())).memberId),
    );
    wiped.start();
    await cluster.untilReady();
    expect(wiped.process!.running).toBe(true);
  });

  it('a wiped member restarted under its old ID loses an acknowledged write', async () => {
    expect(await lostWrites('wipe', (member) => member.wipe())).toBeGreaterThan(0);
  });

  it('a rolled-back disk loses acknowledged writes', async () => {
    expect(
      await lostWrites('roll back', (member, disk) => {
        member.kill();
        Object.assign(member.disk!, cloneDisk(disk));
      }),
    ).toBeGreaterThan(0);
  });

  it('a write counts as lost if a rolled-back member replaces it in the same term', async () => {
    const cluster = await ModelCluster.started('same term', '3.5.30');
    const [reverted, lagging] = cluster.followers() as [ModelMember, ModelMember];
    const other = cluster.leader();
    const before = cloneDisk(reverted.disk!);
    lagging.kill();
    await cluster.call(other.admin.moveLeader(before.memberId));
    await cluster.call(reverted.admin.put('a', 'acknowledged'));
    const { term } = reverted.disk!.hardState;
    other.kill();
    reverted.kill();
    Object.assign(reverted.disk!, before);
    reverted.start();
    lagging.start();
    await cluster.untilReady([reverted, lagging]);
    expect(reverted.disk!.hardState.term).toBe(term);
    expect(cluster.lost).toMatchObject([{ term, command: { kind: 'put', value: 'acknowledged' } }]);
  });

  it('a member that is only killed and restarted loses no write', async () => {
    expect(await lostWrites('kill', (member) => member.kill())).toBe(0);
  });

  /**
   * Counts the runs that lose a write that was acknowledged while one member was down, after `hurt` is applied to
   * another.
   */
  async function lostWrites(
    seed: string,
    applyFault: (member: ModelMember, before: ReturnType<typeof cloneDisk>) => void,
  ) {
    let lost = 0;
    for (let round = 0; round < 10; round++) {
      const cluster = await ModelCluster.started(`${seed} ${round}`);
      const [faulted, unreachable] = cluster.followers() as [ModelMember, ModelMember];
      const leader = cluster.leader();
      const before = cloneDisk(faulted.disk!);
      unreachable.kill();
      await cluster.wait(200);
      await cluster.call(leader.admin.put('a', 'acknowledged'));
      applyFault(faulted, before);
      leader.kill();
      await cluster.wait(100);
      unreachable.start();
      faulted.start();
      await cluster.wait(10_000);
      const found = await cluster.call(faulted.admin.get('a').catch(() => ({ kind: 'unanswered' as const })));
      if (found.kind === 'absent') {
        lost += 1;
        leader.start();
        await cluster.wait(5_000);
        expect(leader.lastExit?.lastWords ?? '').toMatch(/^$|conflict with committed|tocommit/);
      }
    }
    return lost;
  }

  it('a process whose files are deleted keeps serving, and its data is gone once it exits', async () => {
    const cluster = await ModelCluster.started('open files');
    const [victim] = cluster.followers() as [ModelMember];
    cluster.model.setDisk(victim.node, undefined);
    expect(victim.process!.hasWal()).toBe(false);
    expect(await cluster.kindOf(victim.admin.put('a', 'b'))).toBe('ok');
    victim.kill();
    expect(victim.disk).toBeUndefined();
  });

  it.each([
    ['walChecksum', 'walCrc'],
    ['snapshot', 'snap'],
    ['backend', 'bolt'],
    ['freePages', 'bolt'],
  ] as const)(
    'a disk with %s damage fails at startup, and the exit is classified as %s',
    async (damage, code) => {
      const cluster = await ModelCluster.started('damage');
      const [victim] = cluster.followers() as [ModelMember];
      victim.kill();
      victim.disk!.damage = diskCorruptions[damage];
      victim.start();
      await cluster.wait(1_000);
      expect(codeOf(victim)).toBe(code);
    },
  );

  it('join failures, a stop and a removal each produce an exit that the agent classifies', async () => {
    const cluster = await ModelCluster.started('words', '3.5.30');
    await cluster.wait(6_000);
    const [one, two] = cluster.followers() as [ModelMember, ModelMember];
    const id = (await cluster.call(one.admin.status())).memberId;
    one.wipe();
    one.start();
    await cluster.wait(3_000);
    expect(codeOf(one)).toBe('tocommit');
    cluster.model.setDisk(one.node, undefined);
    one.start({ initialClusterState: 'new' });
    await cluster.wait(1_000);
    expect(codeOf(one)).toBe('alreadyBootstrapped');
    await cluster.call(cluster.leader().admin.memberRemove(id));
    one.start({ initialClusterState: 'existing' });
    await cluster.wait(1_000);
    expect(codeOf(one)).toBe('joinMismatch');
    cluster.network.disconnect(one.node);
    one.start();
    await cluster.wait(1_000);
    expect(codeOf(one)).toBe('peersUnreachable');
    void two.process!.stop();
    await cluster.wait(1_000);
    expect(codeOf(two)).toBe('stopped');
    two.start();
    await cluster.untilReady([two]);
    const other = (await cluster.call(two.admin.status())).memberId;
    const last = cluster.members.find((member) => member !== one && member !== two)!;
    await cluster.wait(6_000);
    await cluster.call(last.admin.memberRemove(other));
    await cluster.wait(3_000);
    expect(codeOf(two)).toBe('removed');
  });

  /** Classifies the exit with the production code. */
  function codeOf({ lastExit }: ModelMember): string {
    const run = classifyExits(lastExit?.lastWords ?? '').runs.at(-1);
    return run?.kind === 'known' ? run.code : `${run?.kind}: ${run?.text}`;
  }
});
