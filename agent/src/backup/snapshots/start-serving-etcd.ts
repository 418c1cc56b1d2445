/** Starts a temporary etcd and waits until it serves requests. */

import { connectEtcd, type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import { observeUntil } from '@etcd-agent/platform';
import { Fault, formatDuration } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import {
  startTemporaryEtcd,
  type TemporaryCredentials,
  type TemporaryEtcd,
  type TemporaryEtcdOptions,
} from './temporary-etcd.js';

const pollMs = 50;
/** Maximum number of start attempts. Retries are needed because another program can take a port before etcd binds it. */
const startsMax = 3;

/**
 * Starts a temporary etcd and waits for it to serve reads. If etcd fails to become ready, this function kills it and
 * throws a Fault, whose kind is `refused` only if etcd rejected the data.
 */
export async function startServingEtcd(
  host: Pick<AgentHost, 'clock'>,
  options: TemporaryEtcdOptions,
  credentials: TemporaryCredentials,
): Promise<TemporaryEtcd> {
  for (let starts = 1; ; starts += 1) {
    const etcd = await startTemporaryEtcd(options);
    let end: string | undefined;
    try {
      end = await etcd.whileProgressing(waitUntilServing(host, etcd, credentials));
    } catch (error) {
      await etcd.kill();
      throw error;
    }
    if (end === undefined) return etcd;
    await etcd.kill();
    if (starts < startsMax && /address already in use/.test(end)) continue;
    if (!etcd.hasRejectedData()) throw new Fault('failed', `the temporary etcd did not start: ${end}`);
    throw new Fault('refused', `${options.etcd} failed to start with this data: ${end}`);
  }
}

/**
 * Waits for etcd to serve a read. Returns undefined on success, or an error message if etcd exits or the wait times
 * out.
 */
async function waitUntilServing(
  { clock }: Pick<AgentHost, 'clock'>,
  etcd: TemporaryEtcd,
  credentials: TemporaryCredentials,
): Promise<string | undefined> {
  const admin = await connectEtcd({ endpoint: etcd.endpoint, ...credentials, deadlineMs: 1_000 });
  try {
    const { serves, end } = await observeUntil(
      async () => ({ end: etcd.exitReason(), serves: await servesReads(admin) }),
      (etcdNow) => etcdNow.serves || etcdNow.end !== undefined,
      { clock, everyMs: pollMs, untilMs: clock.monotonicMs() + etcd.stepMsMax },
    );
    return serves ? undefined : (end ?? `no response within ${formatDuration(etcd.stepMsMax)}`);
  } finally {
    admin.close();
  }
}

function servesReads(admin: EtcdAdmin): Promise<boolean> {
  return admin.linearizableRead().then(
    () => true,
    (error: unknown) => {
      if (error instanceof EtcdError) return false;
      throw error;
    },
  );
}
