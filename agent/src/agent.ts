/** Assembles the agent. Its reconciler manages the local etcd, and its listener serves coordinators and other agents. */

import { setFileGate } from '@etcd-agent/platform';
import { agentMethods, type MemberSpec, serveRpc } from '@etcd-agent/protocol';
import { Adoption } from './adopt/adoption.js';
import { SnapshotDirectoryWatch } from './backup/directory/directory-watch.js';
import { startBackups } from './backup/start-backups.js';
import { withoutPeerPins } from './certificates/current-certificate.js';
import { finishKeyReplacement } from './certificates/key-replacement.js';
import { awaitsCoordinatorTakeover } from './certificates/replaced-coordinator.js';
import { Preflight } from './checks/preflight/preflight.js';
import { removeInterruptedRehearsals } from './checks/rehearsal/rehearsal-etcd.js';
import { Drains } from './drain/drains.js';
import type { AgentHost } from './host/agent-host.js';
import type { ConfigSources } from './host/config.js';
import { quarantineDamagedSpec } from './host/state/lost-spec.js';
import type { StoredIdentity } from './host/state/store.js';
import { cleanUpWalMove } from './member/data/move-wal.js';
import { Installer } from './member/install/installer.js';
import { migrateBinaries } from './member/selinux/migrate-binaries.js';
import { refreshUnit } from './member/service/etcd-unit.js';
import { startReconciler } from './reconciler/reconciler.js';
import { watchForRemoval } from './reconciler/retirement/removal-watch.js';
import type { LoopHeartbeat } from './reconciler/watchdog/stalled-loops.js';
import { ClusterOutageWatch } from './report/outages/cluster-outage-watch.js';
import { OutageRecorder } from './report/outages/outage-recorder.js';
import type { ManagedFiles } from './report/rewrites/managed-files.js';
import { startReports } from './report/start-reports.js';
import type { RpcCallContext } from './rpc/call-context.js';
import { trackWorkingCopies } from './rpc/handlers/work-handlers.js';
import { rpcHandlers } from './rpc/handlers.js';
import { type AgentListener, type AuthenticatedCaller, openListener } from './rpc/listener.js';
import { queryMembership, reportClone } from './rpc/peer-links.js';
import { version } from './version.js';

const lastResponseMs = 200;

export interface Agent {
  readonly port: number;
  readonly listener: AgentListener;
  /** Returns a one-line, human-readable node status. */
  statusLine(): string;
  /** Returns the latest heartbeat from each of the agent's background loops. */
  heartbeats(): readonly LoopHeartbeat[];
  /** Resolves if the cluster is destroyed. Every component still remembers it, so the process must exit. */
  readonly unenrolled: Promise<void>;
  /** Stops the agent's listener and background loops. etcd keeps running. */
  close(): Promise<void>;
}

/** The started components. `identity` changes when the node is enrolled or its certificate is renewed. */
interface RunningAgent {
  readonly parts: Omit<
    RpcCallContext,
    'self' | 'identity' | 'caller' | 'preflight' | 'onSpec' | 'onRenewed' | 'onFirstStart' | 'onUnenrolled'
  >;
  readonly startedAt: Date;
  readonly listener: AgentListener;
  readonly node: { identity: StoredIdentity | undefined };
  readonly onUnenrolled: () => void;
}

export async function startAgent(
  host: AgentHost & { readonly managed: ManagedFiles },
  configSources: ConfigSources,
): Promise<Agent> {
  const startedAt = host.clock.now();
  const node = { identity: await host.store.identity() };
  const identity = (): StoredIdentity | undefined => node.identity;
  const { adoption, spec } = await recoverState(host);

  const reconciler = await startReconciler(host, identity);
  const outages = await OutageRecorder.start(host, reconciler.healer);
  const clusterOutages = await ClusterOutageWatch.open(host, outages);
  const snapshotDirectory = new SnapshotDirectoryWatch(host, reconciler.healer);
  snapshotDirectory.onSpec(spec);
  setFileGate(snapshotDirectory.gate);
  // Nothing is awaited after the port opens, so no request arrives before `agent` and `reports` exist.
  const listener = await openListener(host, identity(), reconciler.mutex, {
    serve: (caller) => serveCaller(agent, caller),
    onRequest: (arrival, request, response) => reports.parts.metrics.handle(arrival, request, response),
    onEnrolled: (enrolled) => {
      node.identity = enrolled;
      void host.store.spec().then((stored) => stored && trustPeersOf(agent, stored));
    },
  }).catch(async (error: unknown) => {
    await outages.close();
    await reconciler.close();
    throw error;
  });

  const installer = new Installer(host, reconciler.mutex);
  void installer.finishInterrupted();
  const backups = startBackups(host, reconciler.healer, snapshotDirectory);
  const drains = new Drains(host, reconciler, identity);
  const reports = startReports(host, {
    startedAt,
    identity,
    reconciler,
    outages,
    clusterOutages,
    backups: backups.parts,
    reportClone,
    onAssessment: (assessment) => drains.follow(assessment),
  });
  const core = { host, configSources, reconciler, adoption, installer, snapshotDirectory, outages, drains };
  const { promise: unenrolled, resolve: onUnenrolled } = Promise.withResolvers<void>();
  const agent: RunningAgent = {
    parts: { ...core, ...backups.parts, ...reports.parts },
    startedAt,
    listener,
    node,
    onUnenrolled,
  };
  if (spec !== undefined) trustPeersOf(agent, spec);
  reconciler.onRetired = () => forgetCluster(agent);
  const removal = watchForRemoval(host, reconciler, queryMembership);

  return {
    port: listener.port,
    listener,
    statusLine: reports.statusLine,
    heartbeats: () => reconciler.heartbeats(),
    unenrolled,
    async close() {
      adoption.close();
      await listener.close();
      await Promise.all([reports.close(), backups.close(), removal.close()]);
      await snapshotDirectory.close();
      await reconciler.close();
      await outages.close();
      await reports.parts.rewrites.close();
    },
  };
}

