/**
 * RPC handlers for restarts and defragmentation, both of which briefly take a member out of service. A restart must
 * pass the same safety checks as automatic healing. The coordinator announces an online defragmentation in advance, so
 * that the agent does not mistake it for a hang.
 */
import { BoltError } from '@etcd-agent/etcd';
import type { AgentMethods, RpcHandlers } from '@etcd-agent/protocol';
import { drainText, Fault } from '@etcd-agent/protocol';
import { readV2Usage } from '../../backup/disk-report/members-on-disk.js';
import { localMemberId } from '../../heal/plan/conditions.js';
import { blockingDrain } from '../../heal/plan/guards/guards.js';
import { etcdBinaryPath } from '../../member/binary/etcd-binary.js';
import { etcdOptionProblems } from '../../member/binary/option-problems.js';
import { clientConnections } from '../../member/client-connections.js';
import { databaseReadAttempts, readDatabase } from '../../member/data/read-database.js';
import { resolveBinarySelector } from '../../member/install/activate-binary.js';
import type { RpcCallContext } from '../call-context.js';
import { guardedDefrag } from '../guarded-defrag.js';
import { guardedRestart, missingSpecFault } from '../guarded-restart.js';

type MaintenanceMethods = Pick<
  AgentMethods,
  | 'etcd.restart'
  | 'etcd.trial'
  | 'etcd.storedMembers'
  | 'etcd.connections'
  | 'etcd.plaintextConnections'
  | 'etcd.upgradeFacts'
  | 'etcd.tryOptions'
  | 'defrag.announce'
  | 'defrag.offline'
  | 'maintenance.hold'
  | 'routine.postpone'
>;

export const maintenanceHandlers: RpcHandlers<MaintenanceMethods, RpcCallContext> = {
  'etcd.restart': (request, { host, reconciler }) =>
    reconciler.mutex.run(() => guardedRestart(host, reconciler, request)),

  async 'etcd.trial'(_params, { host, reconciler: { mutex, trial, healer } }) {
    await mutex.run(() => trial.advance(() => healer.assess()));
    const { stage, why = '' } = (await host.store.trial()) ?? {};
    return { state: stage === undefined ? 'none' : stage === 'rolledBack' ? stage : 'pending', why };
  },

  async 'etcd.upgradeFacts'(_params, { host, reconciler: { healer } }) {
    const spec = await healer.spec();
    if (spec === undefined) throw missingSpecFault();
    const { dataDir } = spec.etcd;
    const [freeBytes, traces] = await Promise.all([
      host.files.freeBytes(dataDir),
      readV2Usage(host, dataDir),
    ]);
    const { v2Keys = null, v2Requests = null } = traces ?? {};
    // For 0.6.0: its coordinator requires `memberChangesInLog`. Afterward, delete the field.
    return { freeBytes, memberChangesInLog: null, v2Keys, v2Requests };
  },

  async 'etcd.storedMembers'(_params, { host, reconciler: { healer } }) {
    const spec = await healer.spec();
    if (spec === undefined) throw missingSpecFault();
    try {
      const { members } = await readDatabase(host, spec.etcd.dataDir, databaseReadAttempts.once);
      return { members: members.map(({ id, role, peerURLs }) => ({ id, role, peerURLs: [...peerURLs] })) };
    } catch (error) {
      if (error instanceof BoltError) throw new Fault('failed', error.message);
      throw error;
    }
  },

  'etcd.connections': (_params, { host }) => clientConnections(host, 'all'),

  'etcd.plaintextConnections': (_params, { host }) => clientConnections(host, 'plaintext'),

  async 'etcd.tryOptions'({ options, program }, { host }) {
    const path =
      program === undefined ? await etcdBinaryPath(host) : (await resolveBinarySelector(host, program)).path;
    return { problems: await etcdOptionProblems(host, path, options) };
  },

  async 'maintenance.hold'({ id, forMs, what }, { reconciler: { healer } }) {
    healer.maintenance.block(id, what, forMs);
    if (forMs === 0) healer.wake();
    return { defragmenting: healer.maintenance.isDefragmenting };
  },

  async 'routine.postpone'({ forMs }, { reconciler, schedule }) {
    reconciler.healer.routine.postpone(forMs);
    if (forMs === 0) schedule.wake();
    return {};
  },

  async 'defrag.announce'({ forMs, by }, { host, reconciler: { healer } }) {
    const spec = await healer.spec();
    if (spec === undefined) throw missingSpecFault();
    const { dataDir } = spec.etcd;
    if (forMs === 0) {
      healer.expectUnresponsive(undefined);
      await host.database.afterOnline(dataDir);
    } else {
      const assessment = await healer.assess();
      if (assessment === undefined) throw missingSpecFault();
      const drain = blockingDrain(assessment.observed.cluster, localMemberId(assessment.observed));
      if (drain !== undefined)
        throw new Fault('refused', `cannot defragment ${spec.node}: ${drainText(drain)}`);
      const permit = await healer.gate.permitOnlineDefrag(assessment, spec.node);
      healer.expectUnresponsive({ what: `the defragmentation started by ${by}`, forMs });
      await host.database.beforeOnline(dataDir, permit.data);
      const message = `clients of this member pause during the online defragmentation started by ${by}`;
      await healer.events.record('operator', 'defragment', message);
    }
    return { freeBytes: await host.files.freeBytes(dataDir) };
  },

  'defrag.offline': (request, { host, reconciler }) => guardedDefrag(host, reconciler, request),
};
