/** The observations that `adopt inspect` judges. They are plain JSON and contain no secrets. */
import type { Alarm, EtcdErrorKind, Member, MemberStatus, PatroniSearch } from '@etcd-agent/etcd';
import type { Certificate, ExpiryStatus } from '@etcd-agent/pki';
import type { RunningEtcd } from '@etcd-agent/protocol';

export interface CertificateFacts {
  readonly subject: string;
  readonly issuer: string;
  /** Equal for two certificates from the same CA: the CA's fingerprint if it is known, otherwise its full name. */
  readonly issuerId: string;
  readonly sha256: string;
  readonly notAfter: string;
  readonly expiry: ExpiryStatus;
  readonly dns: readonly string[];
  readonly ips: readonly string[];
  readonly key: Certificate['key'];
}

/** An https port, as seen by a client without credentials. */
export interface TlsPortFacts {
  readonly url: string;
  readonly certificate: CertificateFacts | null;
  readonly clientCertificate: 'required' | 'notRequired' | 'unknown';
}

/** What one client URL answered. A field is null if etcd did not answer or denied the request. */
export interface EndpointFacts {
  readonly url: string;
  /** Whether the operator named this URL. The others come from the member list. */
  readonly isGiven: boolean;
  readonly clusterId: string | null;
  readonly memberId: string | null;
  readonly version: string | null;
  readonly status: MemberStatus | null;
  readonly members: readonly Member[] | null;
  /** Whether a linearizable read succeeded. A learner is healthy if it has a leader. */
  readonly isHealthy: boolean;
  readonly error: { readonly kind: EtcdErrorKind; readonly reason: string } | null;
  readonly quotaBytes: number | null;
  /** The number of compactions since etcd started. */
  readonly compactions?: number;
  /** The value of `process_start_time_seconds`. */
  readonly startTime?: string | undefined;
}

export interface ClusterFacts {
  readonly clusterId: string;
  readonly members: readonly Member[];
  readonly endpoints: readonly EndpointFacts[];
  readonly ports: readonly TlsPortFacts[];
  readonly alarms: readonly Alarm[] | null;
  readonly isHistoryUncompacted?: boolean;
  /** The members whose Kubernetes node has static pods for both etcd and kube-apiserver, according to the keys. */
  readonly stackedMembers?: readonly string[];
  readonly etcdctlVariables?: readonly string[] | undefined;
  readonly authentication: 'enabled' | 'disabled' | 'unknown';
  /** Null unless authentication is enabled and the credentials have the root role. */
  readonly users: readonly { readonly name: string; readonly roles: readonly string[] }[] | null;
  readonly v2: { readonly api: 'enabled' | 'disabled' | 'unknown'; readonly keys: number | null };
}

export type EtcdFacts = Omit<RunningEtcd, 'certificates'> & {
  readonly certificates: readonly (CertificateFacts & { readonly setting: string; readonly path: string })[];
};

/** One node of the state directory's topology. */
export interface HostFacts {
  readonly node: string;
  readonly peerAddress: string;
  readonly peerPort: number;
  readonly agentPort: number;
  readonly hostname: string | null;
  readonly etcds: readonly EtcdFacts[];
  /** Why the agent did not answer, or null if it did. */
  readonly error: string | null;
}

export interface InspectionFacts extends ClusterFacts {
  /** Empty if no agents were asked. */
  readonly hosts: readonly HostFacts[];
  readonly patroni?: PatroniSearch;
}