/**
 * Finishes or undoes the work that the previous process left. Also loads all state, so that a corrupt file cannot leave a
 * half-initialized agent listening.
 */
async function recoverState(host: AgentHost): Promise<{ adoption: Adoption; spec: MemberSpec | undefined }> {
  const { store, log } = host;
  await quarantineDamagedSpec(host);
  const adoption = new Adoption(host);
  await adoption.recover();
  const spec = await store.spec();
  await store.dataDirRecord();
  await host.heal.read();
  await host.heal.journal();
  await removeInterruptedRehearsals(host);
  if (spec !== undefined)
    await cleanUpWalMove(host.files, spec.etcd.dataDir).catch((error: unknown) =>
      log.warn({ err: error }, 'cannot clean up after an interrupted move of the WAL'),
    );
  await finishKeyReplacement(host).catch((error: unknown) =>
    log.warn({ err: error }, 'cannot finish an interrupted key replacement'),
  );
  await migrateBinaries(host);
  await refreshUnit(host);
  return { adoption, spec };
}

const trackedHandlers = trackWorkingCopies(rpcHandlers);

function serveCaller(agent: RunningAgent, caller: AuthenticatedCaller): void {
  const { parts, startedAt, listener, node } = agent;
  const { host, reconciler } = parts;
  if (node.identity === undefined) return;
  const context: RpcCallContext = {
    ...parts,
    self: { node: node.identity.node, version, startedAt },
    identity: node.identity,
    caller,
    preflight: new Preflight(host, caller.channel),
    onSpec: (applied) => {
      trustPeersOf(agent, applied);
      reconciler.healer.wake();
      parts.snapshotDirectory.onSpec(applied);
      parts.schedule.onSpec(applied);
      refreshSecrets(agent);
    },
    onRenewed: (renewed) => {
      node.identity = renewed;
      listener.showIdentity(renewed, caller.channel);
    },
    // Suspend the healing loop during bootstrap. It resumes when the coordinator disconnects or after 10 seconds,
    // whichever comes first.
    onFirstStart: () => caller.channel.onClose(reconciler.healer.suspendPolling()),
    onUnenrolled: () => {
      // No later request may act under the previous identity. The delay lets the response reach the coordinator.
      node.identity = undefined;
      setTimeout(agent.onUnenrolled, lastResponseMs);
    },
  };
  const log = host.log.child({ caller: `${caller.role} ${caller.name}`, from: caller.channel.remoteAddress });
  log.debug('RPC connection opened');
  serveRpc(caller.channel, agentMethods, caller.role, trackedHandlers, context, {
    onRefused: (method, kind) => log.warn({ method, kind }, 'RPC request refused'),
    onError: (method, error) => log.error({ method, err: error }, 'RPC request failed'),
  });
}

function forgetCluster(agent: RunningAgent): void {
  const { parts, listener, node } = agent;
  // The nodes that check their connections before this one is added again may all be new.
  listener.trustPeers(undefined);
  if (node.identity !== undefined) parts.outages.forget(node.identity.node);
  refreshSecrets(agent);
}

function refreshSecrets({ parts: { host, notifier, uploader } }: RunningAgent): void {
  notifier.refresh();
  uploader
    .configure()
    .catch((error: unknown) => host.log.error({ err: error }, 'cannot update the S3 credentials'));
}

function trustPeersOf({ parts: { host }, listener, node }: RunningAgent, current: MemberSpec): void {
  listener.trustPeers(current.agents);
  if (node.identity === undefined) return;
  awaitsCoordinatorTakeover(host, current, node.identity)
    .then(async (awaits) => {
      if (awaits && (await host.store.spec()) === current)
        listener.trustPeers(withoutPeerPins(current).agents);
    })
    .catch((error: unknown) => host.log.warn({ err: error }, 'cannot update the trusted peers'));
}
