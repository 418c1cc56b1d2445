/**
 * Runs the maintenance steps. They can take minutes, so they continue in the background: the healing loop keeps running,
 * the watchdog sees its heartbeat, and repairs can start. Each step records its own `done` or `failed` event.
 */

import {
  defragMsMax,
  type EtcdAdmin,
  type EtcdConnection,
  EtcdError,
  isDefragPauseNoticeable,
  type MemberId,
  onlineDefragRisks,
  timeoutMsForSize,
} from '@etcd-agent/etcd';
import { fallBackTo } from '@etcd-agent/platform';
import { type DecisionEvidence, formatBytes, formatDuration, formatStepMessage } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { OnlineDefragPermit } from '../../host/plan/data-use.js';
import { stopDeadlineMs } from '../../member/service/stop-deadlines.js';
import { observeTimeoutMs } from '../observe/cluster/etcd-clients.js';
import {
  type MaintenanceScope,
  maintenanceScope,
  unreachableAgentScopes,
} from '../plan/maintenance/maintenance-scope.js';
import { quorumBlocker } from '../plan/maintenance/offline-defrag.js';
import { dataBytes, type MemberDbSize } from '../plan/maintenance-facts.js';
import { prefixReport } from '../plan/prefix-report.js';
import type { HealStep } from '../plan/step.js';
import type { HealStepContext } from './step-context.js';

type BackgroundStep = 'compact' | 'defragment' | 'measurePrefixes';

export const backgroundSteps: ReadonlySet<HealStep['kind']> = new Set<BackgroundStep>([
  'compact',
  'defragment',
  'measurePrefixes',
]);

/** How long a step keeps the cluster lock. By then, the member is visibly blocked even if this agent dies. */
const foregroundMs = 1_000;
/** Other members may be defragmented between a member's check and its turn. */
const permitValidMs = 5 * 60_000;
/** The timeout for one request of the prefix scan. */
const scanMs = 10_000;

export async function compact(context: HealStepContext, revision: string): Promise<void> {
  const { host, maintenance } = context;
  const scope = scopeOf(context);
  const { own, isAlarmed } = scope;
  const connection = localConnection(context);
  context.stillFresh();
  await inBackground(context, 'compact', async () => {
    let failed = true;
    try {
      const text = await withClient(host, connection, (client) =>
        client.compact(revision, timeoutMsForSize(own.fileBytes ?? 0)),
      ).then(
        () => `discarded the history before revision ${revision}`,
        (error: unknown) => {
          if (!(error instanceof EtcdError) || error.kind !== 'compacted') throw error;
          return `the history before revision ${revision} was already discarded`;
        },
      );
      // No other agent waits for these members to free the pages.
      for (const { own: peer } of unreachableAgentScopes(scope))
        await withClient(host, connectionTo(context, peer.node), (client) =>
          client.compact(revision, defragMsMax(peer)),
        ).catch(fallBackTo(undefined, host.log, 'cannot compact a member', EtcdError));
      failed = false;
      return [text, { revision }];
    } finally {
      const atMs = host.clock.monotonicMs();
      maintenance.lastCompaction = {
        atMs,
        revision,
        failed,
        wasAlarmed: isAlarmed,
        lowestBytes: dataBytes(own),
      };
    }
  });
}

/**
 * etcd drops all writes while a leadership transfer is pending. A transfer that times out therefore counts as a failed
 * defragmentation, so that it is retried with the same backoff.
 */
export async function transferLeadershipForDefrag(
  context: HealStepContext,
  to: MemberId,
  peer?: string,
): Promise<void> {
  const { own, facts } = scopeOf(context, peer);
  context.stillFresh();
  try {
    await context.observation.endpoints.find(({ node }) => node === own.node)?.admin?.moveLeader(to);
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'deadline')
      context.maintenance.noteDefrag(peer, {
        atMs: context.host.clock.monotonicMs(),
        revision: own.revision,
        failed: true,
        afterBytes: own.fileBytes,
        setbacks: (facts.lastDefrag?.setbacks ?? 0) + 1,
      });
    throw error;
  }
}

