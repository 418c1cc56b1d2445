/** Checks whether an adopted cluster still serves the v2 API, and whether that API has keys. */
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { servesV2Api } from '../../auth/plan/authentication.js';
import { httpGetText } from '../../members/http-get-text.js';
import type { ClusterView } from '../../members/probe-members.js';
import type { Cluster } from '../../record/open-cluster.js';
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
  const text = await httpGetText(
    `${member!.endpoint}/v2/keys/`,
    await readAdminCredentials(state),
    limits,
  ).catch(() => '');
  return {
    isOnByDefault: servesV2Api(version, undefined),
    hasKeys: text === '' ? null : text.includes('"nodes"'),
  };
}
