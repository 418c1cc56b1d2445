/** Checks a member that the agent has just started for the first time. */

import { connectMemberClient, EtcdError } from '@etcd-agent/etcd';
import { observeUntil, openGrpcClient, redactForSharing } from '@etcd-agent/platform';
import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import { clientCredentials } from '../certificates/client-certificate.js';
import { BusyEtcdDetector } from '../heal/observe/local/busy-etcd-detector.js';
import type { AgentHost } from '../host/agent-host.js';
import { localEndpoint } from '../member/local-endpoint.js';

/** How long the member may go without progress before it serves requests. */
const serveMsMax = 120_000;
const serviceCheckMs = 500;

/** Throws a Fault if etcd exits, or does not serve a linearizable read in time. */
export async function waitUntilServing(host: AgentHost, spec: MemberSpec): Promise<void> {
  const { clock, services } = host;
  const credentials = (await clientCredentials(host))!;
  let checkedMs = clock.monotonicMs();
  let untilMs = checkedMs + serveMsMax;
  const work = new BusyEtcdDetector(host);
  const attempt = async (): Promise<string | undefined> => {
    if (clock.monotonicMs() - checkedMs > serviceCheckMs) {
      checkedMs = clock.monotonicMs();
      const state = await services.observe();
      const { kind } = state;
      if ('pid' in state && (await work.isProgressing(state.pid, spec.etcd.dataDir, serviceCheckMs)))
        untilMs = checkedMs + serveMsMax;
      if (['failed', 'restarting', 'conditionFailed', 'inactive'].includes(kind)) {
        const last = redactForSharing(await services.logTail(2_000).catch(() => ''))
          .trim()
          .split('\n')
          .at(-1);
        throw new Fault(
          'failed',
          `etcd did not start with the new configuration (${kind}): ${last?.slice(-400)}`,
        );
      }
    }
    const endpoint = await localEndpoint(host, spec);
    const reader = connectMemberClient({ endpoint, ...credentials, deadlineMs: 3_000 }, openGrpcClient);
    try {
      await reader.linearizableRead();
      return undefined;
    } catch (error) {
      if (error instanceof EtcdError) return error.message;
      throw error;
    } finally {
      reader.close();
    }
  };
  const limits = { clock, everyMs: 25, untilMs: Number.POSITIVE_INFINITY };
  const why = await observeUntil(
    attempt,
    (found) => found === undefined || clock.monotonicMs() >= untilMs,
    limits,
  );
  if (why !== undefined)
    throw new Fault('failed', `etcd did not serve requests with the new configuration: ${why}`);
}
