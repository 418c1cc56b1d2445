/**
 * Saves the last working configuration before a change is applied, so that rollback is possible even after a power
 * failure.
 */
import { isDeepStrictEqual } from 'node:util';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { ConfigTrial } from '../../host/state/store.js';
import { etcdVersionsDirectory } from '../../member/binary/etcd-binary.js';
import type { BinarySelector } from '../../member/install/activate-binary.js';
import { installedEtcdFile } from '../../member/install/install-file.js';

type Settings = MemberSpec['etcd'];

/**
 * If the new member spec (`next`) changes the etcd settings, saves the current settings for rollback. Call this before
 * storing the new spec.
 */
export async function beginSettingsTrial(
  { store }: AgentHost,
  known: MemberSpec,
  next: MemberSpec,
): Promise<void> {
  const { bootstrapId } = next.cluster;
  if (known.cluster.bootstrapId !== bootstrapId) return carryTrial(store, next);
  if (sameSettings(known.etcd, next.etcd)) return;
  // If etcd has never run on this node, there is no configuration to roll back to.
  if ((await store.dataDirRecord())?.bootstrapId !== bootstrapId) return;
  const trial = await store.trial();
  if (trial !== undefined && (trial.stage === 'pending' || sameSettings(trial.good, next.etcd))) return;
  await store.saveTrial({ bootstrapId, good: trial?.good ?? known.etcd, stage: 'pending' });
}

/**
 * Preserves the last known good settings across a restore, so that the member can still roll back to them if etcd fails
 * to start afterward. The URLs in those settings are updated from the new member spec, because they must match the
 * restored member list.
 */
async function carryTrial(store: AgentHost['store'], { cluster, etcd, hold }: MemberSpec): Promise<void> {
  const trial = await store.trial();
  if (hold === undefined || trial === undefined) return;
  const { listenPeerURLs, listenClientURLs, initialAdvertisePeerURLs, advertiseClientURLs } = etcd;
  await store.saveTrial({
    bootstrapId: cluster.bootstrapId,
    good: { ...trial.good, listenPeerURLs, listenClientURLs, initialAdvertisePeerURLs, advertiseClientURLs },
    stage: trial.stage === 'pending' ? 'pending' : 'rolledBack',
    why: trial.why,
  });
}

/**
 * Records the settings and binary to roll back to if an operator-requested restart fails. Call this before the restart.
 * If an earlier change was rolled back, the restart tries that change again.
 */
export async function beginRestartTrial(
  host: AgentHost,
  { cluster, etcd }: MemberSpec,
  next: BinarySelector | undefined,
): Promise<void> {
  const trial = await host.store.trial();
  if (trial === undefined && next === undefined) return;
  const binary =
    (trial?.stage === 'pending' ? trial.program : undefined) ?? (await replacedBinary(host, next));
  await host.store.saveTrial({
    bootstrapId: cluster.bootstrapId,
    good: trial?.good ?? etcd,
    program: binary,
    stage: 'pending',
  });
}

/**
 * Compares two sets of etcd settings. The `version` field is ignored, because it records the cluster's etcd version and
 * is not a setting.
 */
export function sameSettings(a: Settings, b: Settings): boolean {
  return isDeepStrictEqual({ ...a, version: '' }, { ...b, version: '' });
}

async function replacedBinary(
  host: AgentHost,
  next: BinarySelector | undefined,
): Promise<ConfigTrial['program']> {
  if (next === undefined) return undefined;
  const choice = (await installedEtcdFile(host.files, etcdVersionsDirectory(host)))?.sha256 ?? 'package';
  const version = await host.installedEtcd();
  return choice === next || version === undefined ? undefined : { choice, version };
}
