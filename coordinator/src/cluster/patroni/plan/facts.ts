/** The facts from which conflicts between Patroni and etcd are derived. */
import type { EtcdVersion, PatroniSearch } from '@etcd-agent/etcd';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { Topology } from '../../../store/topology/read.js';

/** The properties of an etcd cluster that affect Patroni. */
export interface EtcdSetup {
  readonly versions: readonly EtcdVersion[];
  /** False if etcd is known not to come from a distribution's package. */
  readonly mayBePackaged: boolean;
  /** `unused` means that it is disabled, and that etcd has no user for an application. */
  readonly authentication: 'enabled' | 'disabled' | 'unused' | 'unknown';
  /** Whether the JSON gateway runs a request without a login as the server certificate's common name. */
  readonly gatewayHasIdentity: boolean;
  readonly electionTimeoutMs: number | undefined;
  readonly memberCount: number;
  readonly usesJwt: boolean;
}

export interface PatroniObservation {
  readonly search: PatroniSearch;
  readonly etcd: EtcdSetup;
}

export function etcdSetupOf(
  topology: Topology,
  { versions, authentication }: Pick<EtcdSetup, 'versions' | 'authentication'>,
): EtcdSetup {
  const { install, clientCertificates, electionTimeout, options } = topology.etcd;
  const servesHttp = nodeAddressesOf(topology).some(({ plaintextURLs }) => plaintextURLs !== undefined);
  return {
    versions,
    mayBePackaged: install === undefined || install.from === 'package',
    authentication,
    gatewayHasIdentity: clientCertificates === undefined && !servesHttp,
    electionTimeoutMs: electionTimeout,
    memberCount: topology.nodes.length,
    usesJwt: options?.ETCD_AUTH_TOKEN?.startsWith('jwt') === true,
  };
}
