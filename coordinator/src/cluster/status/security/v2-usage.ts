/** Checks whether an adopted cluster still serves the v2 API, and whether that API has keys. */
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { servesV2Api } from '../../auth/plan/authentication.js';
import { etcdNetwork } from '../../members/etcd-network.js';
import type { ClusterView } from '../../members/probe-members.js';
import { type Cluster, readClusterRecord } from '../../record/open-cluster.js';
import type { HardeningFacts } from './hardening.js';

const limits = { msMax: 2_000, bytesMax: 4 * 1024 * 1024 };

/** Returns undefined if the API is not served. Only the top-level keys are read, so that `status` stays fast. */
export async function readV2ApiUsage(
  { state, topology }: Cluster,
  observed: ClusterView | undefined,
): Promise<HardeningFacts['v2']> {
  const member = observed?.endpoints.find(({ health }) => health.kind === 'healthy');
  const version = parseEtcdVersion(member?.status?.version ?? '');
  if (version === undefined || !servesV2Api(version, topology.etcd.options?.ETCD_ENABLE_V2)) return undefined;
  return {
    isOnByDefault: servesV2Api(version, undefined),
    hasKeys: await hasV2Keys(state, [member!.endpoint]),
  };
}

/** Says that the cluster has keys that no snapshot contains, if it serves the v2 API. Needs no quorum. */
export async function describeV2Keys(cluster: Cluster): Promise<string | undefined> {
  const hasKeys = await servesV2Keys(cluster);
  if (hasKeys === false) return undefined;
  return `the cluster ${hasKeys ? 'has' : 'may have'} keys in the v2 API, such as those of a Patroni with an etcd: section (see docs/guides/patroni.md#leave-the-v2-api)`;
}

/** Returns null if the v2 API is enabled, but no member answers. Needs no quorum. */
export async function servesV2Keys({ state, topology, nodeAddresses }: Cluster): Promise<boolean | null> {
  const version = parseEtcdVersion((await readClusterRecord(state))?.etcdVersion ?? '');
  if (version === undefined || !servesV2Api(version, topology.etcd.options?.ETCD_ENABLE_V2)) return false;
  return hasV2Keys(
    state,
    nodeAddresses.map(({ clientURL }) => clientURL),
  );
}

/** Returns null if no endpoint answers. */
async function hasV2Keys(state: Cluster['state'], endpoints: readonly string[]): Promise<boolean | null> {
  const credentials = await readAdminCredentials(state);
  const listings = endpoints.map((url) => etcdNetwork.getText(`${url}/v2/keys/`, credentials, limits));
  return Promise.any(listings).then(
    (text) => (text === '' ? null : text.includes('"nodes"')),
    () => null,
  );
}
