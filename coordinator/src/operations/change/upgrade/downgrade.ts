/**
 * Controls downgrade mode, which is available in etcd 3.6 and later. In this mode, members store their data in a format
 * that the previous minor version can read.
 */
import {
  cancelDowngrade,
  type DowngradeClient,
  EtcdError,
  isAtLeast,
  minorOf,
  parseEtcdVersion,
} from '@etcd-agent/etcd';
import { observeUntil, openGrpcClient } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import { system } from '../../../base/system.js';
import { runningVersions } from '../../../cluster/agents/plan/versions.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import type { ClusterState } from '../../../cluster/members/plan/member-states.js';
import type { AdminCredentials } from '../../../cluster/members/probe-members.js';
import type { MaintenanceContext } from '../../../cluster/record/open-maintenance.js';

const deadlineMs = 10_000;
/**
 * How long to wait for the members to convert their data. The leader checks member versions every 4 seconds, and the
 * conversion then takes up to 3 seconds.
 */
const convertedMsMax = 60_000;
const pollMs = 500;

/** Returns the target minor version if downgrade mode is enabled. */
export async function downgradeTarget(
  state: ClusterState,
  credentials: AdminCredentials,
): Promise<string | undefined> {
  const [endpoint] = capableEndpoints(state);
  return endpoint && (await withClient(endpoint, credentials, (member) => member.state())).target;
}

/** Disables etcd's downgrade mode if it is enabled. */
export async function disableDowngrade({ observe, credentials }: MaintenanceContext): Promise<void> {
  const [endpoint] = capableEndpoints(await observe());
  if (endpoint !== undefined) await cancelDowngrade({ endpoint, ...credentials, deadlineMs }, openGrpcClient);
}

/**
 * Enables downgrade mode and waits until every member has converted its data to the format used by the given minor
 * version.
 */
export async function enableDowngrade(
  maintenance: MaintenanceContext,
  minor: string,
  resume: string,
): Promise<void> {
  const where = await observeUntil(
    () =>
      convert(maintenance, minor).catch((error: unknown) => {
        if (error instanceof EtcdError && error.kind === 'notReady') return [error.message];
        throw error;
      }),
    (waiting) => waiting.length === 0,
    { clock: system.clock, everyMs: pollMs, untilMs: system.clock.monotonicMs() + convertedMsMax },
  );
  if (where.length > 0)
    throw new Failure({
      exit: 'failed',
      what: `the members did not convert their data to the etcd ${minor} format`,
      where,
      ...refusalAdvice.onlyWhenHealthy({ command: resume }),
    });
}

/**
 * Enables downgrade mode if necessary. Returns a message for each member that has not yet converted its data to the
 * older format.
 */
async function convert({ observe, credentials }: MaintenanceContext, minor: string): Promise<string[]> {
  const state = await observe();
  const [endpoint] = capableEndpoints(state);
  // If a member already runs the older version, the cluster version has been lowered and there is no need to enable
  // downgrade mode.
  if (endpoint !== undefined && !runningVersions(state.members).map(minorOf).includes(minor))
    await withClient(endpoint, credentials, async (member) => {
      const { target } = await member.state();
      if (target === minor) return;
      // etcd stays in downgrade mode for a few seconds after a downgrade completes, so an earlier downgrade may still
      // be active. Cancel it first.
      if (target !== undefined) await member.cancel();
      await member.enable(minor);
    });
  const waiting = await Promise.all(
    state.members.map(async ({ node, endpoint }) => {
      const { writtenAs } = await withClient(endpoint, credentials, (member) => member.state());
      return writtenAs === '' || writtenAs === minor ? [] : [`${node} has storage version ${writtenAs}`];
    }),
  );
  return waiting.flat();
}

function capableEndpoints({ members }: ClusterState): string[] {
  return members
    .filter(({ healthy, version = '0.0.0' }) => healthy && isAtLeast(parseEtcdVersion(version)!, '3.6.0'))
    .map(({ endpoint }) => endpoint);
}

async function withClient<T>(
  endpoint: string,
  credentials: AdminCredentials,
  act: (member: DowngradeClient) => Promise<T>,
): Promise<T> {
  const member = etcdNetwork.connectDowngrade({ endpoint, ...credentials, deadlineMs }, openGrpcClient);
  try {
    return await act(member);
  } finally {
    member.close();
  }
}
