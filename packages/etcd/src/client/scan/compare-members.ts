/** Compares the data of a cluster's members, which may run different etcd versions. */
import type { MemberId } from '../../ids.js';
import { type EtcdAdmin, EtcdError, type MemberStatus } from '../admin.js';
import { hashAtRevision } from '../hash-at-revision.js';
import { compareKeyspaces, type KeyspaceComparisonOptions } from './compare-keyspaces.js';

interface ComparedMember {
  readonly admin: Pick<EtcdAdmin, 'status' | 'hashKV' | 'preload' | 'records'>;
  readonly status: Pick<MemberStatus, 'memberId' | 'version' | 'revision'>;
}

interface Options extends Pick<KeyspaceComparisonOptions, 'onRead'> {
  /** `hashKV` falls back to `pages` if the members' versions could explain a difference. */
  readonly method: 'hashKV' | 'pages';
  /** If true, that fallback can prove only a difference, because pages do not cover superseded revisions. */
  readonly needsHistory: boolean;
}

export interface MemberHash {
  readonly id: MemberId;
  /** Comparable only with the other hashes of the same call. */
  readonly hash: string;
}

/** Returns a hash for each member, or an Error if the comparison is inconclusive. */
export async function compareMembers(
  members: readonly ComparedMember[],
  options: Options,
): Promise<readonly MemberHash[] | Error> {
  if (members.length === 0) return new Error('no voter is responding');
  try {
    return await (options.method === 'pages'
      ? comparePages(members, options)
      : compareHashes(members, options));
  } catch (error) {
    if (error instanceof EtcdError) return error;
    throw error;
  }
}

async function compareHashes(
  members: readonly ComparedMember[],
  options: Options,
): Promise<MemberHash[] | Error> {
  const [revision] = members.map(({ status }) => BigInt(status.revision)).sort((a, b) => Number(a - b));
  const hashes = await Promise.all(
    members.map(async ({ admin, status }) => ({
      id: status.memberId,
      version: status.version,
      ...(await hashAtRevision(admin, String(revision))),
    })),
  );
  if (new Set(hashes.map(({ compactRevision }) => compactRevision)).size > 1)
    return new Error('a compaction has not reached every voter yet, so their data cannot be compared');

  // Even patch releases may hash the same data differently. A hash that every version returns rules that out.
  const versions = [...new Set(hashes.map(({ version }) => version))];
  const areComparable = hashes.some(({ hash }) =>
    versions.every((version) => hashes.some((each) => each.version === version && each.hash === hash)),
  );
  if (areComparable) return hashes.map(({ id, hash }) => ({ id, hash: String(hash) }));

  const paged = await comparePages(members, options);
  if (options.needsHistory && new Set(paged.map(({ hash }) => hash)).size === 1)
    return new Error(
      `the current keys match, but etcd ${versions.join(' and ')} return different hashes for their history; bring all members to the same version`,
    );
  return paged;
}

async function comparePages(members: readonly ComparedMember[], options: Options): Promise<MemberHash[]> {
  const clients = members.map(({ admin }) => admin);
  const groups = await compareKeyspaces(clients, options);
  return members.map(({ status }, at) => ({ id: status.memberId, hash: String(groups[at]) }));
}
