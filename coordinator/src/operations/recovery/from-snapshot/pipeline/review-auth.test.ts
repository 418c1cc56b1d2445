import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type AuthTables,
  authSettingsOf,
  editSnapshot,
  parseEtcdVersion,
  withOverlay,
} from '@etcd-agent/etcd';
import { beforeEach, expect, it } from 'vitest';
import { etcdNetwork } from '../../../../cluster/members/etcd-network.js';
import { FakeCluster } from '../../testing/fake-cluster.js';
import { snapshotBytes } from '../../testing/snapshot-bytes.js';
import { replaceDuringTest, temporaryDirectory } from '../../testing/test-state.js';
import { type AuthFacts, authRecordAfter, authRisks } from '../plan/authentication.js';
import { openSnapshotFile } from './open-snapshot.js';
import { reviewAuth } from './review-auth.js';

let fake: FakeCluster;
let downloads: number;
beforeEach(async () => {
  fake = await FakeCluster.create();
  downloads = 0;
});

/** Each user is `NAME:PASSWORD`, and has a role of its name. */
function tablesOf(enabled: boolean, ...users: string[]): AuthTables {
  const message = (...fields: string[]) =>
    Buffer.concat(
      fields.flatMap((text, at) => [Buffer.of((at + 1) * 8 + 2, text.length), Buffer.from(text)]),
    );
  const pairs = users.toSorted().map((user) => user.split(':') as [string, string]);
  return {
    enabled,
    revision: 5n,
    users: new Map(pairs.map(([name, password]) => [name, message(name, password, name)])),
    roles: new Map(pairs.map(([name]) => [name, message(name)])),
  };
}

async function bytesOf(tables: AuthTables): Promise<Buffer> {
  const readAt = async (offset: number, length: number) => snapshotBytes.subarray(offset, offset + length);
  const edited = await editSnapshot(readAt, [], tables);
  return withOverlay(readAt, edited)(0, edited.bytes);
}

interface Situation {
  readonly current?: AuthTables;
  readonly restored: AuthTables;
  readonly isForeign?: boolean;
  readonly restoreUsers?: boolean;
  readonly isTruncated?: boolean;
  readonly force?: boolean;
  readonly facts?: Partial<AuthFacts>;
}

async function review({
  current,
  restored,
  isForeign,
  restoreUsers = false,
  isTruncated,
  ...more
}: Situation) {
  const client = {
    async *snapshot() {
      downloads += 1;
      yield { pieces: [(await bytesOf(current!)).subarray(isTruncated ? 1 : 0)], remainingBytes: 0 };
    },
    close() {},
  };
  replaceDuringTest(etcdNetwork, { connectSnapshots: async () => client as never });
  const path = join(temporaryDirectory(), 'snapshot.db');
  writeFileSync(path, await bytesOf(restored));
  const record = await fake.record();
  const opened = await openSnapshotFile(path);
  const lineage = { memberIds: isForeign ? [] : [record.members[0]!.memberId], authRevision: '5' };
  const facts: AuthFacts = {
    live: current && { ...authSettingsOf(current), roles: [], needsPasswords: false, revision: '6' },
    stored: undefined,
    login: undefined,
    applications: [{ name: 'app', hasCN: false, program: undefined }],
    ...more.facts,
  };
  const snapshot = { ...opened, backend: { ...opened.backend, lineage } };
  const edit = await reviewAuth(fake.cluster, fake.context.progress, snapshot, {
    record,
    facts,
    restoreUsers,
    force: more.force ?? false,
  });
  const { enabled, users } = edit.tables ?? restored;
  return {
    enabled,
    users: [...users]
      .map(([name, user]) => `${name}:${/old|new/.exec(String(Buffer.from(user))) ?? ''}`)
      .sort(),
    risks: authRisks(facts, edit.review, parseEtcdVersion('3.7.5')!).map(({ what }) => what),
    record: authRecordAfter(facts, edit.review),
  };
}

const current = tablesOf(true, 'app:new', 'root:new');

it.each([
  ['predates auth enable', tablesOf(false)],
  ['has a replaced password', tablesOf(true, 'app:old', 'root:new')],
  ['has a deleted user', tablesOf(true, 'app:new', 'root:new', 'gone:old')],
])("the cluster's own snapshot gets the current users if it %s", async (_, restored) => {
  expect(await review({ current, restored })).toEqual({
    enabled: true,
    users: ['app:new', 'root:new'],
    risks: [],
    record: { enabled: true },
  });
});

it('a cluster without users downloads nothing', async () => {
  await review({ current: tablesOf(false), restored: tablesOf(false) });
  await review({ current: tablesOf(false), restored: current, isForeign: true });
  expect(downloads).toBe(0);
});

it('--restore-users returns the old users, but not disabled authentication', async () => {
  const restored = tablesOf(false, 'app:old');
  expect(await review({ current, restored, restoreUsers: true })).toMatchObject({
    enabled: true,
    users: ['app:old', 'root:'],
    risks: [],
  });
  const { risks } = await review({ current, restored: tablesOf(false), restoreUsers: true });
  expect(risks).toEqual(['an application would lose access: app: etcd has no user app']);
});

it("another cluster's snapshot keeps its users and gets ours, and a shared name is a risk", async () => {
  expect(await review({ current, restored: tablesOf(false, 'other:old'), isForeign: true })).toMatchObject({
    enabled: true,
    users: ['app:new', 'other:old', 'root:new'],
    risks: [],
  });
  const { risks } = await review({
    current,
    restored: tablesOf(true, 'app:old', 'root:old'),
    isForeign: true,
  });
  expect(risks).toEqual(['an application may lose access: app: the snapshot replaces its password']);
});

it.each([{ isForeign: true }, { restoreUsers: true }])(
  'with %j, the agents keep their login',
  async (options) => {
    const { users } = await review({
      ...options,
      current: tablesOf(true, 'agents:new', 'root:new'),
      restored: tablesOf(true, 'agents:old', 'root:old'),
      facts: { login: 'agents' },
    });
    expect(users).toEqual(['agents:new', 'root:old']);
  },
);

it('in an emergency, authentication stays enabled without a refusal, and the users stay unconfirmed', async () => {
  expect(await review({ restored: tablesOf(false), facts: { stored: { enabled: true } } })).toEqual({
    enabled: true,
    users: ['root:'],
    risks: [],
    record: { enabled: true, unconfirmed: true },
  });
});

it('in an emergency, authentication is not enabled on data that would lock the agents out', async () => {
  const facts = { stored: { enabled: true }, login: 'agents' };
  expect(await review({ restored: tablesOf(false), facts })).toMatchObject({ enabled: false, risks: [] });
});

it("in an emergency, --force disables authentication in data that lacks the agents' user, which status reports", async () => {
  const situation = { restored: current, facts: { login: 'agents' } };
  expect(await review(situation)).toMatchObject({ enabled: true });
  expect(await review({ ...situation, force: true })).toMatchObject({
    enabled: false,
    users: ['app:new', 'root:new'],
    record: { enabled: true, unconfirmed: true },
  });
});

it('unreadable current users are a risk, and accepting it keeps authentication enabled', async () => {
  expect(await review({ current, restored: tablesOf(false, 'app:old'), isTruncated: true })).toMatchObject({
    enabled: true,
    risks: [expect.stringContaining('passwords and permissions would return')],
    record: { unconfirmed: true },
  });
});
