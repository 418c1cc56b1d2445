/** Reads the recent TLS rejections and failed logins from etcd's log. The limits keep a flood of them from delaying the agent. */
import { setTimeout } from 'node:timers/promises';
import { failedLogins, rejectedConnections } from '@etcd-agent/etcd';
import { recentUnitLines } from '@etcd-agent/platform';
import { type RejectedClient, rejectedClientsMax, rejectionsPeriodMs } from '@etcd-agent/protocol';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';

/** About 2,000 lines. */
const logBytesMax = 512 * 1024;
const timeoutMs = 1_000;

export async function readRejectedClients(
  { services, files, clock }: Pick<AgentHost, 'services' | 'files' | 'clock'>,
  healer: Pick<Healer, 'lastAssessment'>,
): Promise<RejectedClient[]> {
  const assessment = healer.lastAssessment();
  if (assessment === undefined) return [];
  // An earlier process may have had other certificates, and an adoption probes it without one.
  const { wallMs, service } = assessment.observed;
  const nowMs = clock.now().getTime();
  const sinceMs = Math.max(nowMs - rejectionsPeriodMs, wallMs - service.upMs);
  const { name, logFile } = services.describe();
  const read =
    logFile === undefined
      ? recentUnitLines(name, sinceMs, { bytesMax: logBytesMax, timeoutMs: timeoutMs - 200 }).then(
          ({ lines }) => lines,
        )
      : files.readTail(logFile, logBytesMax).then((text) => text.split('\n'));
  // Not even SIGKILL ends a read from a stalled disk.
  const lines = await Promise.race([read.catch(() => []), setTimeout(timeoutMs, [], { ref: false })]);
  const logins = failedLogins(lines, sinceMs).map(({ user, ...failures }) => ({
    address: '',
    reason: 'login',
    ...(user !== undefined && { user }),
    ...failures,
  }));
  return [...rejectedConnections(lines, sinceMs), ...logins]
    .sort((a, b) => b.count - a.count)
    .slice(0, rejectedClientsMax)
    .map(({ lastMs, ...client }) => ({
      ...client,
      ...(lastMs !== undefined && { ageMs: Math.max(0, nowMs - lastMs) }),
    }));
}
