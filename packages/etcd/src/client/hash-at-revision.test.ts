import { describe, expect, it } from 'vitest';
import type { KeyHash } from './admin.js';
import { EtcdError } from './admin.js';
import { hashAtRevision } from './hash-at-revision.js';

const live: KeyHash = { hash: 7, revision: '90', compactRevision: '90' };

/** An idle member compacted at its latest revision, 90. `atCompacted` handles explicit requests for that revision. */
function idleMember(atCompacted: () => KeyHash) {
  return {
    status: async () => ({ revision: '90' }) as never,
    preload: async () => {},
    hashKV: async (revision: string) => (revision === '0' ? live : atCompacted()),
  };
}

describe('the KV hash at the latest revision, if that revision was compacted', () => {
  it('is returned even if etcd rejects an explicit request for that revision', async () => {
    const admin = idleMember(() => {
      throw new EtcdError('compacted', 'https://a:2379', 'mvcc: required revision has been compacted');
    });
    expect(await hashAtRevision(admin, '90')).toEqual(live);
  });

  it('is the current hash, not the one that the member cached during compaction', async () => {
    expect(
      await hashAtRevision(
        idleMember(() => ({ ...live, hash: 8, compactRevision: '40' })),
        '90',
      ),
    ).toEqual(live);
  });
});

it('the hash is for the requested revision despite a concurrent write', async () => {
  const admin = {
    status: async () => ({ revision: '90' }) as never,
    preload: async () => {},
    hashKV: async (revision: string) => ({ ...live, revision: revision === '0' ? '91' : revision }),
  };
  expect((await hashAtRevision(admin, '90')).revision).toBe('90');
});

describe('hashing a large database', () => {
  function member(preload: () => Promise<void>) {
    const calls: string[] = [];
    const admin = {
      // A client writes during the preload.
      status: async () => ({ revision: calls.length === 0 ? '90' : '95', dbSizeBytes: 1e9 }) as never,
      preload: () => preload().then(() => void calls.push('preload')),
      hashKV: async (revision: string) => {
        calls.push(`hashKV ${revision}`);
        return { ...live, revision: revision === '0' ? '95' : revision };
      },
    };
    return { admin, calls };
  }

  it('preloads the file into the page cache and then makes a single HashKV call', async () => {
    const { admin, calls } = member(async () => {});
    await hashAtRevision(admin, '90');
    expect(calls).toEqual(['preload', 'hashKV 90']);
  });

  it('fails without calling HashKV if preloading the file times out', async () => {
    const { admin, calls } = member(() => Promise.reject(new EtcdError('deadline', '', 'timed out')));
    await expect(hashAtRevision(admin, '90')).rejects.toMatchObject({ kind: 'deadline' });
    expect(calls).toEqual([]);
  });
});
