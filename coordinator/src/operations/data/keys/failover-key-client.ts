/**
 * Sends key-value requests to one healthy member at a time, preferring a follower to keep load off the leader. Failed
 * requests are retried on another member until the retry timeout expires, so every request must be idempotent.
 */
import { connectKeyClient, EtcdError, type KeyClient } from '@etcd-agent/etcd';
import { type Clock, systemClock } from '@etcd-agent/platform';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import {
  readTimeoutFailureDetails,
  refuseApparentQuorumLoss,
} from '../../../cluster/members/plan/tls-failure.js';
import {
  type AdminCredentials,
  type ClusterView,
  memberConnectivity,
  probeCluster,
} from '../../../cluster/members/probe-members.js';
import { desiredNodes, requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { pickFollower } from './plan/pick-follower.js';

/** Timeout for a single request. It is generous because counting ten million keys takes several seconds. */
const callMsMax = 30_000;
/** How long to keep retrying a failed request. This allows time for a leader election or a member restart. */
const retryMsMax = 30_000;
const retryMs = 500;

export interface FailoverKeyClientOptions {
  readonly observe: () => Promise<ClusterView>;
  readonly credentials: AdminCredentials;
  readonly responseBytesMax: number;
  readonly clock: Clock;
  /** Receives a progress message before each retry. */
  readonly note?: (text: string) => void;
}

export class FailoverKeyClient {
  private current: { readonly node: string; readonly client: KeyClient } | undefined;
  private failedAt: string | undefined;

  constructor(private readonly options: FailoverKeyClientOptions) {}

  /** The name of the node that requests are currently sent to. */
  get through(): string | undefined {
    return this.current?.node;
  }

  /**
   * Runs a request, retrying on transient errors. If the retry timeout expires, throws the last error. Non-transient
   * errors are thrown immediately.
   */
  async call<T>(run: (client: KeyClient) => Promise<T>): Promise<T> {
    const { clock, note } = this.options;
    const until = clock.monotonicMs() + retryMsMax;
    for (;;) {
      try {
        return await run(await this.client());
      } catch (error) {
        const mayPass = (error instanceof EtcdError && error.retryable) || error instanceof NoHealthyMember;
        if (!mayPass || clock.monotonicMs() >= until) throw error;
        note?.(`${error.message}; retrying for up to ${retryMsMax / 1_000} s`);
        this.failedAt = this.current?.node ?? this.failedAt;
        this.close();
        await clock.sleep(retryMs);
      }
    }
  }

  close(): void {
    this.current?.client.close();
    this.current = undefined;
  }

  private async client(): Promise<KeyClient> {
    if (this.current === undefined) {
      const { observe, credentials, responseBytesMax } = this.options;
      const view = await observe();
      const found = pickFollower(view, this.failedAt);
      if (found === undefined) {
        const contacts = memberConnectivity(view.endpoints);
        if (contacts.some(({ commits }) => commits)) throw new NoHealthyMember(readTimeoutFailureDetails());
        refuseApparentQuorumLoss(contacts);
        throw new NoHealthyMember({
          exit: 'noQuorum',
          what: 'cannot access the keys: no member can serve a linearizable read',
          next: `${coordinator()} status`,
        });
      }
      const { name: node, endpoint } = found;
      const client = await connectKeyClient({
        endpoint,
        ...credentials,
        deadlineMs: callMsMax,
        responseBytesMax,
      });
      this.current = { node, client };
    }
    return this.current.client;
  }
}

/** A failure that may pass, so the request is retried. */
class NoHealthyMember extends Failure {}

/** Returns an etcd key-value client that connects on first use. Throws Failure if the cluster is not bootstrapped yet. */
export async function openKeyClient(
  { stateDir, terminal }: CommandContext,
  responseBytesMax: number,
): Promise<FailoverKeyClient> {
  const cluster = await openCluster(stateDir);
  const nodeAddresses = desiredNodes(cluster.nodeAddresses, await requireBootstrappedRecord(cluster));
  const credentials = await readAdminCredentials(cluster.state);
  return new FailoverKeyClient({
    observe: () => probeCluster(nodeAddresses, credentials),
    credentials,
    responseBytesMax,
    clock: systemClock,
    note: terminal.show,
  });
}
