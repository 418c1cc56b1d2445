/** Findings from the agents: how etcd is started and configured, and its files. */

import type { EtcdFacts, InspectionFacts } from './facts.js';
import { type InspectionFinding, inspectionFinding } from './finding-catalog.js';
import { etcdSettingValue, isSettingEnabled, type MatchedMember } from './match-members.js';

/** Settings that must be the same on every member, with etcd's defaults. */
const clusterWide = {
  ETCD_HEARTBEAT_INTERVAL: '100',
  ETCD_ELECTION_TIMEOUT: '1000',
  ETCD_QUOTA_BACKEND_BYTES: '0',
  ETCD_AUTO_COMPACTION_RETENTION: '0',
  ETCD_MAX_REQUEST_BYTES: '1572864',
  ETCD_MAX_TXN_OPS: '128',
};

export function* evaluateHosts(
  { hosts, clusterId }: InspectionFacts,
  members: readonly MatchedMember[],
): Generator<InspectionFinding> {
  if (hosts.length === 0) return;
  for (const { label, host, etcd, peerURLs } of members) {
    if (host === undefined)
      yield inspectionFinding(
        'hostNotInspected',
        label,
        `the topology has no node at ${peerURLs.join(', ')}`,
      );
    if (etcd !== undefined) yield* evaluateEtcd(label, etcd);
  }
  for (const host of hosts) {
    const own = members.filter((member) => member.host === host);
    const node = own[0]?.label ?? host.node;
    const { etcds, error } = host;
    if (error !== null) yield inspectionFinding('hostNotInspected', node, error);
    else if (etcds.length === 0)
      yield inspectionFinding('etcdNotRunning', node, `no etcd is running on ${host.hostname}`);
    if (etcds.length > 1)
      yield inspectionFinding(
        'severalEtcds',
        node,
        etcds
          .map(({ pid, dataDir }) => `PID ${pid} with data in ${dataDir?.path ?? 'an unknown directory'}`)
          .join('; '),
      );
    const matched = own.flatMap(({ etcd }) => etcd ?? []);
    // A second etcd next to a member is reported above.
    for (const { pid, wal } of matched.length > 0 ? matched : etcds) {
      if (wal !== null && wal.clusterId !== clusterId)
        yield inspectionFinding(
          'hostInOtherCluster',
          node,
          `the WAL in ${wal.path} belongs to cluster ${wal.clusterId}, not ${clusterId}`,
        );
      else if (matched.length === 0)
        yield inspectionFinding('notChecked', node, `the etcd with PID ${pid} matches no member`);
    }
  }
  const complete = members.filter(({ etcd }) => etcd?.isComplete);
  for (const [name, fallback] of Object.entries(clusterWide)) {
    const values = complete.map(({ etcd }) => etcdSettingValue(etcd, name) ?? fallback);
    if (new Set(values).size > 1)
      yield inspectionFinding(
        'settingsDiffer',
        null,
        `${name} is ${values.map((value, at) => `${value} on ${complete[at]!.label}`).join(', ')}`,
      );
  }
}

function* evaluateEtcd(node: string, etcd: EtcdFacts): Generator<InspectionFinding> {
  const { launcher, user, dataDir, wal } = etcd;
  if (launcher.kind === 'staticPod' && launcher.isControlPlane)
    yield inspectionFinding(
      'stackedControlPlane',
      node,
      `${launcher.manifest} runs etcd next to kube-apiserver`,
    );
  if (launcher.kind === 'other')
    yield inspectionFinding(
      'noServiceManager',
      node,
      `no systemd unit or static pod was found for PID ${etcd.pid}`,
    );
  if (user === 'root' && launcher.kind !== 'staticPod' && launcher.kind !== 'container')
    yield inspectionFinding('runsAsRoot', node, `${etcd.program} runs as root`);
  if (!etcd.isComplete) yield inspectionFinding('notChecked', node, "cannot read all of etcd's settings");
  if (etcd.unreadable.length > 0)
    yield inspectionFinding('notChecked', node, `cannot read ${etcd.unreadable.join(', ')}`);
  for (const { path, isChanged } of etcd.files)
    if (isChanged)
      yield inspectionFinding(
        'fileChanged',
        node,
        `${path} was modified after etcd started at ${etcd.startedAt}`,
      );

  const ignored = (keep: (each: EtcdFacts['ignored'][number]) => boolean) =>
    [...new Set(etcd.ignored.filter(keep).map(({ name }) => name))].join(', ');
  const overridden = ignored(({ why }) => why === 'overridden');
  if (overridden !== '')
    yield inspectionFinding(
      'settingIgnored',
      node,
      `${etcdSettingValue(etcd, 'ETCD_CONFIG_FILE') ?? 'the command line'} overrides ${overridden}`,
    );
  const unknown = ignored(({ why }) => why === 'unknown');
  if (unknown !== '') yield inspectionFinding('settingIgnored', node, `etcd does not recognize ${unknown}`);
  for (const name of ['ETCD_FORCE_NEW_CLUSTER', 'ETCD_UNSAFE_NO_FSYNC'])
    if (isSettingEnabled(etcd, name)) yield inspectionFinding('settingUnsafe', node, `${name} is enabled`);

  for (const { path, kind, mode, isWorldReadable } of etcd.keys) {
    if (kind === 'ca')
      yield inspectionFinding('caKeyOnHost', node, `${path} is the private key of a trusted CA`);
    if (isWorldReadable) yield inspectionFinding('keyWorldReadable', node, `${path} has mode ${mode}`);
  }
  if (dataDir !== null && !dataDir.mode.endsWith('0'))
    yield inspectionFinding('dataDirMode', node, `${dataDir.path} has mode ${dataDir.mode}`);
  for (const each of [dataDir, wal])
    if (each !== null && each.owner !== user)
      yield inspectionFinding(
        'dataDirOwner',
        node,
        `${each.path} is owned by ${each.owner}, but etcd runs as ${user}`,
      );
}
