/** Defragments one member: offline through its agent if the pause would be noticeable, and otherwise online through etcd. */

import { defragMsMax, EtcdError } from '@etcd-agent/etcd';
import { observeUntil, systemClock } from '@etcd-agent/platform';
import { dbLoadMsPerByte, formatBytes } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { etcdFailure } from '../../../cluster/members/etcd-failure.js';
import { withMaintenanceClient } from '../../../cluster/members/observe-members.js';
import type { ClusterState, MemberState } from '../../../cluster/members/plan/member-states.js';
import type { AdminCredentials } from '../../../cluster/members/probe-members.js';
import { operatorName } from '../../../store/audit/operator.js';
import {
  type DefragConsent,
  type DefragMethod,
  freeSpaceBlocker,
  guardDefragMethod,
  requiredOnlineMethod,
} from './plan/defrag-rules.js';

/** How long to ask again while the agent's view of the cluster lags, or while a crashed agent's lock has not expired. */
const settleMsMax = 15_000;
const retryMs = 100;
/** Allows for the stop, the start and the agent's own wait for the member to catch up. */
const restartMsMax = 180_000;
/** The agent checks the database before it is rewritten, which takes up to 70 s. */
const checkMsMax = 90_000;

export interface DefragTarget {
  readonly member: MemberState;
  /** Includes the members that are down. */
  readonly state: ClusterState;
  readonly links: readonly NodeLink[];
}

export interface MemberDefragResult {
  readonly node: string;
  readonly beforeBytes: number;
  readonly afterBytes: number;
  readonly ms: number;
  readonly method: DefragMethod['kind'];
  readonly warnings: readonly string[];
}

export async function predictDefragMethod(target: DefragTarget): Promise<DefragMethod> {
  return (await tryOffline(target, true)).method;
}

export function defragMember(
  { progress, terminal }: CommandContext,
  credentials: AdminCredentials,
  target: DefragTarget,
  consent: DefragConsent,
): Promise<MemberDefragResult> {
  const { member } = target;
  const { node, fileBytes: beforeBytes = 0 } = member;
  return progress.phase(`Defragment ${node}`, async ({ note }) => {
    const startedMs = performance.now();
    const size = formatBytes(beforeBytes);
    note(linkOf(target) === undefined ? size : `checking and defragmenting ${size}`);
    const offline = await tryOffline(target, false);
    const warnings = guardDefragMethod(member, offline.method, consent);
    for (const warning of warnings) terminal.show(warning);
    const afterBytes =
      offline.afterBytes ??
      (await defragOnline(target, credentials, (forMs) =>
        note(`the member will be unresponsive for up to ${Math.ceil(forMs / 1_000)} s`),
      ));
    const ms = Math.round(performance.now() - startedMs);
    return {
      node,
      beforeBytes,
      afterBytes,
      ms,
      method: offline.method.kind,
      warnings: warnings.map(warningText),
    };
  });
}

async function tryOffline(
  target: DefragTarget,
  dryRun: boolean,
): Promise<{ readonly method: DefragMethod; readonly afterBytes?: number }> {
  const { member, state, links } = target;
  const agents = links.map(({ nodeAddress }) => nodeAddress.name);
  const required = requiredOnlineMethod(state, member, agents);
  if (required !== undefined) return { method: required };
  // A member without an agent requires the online method.
  const link = linkOf(target)!;
  const timeoutMs =
    checkMsMax + defragMsMax(member) + restartMsMax + (member.fileBytes ?? 0) * dbLoadMsPerByte;
  const response = await observeUntil(
    () => link.call('defrag.offline', { by: operatorName(), dryRun }, timeoutMs),
    (each) => each.kind !== 'declined' || !each.isTransient,
    { clock: systemClock, everyMs: retryMs, untilMs: systemClock.monotonicMs() + settleMsMax },
  ).catch((error: unknown) => {
    throw toNodeFailure(link.nodeAddress, error);
  });
  if (response.kind === 'declined') return { method: { kind: 'online', why: response.why, hasAgent: true } };
  return {
    method: { kind: 'offline' },
    ...(response.kind === 'done' && { afterBytes: response.afterBytes }),
  };
}

/**
 * etcd is unresponsive meanwhile, so the member's agent is first told not to restart it. The agent refuses if the
 * database is damaged. Returns the new file size.
 */
async function defragOnline(
  target: DefragTarget,
  credentials: AdminCredentials,
  onBegin: (forMs: number) => void,
): Promise<number> {
  const { member } = target;
  const { node } = member;
  const link = linkOf(target);
  const forMs = defragMsMax(member);
  const announce = async (ms: number) =>
    link
      ?.call('defrag.announce', { forMs: ms, by: operatorName() }, ms > 0 ? checkMsMax : undefined)
      .catch((error: unknown) => {
        throw toNodeFailure(link.nodeAddress, error);
      });
  const announced = await announce(forMs);
  const spaceBlocker = announced && freeSpaceBlocker(member, announced.freeBytes);
  let over = true;
  try {
    if (spaceBlocker !== undefined)
      throw new Failure({
        exit: 'refused',
        what: spaceBlocker,
        next: `free up disk space on ${node}, then ${coordinator()} defrag ${node}`,
      });
    onBegin(forMs);
    return await withMaintenanceClient(member.endpoint, credentials, async (maintenance) => {
      await maintenance.defragment(forMs);
      return (await maintenance.status()).dbSizeBytes;
    });
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    over = error.kind !== 'deadline';
    throw etcdFailure(
      error,
      `${node} did not confirm that defragmentation finished`,
      over
        ? refusalAdvice.memberUnhealthy({ node })
        : {
            next: `defragmentation may still be running: ${coordinator()} health; once all members are healthy: ${coordinator()} defrag ${node}`,
          },
    );
  } finally {
    // After a timeout, etcd may still be defragmenting, so the agent must continue to tolerate its silence.
    if (over) await announce(0).catch(() => {});
  }
}

function linkOf({ member, links }: DefragTarget): NodeLink | undefined {
  return links.find(({ nodeAddress }) => nodeAddress.name === member.node);
}
