/**
 * The agent's RPC handlers. Each handler validates its request and delegates the work. By the time a handler runs, the
 * caller's role has already been authorized for that method.
 */

import { readUnitLog, redactForSharing } from '@etcd-agent/platform';
import {
  type AgentMethods,
  agentLevel,
  Fault,
  type MemberSpec,
  type RpcHandlers,
  type WaitReason,
} from '@etcd-agent/protocol';
import { refuseDuringOperation } from '../backup/restore/operation-spec.js';
import { requestCertificates } from '../certificates/node-keys.js';
import { renewIdentity } from '../certificates/renew-identity.js';
import { configFacts } from '../checks/preflight/config-facts.js';
import { walFacts } from '../checks/preflight/disk-facts.js';
import { probeConnectivity } from '../checks/preflight/probe.js';
import { securityFacts } from '../checks/preflight/security-facts.js';
import type { AgentHost } from '../host/agent-host.js';
import { convertHostErrors } from '../host/host-faults.js';
import type { StoredIdentity } from '../host/state/store.js';
import { beginUnenrolment } from '../host/state/unenrol.js';
import { effectiveSpec } from '../member/config/effective-spec.js';
import { installConf } from '../member/config/etcd-files.js';
import { classifyDataDir } from '../member/data/data-dir.js';
import { inspectHost } from '../member/inspect/inspect-host.js';
import { etcdUnit } from '../member/service/etcd-unit.js';
import { quarantine, startEtcd } from '../member/service/start-etcd.js';
import { observeNode } from '../reconciler/observe.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import { planReturn } from '../reconciler/retirement/plan/plan-retirement.js';
import { prepareReturn } from '../reconciler/retirement/retire.js';
import { beginSettingsTrial } from '../reconciler/rollback/begin-trial.js';
import { unlessStalled } from '../report/stalled-disk/unless-stalled.js';
import type { RpcCallContext } from './call-context.js';
import { checkDestroy, destroyNode, findMissingData, refuseConfiguredNode } from './destroy-node.js';
import { adoptHandlers } from './handlers/adopt-handlers.js';
import { certificateHandlers } from './handlers/certificate-handlers.js';
import { drainHandlers } from './handlers/drain-handlers.js';
import { healHandlers } from './handlers/heal-handlers.js';
import { historyHandlers } from './handlers/history-handlers.js';
import { workloadHandlers } from './handlers/load-handlers.js';
import { maintenanceHandlers } from './handlers/maintenance-handlers.js';
import { monitoringHandlers } from './handlers/monitoring-handlers.js';
import { operationHandlers } from './handlers/operation-handlers.js';
import { rehearsalHandlers } from './handlers/rehearsal-handlers.js';
import { snapshotHandlers } from './handlers/snapshot-handlers.js';
import { stateCopyHandlers } from './handlers/state-copy-handlers.js';
import { workHandlers } from './handlers/work-handlers.js';
import { requireMemberOnDisk } from './member-on-disk.js';
import { recordRefusals } from './refusals.js';

const agentUnit = 'etcd-agent.service';

