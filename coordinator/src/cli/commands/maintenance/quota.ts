/** `coordinator quota` shows database usage per member. `quota set SIZE` changes the quota of a running cluster. */

import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import type { ClusterState } from '../../../cluster/members/plan/member-states.js';
import { memberSizes } from '../../../cluster/members/plan/member-states.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { quotaChange } from '../../../operations/change/apply/quota-change.js';
import { declinedFailure, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { databaseSizeNotes, memberSizeTable, optionalSizeText } from './database-view.js';

/** The largest recommended quota. etcd logs a warning at startup if the quota is higher. */
const advisedBytesMax = 8 * 1024 ** 3;

export async function quotaHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const { cluster, observe } = await openMaintenanceContext(stateDir);
  const observed = await observe();
  const configured = cluster.topology.etcd.quotaBackendBytes;
  const waits = configured === undefined ? [] : waitingFor(observed, configured);
  return {
    document: {
      kind: 'Quota',
      configuredBytes: configured ?? null,
      members: memberSizes(observed.members),
      alarms: observed.alarms,
    },
    table: memberSizeTable(observed.members),
    exit:
      observed.alarms.length > 0 || observed.members.some(({ responds }) => !responds) ? 'degraded' : 'ok',
    notes: [
      ...databaseSizeNotes(observed),
      ...(configured === undefined || waits.length === 0
        ? []
        : [
            `${waits.join(', ')} ${waits.length === 1 ? 'is' : 'are'} not using the configured quota of ${optionalSizeText(configured)}: ${refusalAdvice.otherQuotaRuns({ bytes: configured }).next}`,
          ]),
    ],
  };
}

export async function quotaSetHandler(
  context: CommandContext,
  { bytes, yes, disconnectClients }: CliOptions<'quota set'>,
): Promise<CommandView> {
  const { kind, plan } = await runChange(context, quotaChange(context, bytes, disconnectClients), {
    yes,
    disconnectClients,
  });
  if (kind === 'declined') throw declinedFailure();
  const after = await (await openMaintenanceContext(context.stateDir)).observe();
  const bypassed = plan.kind === 'live' ? (plan.bypassed ?? []) : [];
  const behind = after.members.filter(
    ({ node, quotaBytes }) => bypassed.includes(node) && quotaBytes !== bytes,
  );
  // A member that serves with the old quota would raise the alarm again.
  const serving = behind.find(({ healthy }) => healthy);
  const { next } =
    serving === undefined
      ? refusalAdvice.spaceFreed()
      : {
          next: `on ${serving.node}: systemctl restart etcd-agent; then ${coordinator()} quota set ${bytes}`,
        };
  return {
    document: {
      kind: 'QuotaSet',
      outcome: 'done',
      configuredBytes: bytes,
      restarted: plan.kind === 'live' ? plan.restarts : [],
      members: memberSizes(after.members),
    },
    table: memberSizeTable(after.members),
    exit: serving === undefined ? 'ok' : 'degraded',
    notes: [
      `also set this in your topology file: etcd: { quotaBackendBytes: ${bytes} }`,
      ...(bytes > advisedBytesMax
        ? [
            `the recommended maximum for etcd is ${optionalSizeText(advisedBytesMax)}; a larger database slows down snapshots and repairs`,
          ]
        : []),
      ...behind.map(({ node }) => `${node} was not restarted; when it is back, run this command again`),
      ...(after.alarms.some(({ type }) => type === 'NOSPACE') ? [nextStep(next)] : []),
    ],
  };
}

/** Returns the nodes that are not yet running with a quota of `bytes`. */
function waitingFor({ members }: ClusterState, bytes: number): string[] {
  return members.filter(({ quotaBytes }) => quotaBytes !== bytes).map(({ node }) => node);
}
