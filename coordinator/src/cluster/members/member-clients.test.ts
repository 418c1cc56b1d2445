import { clusterId, EtcdError, memberId } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { MemberClients } from './member-clients.js';
import { hashDifferences } from './plan/hash-differences.js';

interface FakeMember {
  /** The hash that each attempt returns. The last one repeats. */
  readonly hashes: number[];
  readonly version?: string;
  readonly readError?: EtcdError['kind'];
}

/** Compares the members n0, n1 and so on, and returns the differences. */
async function compare(fakes: readonly FakeMember[], unavailable: 'ignore' | 'retry'): Promise<string[]> {
  let open = 0;
  const openReader = ({ endpoint }: { endpoint: string }) => {
    const { hashes, version = '3.5.30', readError } = fakes[Number(endpoint)]!;
    open += 1;
    return {
      async linearizableRead() {
        if (readError !== undefined) throw new EtcdError(readError, endpoint, readError);
        return { tookMs: 1, permitted: true };
      },
      status: async () => ({
        ...{ version, memberId: memberId('1'), clusterId: clusterId('1'), leader: memberId('1') },
        ...{ dbSizeBytes: 1, raftIndex: '9', raftTerm: '1', raftAppliedIndex: '9', revision: '7' },
        ...{ errors: [], isLearner: false },
      }),
      hashKV: async () => ({
        hash: hashes.length > 1 ? hashes.shift()! : hashes[0]!,
        revision: '7',
        compactRevision: '5',
      }),
      preload: async () => {},
      close: () => void open--,
    };
  };
  const members = new MemberClients(
    fakes.map((_, at) => ({ node: `n${at}`, endpoint: String(at) })),
    { ca: '', cert: '', key: '' },
    { openReader, clock: { ...systemClock, sleep: async () => {} } },
  );
  const mismatch = await members.findMismatch({ attemptsMax: 3, intervalMs: 1, unavailable });
  expect(open).toBe(0);
  return hashDifferences(mismatch ?? []);
}

const same: FakeMember = { hashes: [1] };

test.each(['ignore', 'retry'] as const)(
  'a member with different data is detected even if no other member runs its etcd version (%s)',
  async (unavailable) => {
    expect(await compare([same, same, { hashes: [1], version: '3.6.18' }], unavailable)).toEqual([]);
    expect(await compare([same, { hashes: [2], version: '3.6.18' }], unavailable)).toEqual([
      'the keyspace hashes differ: n0 1 (compacted at 5), n1 2 (compacted at 5)',
    ]);
  },
);

test('a mismatch is reported only if it lasts through the last attempt', async () => {
  expect(await compare([same, { hashes: [2, 2, 1] }], 'retry')).toEqual([]);
  expect(await compare([same, { hashes: [2, 2, 2, 1] }], 'retry')).toHaveLength(1);
});

test.each([0, 1])(
  'if member %i has no leader, the policy decides whether the comparison fails',
  async (at) => {
    const fakes = [same, same].map(
      (each, index): FakeMember => (index === at ? { ...each, readError: 'noLeader' } : each),
    );
    expect(await compare(fakes, 'ignore')).toEqual([]);
    expect(await compare(fakes, 'retry')).toContain(
      `cannot get the keyspace hash from n${at}: ${at}: noLeader`,
    );
  },
);

test('if the revision cannot be read because of a permanent error, the comparison throws that error', async () => {
  await expect(compare([{ ...same, readError: 'permissionDenied' }, same], 'ignore')).rejects.toMatchObject({
    kind: 'permissionDenied',
  });
});
