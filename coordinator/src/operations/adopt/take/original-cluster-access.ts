/**
 * Reaches the members the way applications do: at their original URLs, with the operator's original credentials. That
 * works for taken and untaken members alike.
 */

import {
  compareKeyspaces,
  EtcdError,
  type ForeignEtcdClient,
  hashAtRevision,
  type Member,
} from '@etcd-agent/etcd';
import { observeUntil, systemClock } from '@etcd-agent/platform';
import { hashCheckDbBytesMax } from '@etcd-agent/protocol';
import { unmanagedEtcdctlCommand } from '../../../base/advice/adoption/unmanaged-etcdctl.js';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { Failure } from '../../../base/failure.js';
import {
  hashDifferences,
  keyspaceDifferences,
  type MemberHash,
} from '../../../cluster/members/plan/hash-differences.js';
import type { ClusterState, MemberState } from '../../../cluster/members/plan/member-states.js';
import type { MemberConnector } from '../../rolling/transfer-leadership.js';
import { openForeignClient } from '../connect/client.js';
import type { ForeignConnection } from '../connect/connection.js';

const callMsMax = 5_000;
const hashMsMax = 60_000;
/** Hashes differ briefly after a compaction, until every member has applied it. */
const compareMsMax = 5_000;
const oneKey = { from: Uint8Array.of(0), end: Uint8Array.of(0, 0), countOnly: true } as const;

export class OriginalClusterAccess {
  constructor(
    readonly connection: ForeignConnection,
    private readonly members: readonly {
      readonly node: string;
      readonly url: string;
      readonly memberId?: string;
    }[],
  ) {}

  readonly observe = async (): Promise<ClusterState> => {
    const observations = await Promise.all(this.members.map(({ node }) => this.observeMember(node)));
    const listed = observations.find(({ member }) => member.healthy)?.listed ?? [];
    return { members: observations.map(({ member }) => member), listed, alarms: [] };
  };

  readonly connect: MemberConnector = async (endpoint) => openForeignClient(endpoint, this.connection);

  /** Returns the member's last observed state once it is healthy, or after `waitMs`. */
  async waitUntilHealthy(node: string, waitMs: number): Promise<MemberState> {
    const limits = { clock: systemClock, everyMs: 100, untilMs: systemClock.monotonicMs() + waitMs };
    return observeUntil(
      async () => (await this.observeMember(node)).member,
      ({ healthy }) => healthy,
      limits,
    );
  }

  /** Throws Failure unless all members have the same keys. */
  async requireEqualHashes(): Promise<void> {
    const limits = { clock: systemClock, everyMs: 500, untilMs: systemClock.monotonicMs() + compareMsMax };
    const where = await observeUntil(
      () =>
        this.differences().catch((error: unknown) => {
          if (error instanceof EtcdError) return [error.message];
          throw error;
        }),
      (reasons) => reasons.length === 0,
      limits,
    );
    if (where.length > 0)
      throw new Failure({
        exit: 'refused',
        what: 'cannot confirm that the members have the same data',
        where,
        next: `compare the members: ${unmanagedEtcdctlCommand(this.connection, 'endpoint hashkv --cluster')}\nreplace one that differs, then ${rerunAdvice}`,
      });
  }

  private async differences(): Promise<string[]> {
    const clients = this.members.map(({ url }) => openForeignClient(url, this.connection, hashMsMax));
    try {
      const { revision, dbSizeBytes } = await clients[0]!.status();
      if (clients.length < 2) return [];
      await Promise.all(clients.map((client) => client.range(oneKey)));
      if (dbSizeBytes > hashCheckDbBytesMax)
        return keyspaceDifferences(this.members, await compareKeyspaces(clients));
      const hashOf = async (client: ForeignEtcdClient, at: number): Promise<MemberHash> => {
        return { node: this.members[at]!.node, ...(await hashAtRevision(client, revision)) };
      };
      return hashDifferences(await Promise.all(clients.map(hashOf)));
    } finally {
      for (const client of clients) client.close();
    }
  }

  private async observeMember(node: string): Promise<{ member: MemberState; listed: readonly Member[] }> {
    const { url: endpoint, memberId } = this.members.find((each) => each.node === node)!;
    const client = openForeignClient(endpoint, this.connection, callMsMax);
    try {
      await client.range(oneKey);
      const [status, { members }] = await Promise.all([client.status(), client.memberList()]);
      const member = {
        ...{ node, endpoint, responds: true, healthy: true, why: '' },
        memberId: status.memberId,
        version: status.version,
        isLeader: status.leader === status.memberId,
        appliedIndex: status.raftAppliedIndex,
      };
      return { member, listed: members };
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return {
        member: { node, endpoint, responds: false, healthy: false, why: error.message, memberId },
        listed: [],
      };
    } finally {
      client.close();
    }
  }
}