/** @param peer the node whose member is defragmented, if it is not the local one */
export async function defragment(context: HealStepContext, peer?: string): Promise<void> {
  const { host, maintenance } = context;
  const { clock } = host;
  const { own, facts } = scopeOf(context, peer);
  const startedMs = clock.monotonicMs();
  const offline = peer === undefined ? await beginOffline(context, own) : undefined;
  await inBackground(context, 'defragment', async () => {
    let afterBytes: number | undefined;
    let isPostponed = false;
    try {
      afterBytes = await (offline?.done ?? checkAndDefragment(context, own));
      if (afterBytes === undefined) {
        isPostponed = true;
        return undefined;
      }
      const method = offline === undefined ? 'online' : 'offline';
      const tookMs = Math.round(clock.monotonicMs() - startedMs);
      return [
        `${peer === undefined ? '' : `${peer}: `}${formatBytes(own.fileBytes)} to ${formatBytes(afterBytes)} in ${formatDuration(tookMs)}, ${method}`,
        { beforeBytes: own.fileBytes, afterBytes, tookMs, method },
      ];
    } finally {
      const isSetback = afterBytes === undefined || afterBytes >= facts.nearBytes;
      if (!isPostponed)
        maintenance.noteDefrag(peer, {
          atMs: clock.monotonicMs(),
          revision: own.revision,
          failed: afterBytes === undefined,
          afterBytes: afterBytes ?? own.fileBytes,
          setbacks: isSetback ? (facts.lastDefrag?.setbacks ?? 0) + 1 : 0,
        });
      if (!isSetback) maintenance.prefixes = undefined;
    }
  });
}

/** Stops the member for an offline defragmentation. If that is unnecessary or impossible, returns undefined. */
async function beginOffline(context: HealStepContext, own: MemberDbSize) {
  if (!isDefragPauseNoticeable(own)) return undefined;
  const { spec, offline, stillFresh } = context;
  const blocker = quorumBlocker(context.observed);
  const readiness = blocker === undefined ? await offline.readiness(context) : { blocker };
  if ('tool' in readiness) {
    const { fileBytes } = own;
    return offline.begin({
      spec,
      tool: readiness.tool,
      fileBytes,
      connection: localConnection(context),
      stopDeadlineMs: stopDeadlineMs(context.observation.endpoints, spec.node),
      stillFresh,
    });
  }
  const pause = `clients of this member pause during its defragmentation, because it cannot be stopped: ${readiness.blocker}`;
  await context.events.record(
    'waiting',
    'defragment',
    [pause, ...onlineDefragRisks(own.version, true)].join('; '),
  );
  return undefined;
}

/**
 * Returns the new file size. If the check outlasts the cluster lock, this returns undefined, and the next step uses the
 * permit with a fresh observation.
 */
async function checkAndDefragment(
  context: HealStepContext,
  member: MemberDbSize,
): Promise<number | undefined> {
  const { host, maintenance, gate, spec } = context;
  const startedMs = host.clock.monotonicMs();
  const { checked } = maintenance;
  maintenance.checked = undefined;
  const isChecked = checked?.id === member.id && startedMs - checked.atMs < permitValidMs;
  const permit = isChecked ? checked.permit : await gate.permitOnlineDefrag(context, member.node);
  const atMs = host.clock.monotonicMs();
  if (atMs - startedMs < foregroundMs)
    return (permit.node === spec.node ? defragmentOnline : defragmentPeer)(context, member, permit);
  maintenance.checked = { id: member.id, permit, atMs };
  const text = `checked the database on ${member.node}; observing the cluster again before it is defragmented`;
  await context.events.record('waiting', 'defragment', formatStepMessage('defragment', text));
  return undefined;
}

