/** Checks whether it is safe to install a different etcd on this host. */

import type { AgentHost } from '../host/agent-host.js';
import { classifyDataDir } from '../member/data-dir.js';
import { effectiveSpec } from '../member/effective-spec.js';

/**
 * Returns the reason etcd cannot be installed, or undefined if it can. Installation is refused if etcd is running or
 * the node has etcd data, because changing an existing member's binary requires a snapshot and a rolling upgrade.
 */
export async function installBlocker(host: AgentHost): Promise<string | undefined> {
  const { services, store, files, heal } = host;
  const { kind } = await services.observe();
  if (kind === 'active' || kind === 'activating' || kind === 'deactivating' || kind === 'restarting')
    return 'etcd is running on this host';
  if ((await heal.journal()) !== undefined) return 'the member on this host is being repaired';
  const [record, spec] = await Promise.all([store.dataDirRecord(), effectiveSpec(host)]);
  if (record?.stage === 'begun') return `${record.path} is a member's data directory`;
  if (spec === undefined) return undefined;
  if (spec.hold !== undefined) return `operation ${spec.hold.id} is in progress (${spec.hold.command})`;
  const view = await classifyDataDir(files, spec.etcd, { record, spec });
  return view.kind === 'ours' && view.wal.kind !== 'none'
    ? `${spec.etcd.dataDir} contains member data`
    : undefined;
}