const baseHandlers: RpcHandlers<AgentMethods, RpcCallContext> = {
  async 'agent.hello'(_params, { host, self, identity, reconciler }) {
    // The coordinator has connected and accepted the agent's new certificate, so the join token is no longer needed.
    const isStalled = reconciler.healer.conditions.find('diskStalled') !== undefined;
    const token = isStalled ? undefined : await host.store.joinToken();
    if (token !== undefined && token.id === identity.tokenId) await host.store.removeJoinToken();
    const spec = await host.store.spec();
    return {
      cluster: identity.cluster,
      node: identity.node,
      version: self.version,
      now: host.clock.now().toISOString(),
      generation: spec?.generation ?? 0,
      isRetired: spec === undefined && (await host.store.retirement()) !== undefined,
    };
  },

  'agent.level': async () => ({ level: agentLevel }),

  async 'peer.whoami'(_params, { self, caller }) {
    return { node: self.node, sourceAddress: caller.channel.remoteAddress };
  },

  'node.observe': ({ etcd }, { host, self, reconciler }) =>
    unlessStalled(
      { host, self, reconciler },
      observeNode(host, self, waitingOf(reconciler), { queryEtcd: etcd !== 'leave' }),
    ),

  'node.dependents': async (_params, { host }) => ({ units: (await host.dependents?.list()) ?? [] }),

  async 'node.retire'({ generation }, { reconciler }) {
    await reconciler.retire('the coordinator', generation);
    return {};
  },

  async 'node.destroy'({ mark, dryRun }, { host, identity, reconciler, keyHistory }) {
    await checkDestroy(host, identity);
    const missingData = await findMissingData(host, mark);
    if (dryRun) return { missingData, moved: null };
    const moved = await destroyNode({ host, reconciler, archiver: keyHistory.archiver }, mark);
    host.log.warn(moved, 'the cluster is being destroyed; its files were moved aside');
    return { missingData, moved };
  },

  'node.unenrol': ({ mark }, { host, reconciler: { mutex }, onUnenrolled }) =>
    mutex.run(async () => {
      await refuseConfiguredNode(host);
      await beginUnenrolment(host, mark);
      onUnenrolled();
      return {};
    }),

  'preflight.begin': (params, context) =>
    context.snapshotDirectory.including(params.snapshots?.dir, () =>
      unlessStalled(context, context.preflight.begin(params)),
    ),

  async 'preflight.probe'({ nonce, targets }, { identity }) {
    return { results: await probeConnectivity(identity, nonce, targets) };
  },

  'preflight.wal': (directories, { host }) => walFacts(host, directories),

  'preflight.security': (query, { host, caller }) => securityFacts(host, query, caller.channel.remoteAddress),

  'preflight.config': async (_params, { host, configSources }) => configFacts(host.config, configSources),

  'adopt.inspect': (_params, { host }) => inspectHost(host),

  async 'preflight.end'(_params, { preflight }) {
    await preflight.end();
    return {};
  },

  async 'logs.read'({ of, bytesMax }, { host: { services } }) {
    if (of === 'etcd') return { text: redactForSharing(await services.logTail(bytesMax)) };
    // Without systemd the agent logs to standard error, which it cannot read back.
    return {
      text: services.kind === 'systemd' ? redactForSharing(await readUnitLog(agentUnit, bytesMax)) : '',
    };
  },

  'install.look': (_params, { installer }) => installer.observe(),
  'install.beginBinary': (file, { installer }) => installer.beginUpload(file),
  'install.binaryPiece': (piece, { installer }) => installer.receivePiece(piece),
  'install.file': ({ sha256, forLater }, { installer }) =>
    forLater === true ? installer.fileForLater(sha256) : installer.file(sha256),
  'install.package': (_params, { installer }) => installer.package(),

  'pki.request': (request, { host, reconciler: { mutex } }) =>
    mutex.run(() => requestCertificates(host, request)),

  ...certificateHandlers,
  ...stateCopyHandlers,
  ...workHandlers,

  'link.renew': (renewed, { host, identity, reconciler: { mutex }, onRenewed }) =>
    mutex.run(async () => {
      // Reload the agent's identity, because its certificate may have been renewed since this connection was opened.
      onRenewed(await renewIdentity(host, (await host.store.identity()) ?? identity, renewed));
      return {};
    }),

  async 'spec.get'(_params, { host }) {
    return { spec: (await host.store.spec()) ?? null };
  },

  'spec.apply': ({ spec }, { host, identity, reconciler: { mutex }, onSpec, onFirstStart }) =>
    mutex.run(async () => {
      const isFirst = (await host.store.spec()) === undefined;
      const changed = await applySpec(host, identity, spec);
      // Suspend healing while the coordinator starts a new member. Do not suspend it on a reinstalled host, where the
      // healing loop is responsible for starting etcd.
      if (isFirst && spec.replaces === undefined) onFirstStart();
      onSpec(spec);
      return { changed };
    }),

  'spec.restore': ({ spec }, { host, identity, reconciler: { mutex }, onSpec }) =>
    mutex.run(async () => {
      if ((await host.store.spec()) === undefined) await requireMemberOnDisk(host, spec);
      const changed = await applySpec(host, identity, spec);
      onSpec(spec);
      return { changed };
    }),

  'etcd.start': (
    { bootstrapId },
    { host, reconciler: { mutex, onStart, healer }, preflight, onFirstStart },
  ) =>
    mutex.run(async () => {
      await refuseDuringOperation(host);
      await preflight.end();
      if ((await host.store.dataDirRecord())?.stage !== 'begun') onFirstStart();
      const outcome = await startEtcd(host, bootstrapId, (current) =>
        healer.gate.permitStart('plannedRestart', current),
      );
      host.log.info({ bootstrapId, ...outcome }, 'handled a request to start etcd');
      onStart();
      return outcome;
    }),

  'etcd.quarantine': ({ bootstrapId }, { host, reconciler: { mutex } }) =>
    mutex.run(async () => {
      await refuseDuringOperation(host);
      const { movedTo } = await quarantine(host, bootstrapId);
      host.log.warn({ bootstrapId, movedTo }, 'data directory moved aside');
      const [spec, record] = await Promise.all([effectiveSpec(host), host.store.dataDirRecord()]);
      const dataDir =
        spec === undefined
          ? ({ kind: 'missing' } as const)
          : await classifyDataDir(host.files, spec.etcd, { record, spec });
      return { movedTo, dataDir };
    }),

  ...adoptHandlers,
  ...drainHandlers,
  ...healHandlers,
  ...historyHandlers,
  ...workloadHandlers,
  ...maintenanceHandlers,
  ...monitoringHandlers,
  ...rehearsalHandlers,
  ...snapshotHandlers,
  ...operationHandlers,
};