/** Returns the new file size. */
async function defragmentOnline(
  context: HealStepContext,
  own: MemberDbSize,
  permit: OnlineDefragPermit,
): Promise<number> {
  const { files, paths, database } = context.host;
  const { dataDir } = context.spec.etcd;
  const forMs = defragMsMax(own);
  try {
    await files.writeAtomic(paths.defragmenting, `${forMs}\n`, { mode: 0o644 });
    await database.beforeOnline(dataDir, permit.data);
    return await withClient(context.host, localConnection(context), async (client) => {
      context.stillFresh();
      await client.defragment(forMs);
      await database.afterOnline(dataDir);
      return (await client.status()).dbSizeBytes;
    });
  } finally {
    await files.remove(paths.defragmenting).catch(() => {});
  }
}

/** Defragments another node's member through etcd's API, and returns the new file size. */
async function defragmentPeer(
  context: HealStepContext,
  member: MemberDbSize,
  permit: OnlineDefragPermit,
): Promise<number> {
  const pause = `clients of ${member.node} pause during its defragmentation, because its agent does not respond`;
  const warnings = [pause, ...onlineDefragRisks(member.version, false)];
  await context.events.record('waiting', 'defragment', warnings.join('; '));
  return withClient(context.host, connectionTo(context, permit.node), async (client) => {
    context.stillFresh();
    await client.defragment(defragMsMax(member));
    return (await client.status()).dbSizeBytes;
  });
}

export async function measurePrefixes(context: HealStepContext): Promise<void> {
  const { host, maintenance } = context;
  const { revision } = scopeOf(context).own;
  const connection = { ...localConnection(context), deadlineMs: scanMs };
  await inBackground(context, 'measurePrefixes', async () => {
    let report = prefixReport({ prefixes: [], complete: false });
    try {
      report = prefixReport(await host.largestPrefixes(connection));
      return [report.text, report.evidence];
    } finally {
      maintenance.prefixes = { atMs: host.clock.monotonicMs(), revision, ...report };
    }
  });
}

async function inBackground(
  { host, events, maintenance, decision: { rule }, wake }: HealStepContext,
  kind: BackgroundStep,
  work: () => Promise<readonly [text: string, evidence: DecisionEvidence] | undefined>,
): Promise<void> {
  const finished = new AbortController();
  maintenance.running = kind;
  void work()
    .then(
      async (result) => {
        if (result === undefined) return;
        const [text, evidence] = result;
        await events.record('done', rule, formatStepMessage(kind, text), { kind, ...evidence });
      },
      (error: unknown) => events.record('failed', rule, formatStepMessage(kind, (error as Error).message)),
    )
    .catch((error: unknown) => host.log.error({ err: error }, `cannot record the result of ${kind}`))
    .finally(() => {
      if (maintenance.running === kind) maintenance.running = undefined;
      finished.abort();
      wake();
    });
  await host.clock.sleep(foregroundMs, finished.signal).catch(() => {});
}

async function withClient<T>(
  host: AgentHost,
  connection: EtcdConnection,
  use: (client: EtcdAdmin) => Promise<T>,
): Promise<T> {
  const client = await host.connectMaintenance(connection);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

function scopeOf({ observed }: HealStepContext, peer?: string): MaintenanceScope {
  const local = maintenanceScope(observed);
  const scope =
    local && peer !== undefined ? unreachableAgentScopes(local).find(({ own }) => own.node === peer) : local;
  if (scope === undefined) throw new Error('the member is not ready for maintenance');
  return scope;
}

export function localConnection(
  context: Pick<HealStepContext, 'observation' | 'spec' | 'credentials'>,
): EtcdConnection {
  return connectionTo(context, context.spec.node);
}

function connectionTo(
  { observation, credentials }: Pick<HealStepContext, 'observation' | 'credentials'>,
  name: string,
): EtcdConnection {
  const endpoint = observation.endpoints.find(({ node }) => node === name)?.admin?.endpoint;
  if (endpoint === undefined || credentials === undefined)
    throw new Error(`the agent is not connected to the member on ${name}`);
  return { endpoint, ...credentials, deadlineMs: observeTimeoutMs };
}
