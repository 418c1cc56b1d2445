/** The facts that `adopt inspect` observes on three-node clusters of five common layouts. */
import { clusterId, memberId } from '@etcd-agent/etcd';
import type { CertificateFacts, EtcdFacts, InspectionFacts } from '../operations/adopt/inspect/plan/facts.js';

interface Layout {
  readonly scheme?: 'http';
  readonly version: string;
  readonly dataDir: string;
  readonly settings?: Readonly<Record<string, string>>;
  readonly isCertificateShared?: boolean;
  readonly localhostURL?: string;
  readonly caKey?: string;
  readonly etcd?: Partial<EtcdFacts>;
  readonly cluster?: Partial<InspectionFacts>;
}

export const inspectedLayouts = {
  runbook: {
    version: '3.3.25',
    dataDir: '/var/lib/etcd/default.etcd',
    settings: { ETCD_HEARTBEAT_INTERVAL: '500', ETCD_ELECTION_TIMEOUT: '2500', ETCD_AUTO_TLS: 'true' },
    isCertificateShared: true,
    localhostURL: 'http://localhost:2379',
    caKey: '/etc/etcd/etcd-root-ca-key.pem',
    cluster: { v2: { api: 'enabled', keys: 2 } },
  },
  kubespray: {
    version: '3.5.16',
    dataDir: '/var/lib/etcd',
    settings: { ETCD_AUTO_COMPACTION_RETENTION: '8', ETCD_METRICS: 'basic' },
    caKey: '/etc/ssl/etcd/ssl/ca-key.pem',
    etcd: { user: 'root' },
  },
  debian: { scheme: 'http', version: '3.4.23', dataDir: '/var/lib/etcd/default' },
  pigsty: {
    version: '3.5.16',
    dataDir: '/data/etcd',
    settings: { ETCD_QUOTA_BACKEND_BYTES: '17179869184' },
    cluster: { authentication: 'enabled' },
  },
  kubeadm: {
    version: '3.5.16',
    dataDir: '/var/lib/etcd',
    settings: { ETCD_SNAPSHOT_COUNT: '10000', ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: 'true' },
    etcd: {
      user: 'root',
      launcher: { kind: 'staticPod', manifest: '/etc/kubernetes/manifests/etcd.yaml', isControlPlane: false },
    },
  },
} as const satisfies Record<string, Layout>;

export function inspectionOfLayout(layout: Layout): InspectionFacts {
  const { scheme = 'https', version } = layout;
  const cluster = clusterId('c1');
  const members = [0, 1, 2].map((at) => ({
    id: memberId(`a${at}`),
    name: `etcd${at}`,
    peerURLs: [`${scheme}://10.0.0.${at + 1}:2380`],
    clientURLs: [`${scheme}://10.0.0.${at + 1}:2379`],
    role: 'voter' as const,
    started: true,
  }));
  const certificate = (name: string): CertificateFacts => ({
    subject: 'etcd',
    issuer: 'etcd-ca',
    issuerId: 'ca',
    sha256: layout.isCertificateShared ? 'shared' : name,
    notAfter: '2036-01-01T00:00:00.000Z',
    expiry: 'good',
    dns: ['localhost', 'etcd.example.org'],
    ips: ['127.0.0.1', '10.0.0.1', '10.0.0.2', '10.0.0.3'],
    key: { algo: 'rsa', size: 2048 },
  });
  const owned = (path: string) => ({ path, owner: layout.etcd?.user ?? 'etcd', mode: '0700' });
  const raft = {
    raftIndex: '9',
    raftTerm: '2',
    raftAppliedIndex: '9',
    revision: '1',
    errors: [],
    isLearner: false,
  };
  return {
    clusterId: cluster,
    members,
    alarms: [],
    authentication: 'disabled',
    users: null,
    v2: { api: 'disabled', keys: null },
    endpoints: members.map(({ id, clientURLs }) => ({
      url: clientURLs[0]!,
      isGiven: true,
      clusterId: cluster,
      memberId: id,
      version,
      status: {
        ...raft,
        version,
        memberId: id,
        clusterId: cluster,
        leader: members[0]!.id,
        dbSizeBytes: 900,
      },
      members,
      isHealthy: true,
      error: null,
      quotaBytes: 2 * 1024 ** 3,
    })),
    ports: members
      .flatMap(({ name, clientURLs, peerURLs }) =>
        [...clientURLs, ...peerURLs].map((url) => ({
          url,
          certificate: certificate(name),
          clientCertificate: 'required' as const,
        })),
      )
      .filter(() => scheme === 'https'),
    hosts: members.map(({ id, name, clientURLs, peerURLs }, at) => ({
      node: name,
      peerAddress: `10.0.0.${at + 1}`,
      peerPort: 2380,
      agentPort: 2400,
      hostname: name,
      error: null,
      etcds: [
        {
          pid: 7,
          program: '/usr/bin/etcd',
          user: 'etcd',
          startedAt: '2026-01-01T00:00:00.000Z',
          launcher: { kind: 'unit', name: 'etcd.service' },
          environmentFrom: 'unit',
          isComplete: true,
          settings: Object.entries({
            ETCD_INITIAL_ADVERTISE_PEER_URLS: peerURLs[0]!,
            ...layout.settings,
          }).map(([name, value]) => ({ name, value, source: 'environment' })),
          ignored: [],
          files: [],
          dataDir: owned(layout.dataDir),
          wal: { ...owned(`${layout.dataDir}/member/wal`), memberId: id, clusterId: cluster },
          certificates: [],
          keys:
            layout.caKey === undefined
              ? []
              : [{ ...owned(layout.caKey), kind: 'ca', isWorldReadable: false }],
          listeners: [...clientURLs, ...(layout.localhostURL ? [layout.localhostURL] : [])].map((url) => ({
            url,
            kind: 'client',
            clients: [],
          })),
          unreadable: [],
          ...layout.etcd,
        },
      ],
    })),
    ...layout.cluster,
  };
}