export const rpcHandlers = convertHostErrors<AgentMethods, RpcCallContext>(recordRefusals(baseHandlers));

/**
 * Stores and applies a member spec. The spec is rejected if:
 * - it is for a different cluster or node
 * - its generation is older than that of the stored spec
 * - its generation is the same but its content differs
 * - it has a new bootstrap ID, but the old cluster's data is still on this node (this is allowed for a restore)
 */
export async function applySpec(
  host: AgentHost,
  identity: StoredIdentity,
  spec: MemberSpec,
): Promise<boolean> {
  if (spec.cluster.name !== identity.cluster || spec.node !== identity.node) {
    throw new Fault(
      'refused',
      `the configuration is for ${spec.cluster.name}/${spec.node}, but this agent is ${identity.cluster}/${identity.node}`,
    );
  }
  const [stored, current] = await Promise.all([host.store.spec(), effectiveSpec(host)]);
  const retirement = await host.store.retirement();
  const isReturning = retirement !== undefined && planReturn(retirement.spec, spec) !== 'otherCluster';
  const known = isReturning ? retirement.spec : stored;
  if (known !== undefined && spec.generation < known.generation) {
    throw new Fault(
      'staleGeneration',
      `configuration generation ${spec.generation} is older than ${known.generation}, which ${spec.node} already has`,
      'Another coordinator has newer state. Use that coordinator, or copy its state: run coordinator state export FILE there, then coordinator --state NEWDIR state import FILE here.',
    );
  }
  const same = known !== undefined && JSON.stringify(known) === JSON.stringify(spec);
  if (known !== undefined && spec.generation === known.generation && !same) {
    throw new Fault(
      'staleGeneration',
      `configuration generation ${spec.generation} was already applied with different content`,
    );
  }
  // Reject a spec with a new bootstrap ID if the old cluster's data is still on this node. The exception is a new
  // cluster that explicitly replaces the old one, as in a restore. In that case, a later step quarantines the old data.
  const isPrevious = spec.cluster.previous?.some(({ clusterId }) => clusterId === known?.cluster.clusterId);
  if (known !== undefined && known.cluster.bootstrapId !== spec.cluster.bootstrapId && isPrevious !== true) {
    const record = await host.store.dataDirRecord();
    const view = await classifyDataDir(host.files, known.etcd, { record, spec: current });
    if (view.kind === 'ours') {
      throw new Fault(
        'refused',
        `data from an earlier bootstrap (${known.cluster.bootstrapId}) is still in ${known.etcd.dataDir}`,
        `If the new bootstrap is unfinished, run coordinator bootstrap --reset to move the data aside. Otherwise, treat this host as reinstalled: move the old data and ${host.paths.stateDir} aside, then run coordinator token ${spec.node} --replace.`,
      );
    }
  }
  if (stored !== undefined) await beginSettingsTrial(host, stored, spec);
  if (retirement !== undefined) await prepareReturn(host, retirement, spec);
  await host.store.saveSpec(spec);
  const applied = (await effectiveSpec(host))!;
  const record = await host.store.dataDirRecord();
  const view = await classifyDataDir(host.files, spec.etcd, { record, spec: applied });
  const hasStarted = (view.kind === 'ours' && view.wal.kind === 'present') || record?.stage === 'begun';
  // Do not overwrite etcd.conf during a repair, because it contains the member list that etcd needs to rejoin the
  // cluster.
  const joins = (await host.heal.journal())?.bootstrapId === spec.cluster.bootstrapId;
  // Use `existing` for a restored cluster as well, because its members must never bootstrap from an empty data
  // directory.
  const state = hasStarted || spec.cluster.previous !== undefined ? 'existing' : 'new';
  const confChanged = joins ? false : await installConf(host, applied, state);
  const unit = await host.services.install(await etcdUnit(host, applied));
  return !same || confChanged || unit.changed;
}

/** Returns the conditions that currently prevent the agent from updating this node's files or healing its member. */
function waitingOf({ waiting, healer }: Reconciler): readonly WaitReason[] {
  return [...waiting(), ...(healer.lastAssessment()?.plan.waiting ?? [])];
}
