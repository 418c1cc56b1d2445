/**
 * Runs the maintenance steps. They can take minutes, so they continue in the background: the healing loop keeps running,
 * the watchdog sees its heartbeat, and repairs can start. Each step records its own `done` or `failed` event.
 */
import {
  defragMsMax,
  type EtcdAdmin,
  type EtcdConnection,
  EtcdError,
  isPauseNoticeable,
  type MemberId,
  onlineDefragRisks,
  workMsMax,
} from '@etcd-agent/etcd';
import { type Evidence, sizeText, stepMessage, timeText } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { observeTimeoutMs } from '../observe/cluster/etcd-clients.js';
import {
  type MaintenanceScope,
  maintenanceScope,
  unattendedScopes,
} from '../plan/maintenance/maintenance-scope.js';
import { quorumObstacle } from '../plan/maintenance/offline-defrag.js';
import { dataBytes, type MemberSpace } from '../plan/maintenance-facts.js';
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
/** The timeout for one request of the prefix scan. */
const scanMs = 10_000;

export async function compact(act: HealStepContext, revision: string): Promise<void> {
  const { host, maintenance } = act;
  const scope = scopeOf(act);
  const { own, isAlarmed } = scope;
  const connection = ownConnection(act);
  act.stillFresh();
  await inBackground(act, 'compact', async () => {
    let failed = true;
    try {
      const text = await withClient(host, connection, (client) =>
        client.compact(revision, workMsMax(own.fileBytes ?? 0)),
      ).then(
        () => `discarded the history before revision ${revision}`,
        (error: unknown) => {
          if (!(error instanceof EtcdError) || error.kind !== 'compacted') throw error;
          return `the history before revision ${revision} was already discarded`;
        },
      );
      // No other agent waits for these members to free the pages.
      for (const { own: peer } of unattendedScopes(scope))
        await withClient(host, connectionTo(act, peer.node), (client) =>
          client.compact(revision, defragMsMax(peer)),
        ).catch(() => {});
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
export async function handOver(act: HealStepContext, to: MemberId, peer?: string): Promise<void> {
  const { own, facts } = scopeOf(act, peer);
  act.stillFresh();
  try {
    await act.observation.endpoints.find(({ node }) => node === own.node)?.admin?.moveLeader(to);
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'deadline')
      act.maintenance.noteDefrag(peer, {
        atMs: act.host.clock.monotonicMs(),
        revision: own.revision,
        failed: true,
        afterBytes: own.fileBytes,
        setbacks: (facts.lastDefrag?.setbacks ?? 0) + 1,
      });
    throw error;
  }
}

/** @param peer the node whose member is defragmented, if it is not the local one */
export async function defragment(act: HealStepContext, peer?: string): Promise<void> {
  const { host, maintenance } = act;
  const { clock } = host;
  const { own, facts } = scopeOf(act, peer);
  const startedMs = clock.monotonicMs();
  const offline = peer === undefined ? await beginOffline(act, own) : undefined;
  await inBackground(act, 'defragment', async () => {
    let afterBytes: number | undefined;
    try {
      afterBytes = await (offline?.done ??
        (peer === undefined ? defragmentOnline : defragmentPeer)(act, own));
      const method = offline === undefined ? 'online' : 'offline';
      const tookMs = Math.round(clock.monotonicMs() - startedMs);
      return [
        `${peer === undefined ? '' : `${peer}: `}${sizeText(own.fileBytes)} to ${sizeText(afterBytes)} in ${timeText(tookMs)}, ${method}`,
        { beforeBytes: own.fileBytes, afterBytes, tookMs, method },
      ];
    } finally {
      const isSetback = afterBytes === undefined || afterBytes >= facts.nearBytes;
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
async function beginOffline(act: HealStepContext, own: MemberSpace) {
  if (!isPauseNoticeable(own)) return undefined;
  const { spec, offline, stillFresh } = act;
  const obstacle = quorumObstacle(act.observed);
  const readiness = obstacle === undefined ? await offline.readiness(act) : { obstacle };
  if ('tool' in readiness) {
    const { fileBytes } = own;
    return offline.begin({
      spec,
      tool: readiness.tool,
      fileBytes,
      connection: ownConnection(act),
      stillFresh,
    });
  }
  const pause = `clients of this member pause during its defragmentation, because it cannot be stopped: ${readiness.obstacle}`;
  await act.events.record(
    'waiting',
    'defragment',
    [pause, ...onlineDefragRisks(own.version, true)].join('; '),
  );
  return undefined;
}

/** Returns the new file size. */
async function defragmentOnline(act: HealStepContext, own: MemberSpace): Promise<number> {
  const { files, paths, database } = act.host;
  const { dataDir } = act.spec.etcd;
  const forMs = defragMsMax(own);
  try {
    await files.writeAtomic(paths.defragmenting, `${forMs}\n`, { mode: 0o644 });
    await database.beforeOnline(dataDir);
    return await withClient(act.host, ownConnection(act), async (client) => {
      act.stillFresh();
      await client.defragment(forMs);
      await database.afterOnline(dataDir);
      return (await client.status()).dbSizeBytes;
    });
  } finally {
    await files.remove(paths.defragmenting).catch(() => {});
  }
}

/** Defragments another node's member through etcd's API, and returns the new file size. */
async function defragmentPeer(act: HealStepContext, member: MemberSpace): Promise<number> {
  const pause = `clients of ${member.node} pause during its defragmentation, because its agent does not respond`;
  const warnings = [pause, ...onlineDefragRisks(member.version, false)];
  await act.events.record('waiting', 'defragment', warnings.join('; '));
  return withClient(act.host, connectionTo(act, member.node), async (client) => {
    act.stillFresh();
    await client.defragment(defragMsMax(member));
    return (await client.status()).dbSizeBytes;
  });
}

export async function measurePrefixes(act: HealStepContext): Promise<void> {
  const { host, maintenance } = act;
  const { revision } = scopeOf(act).own;
  const connection = { ...ownConnection(act), deadlineMs: scanMs };
  await inBackground(act, 'measurePrefixes', async () => {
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
  work: () => Promise<readonly [text: string, evidence: Evidence]>,
): Promise<void> {
  const finished = new AbortController();
  maintenance.running = kind;
  void work()
    .then(
      ([text, evidence]) => events.record('done', rule, stepMessage(kind, text), { kind, ...evidence }),
      (error: unknown) => events.record('failed', rule, stepMessage(kind, (error as Error).message)),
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
    local && peer !== undefined ? unattendedScopes(local).find(({ own }) => own.node === peer) : local;
  if (scope === undefined) throw new Error('the member is not ready for maintenance');
  return scope;
}

export function ownConnection(
  act: Pick<HealStepContext, 'observation' | 'spec' | 'credentials'>,
): EtcdConnection {
  return connectionTo(act, act.spec.node);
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
