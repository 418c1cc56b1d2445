import { fixedPatroniReleases, recommendedVersion } from '@etcd-agent/etcd';
import { stringify } from 'yaml';
import { etcdSettings } from './schema/etcd-settings.js';
import { templateSnapshots } from './schema/snapshot-settings.js';

const settingLines = Object.values(etcdSettings).flatMap(({ template }) => template);

/** Quotes a name that YAML would read as another type, such as `007`. */
export function clusterNameLine(name = 'etcd-cluster'): string {
  return stringify({ name }).trimEnd();
}

export const authenticationLine = `authentication: true                 # set to false if you must run a Patroni before ${fixedPatroniReleases}`;

export function annotatedTemplate(name: string | undefined): string {
  return topologyTemplate.replace(clusterNameLine(), clusterNameLine(name));
}

/** The annotated example topology printed by `coordinator template`. */
export const topologyTemplate = `# Topology of an etcd cluster. Unknown keys are errors.
# To create the cluster, and after every later edit, run: coordinator apply -f cluster.yaml
${clusterNameLine()}

# Each application can use only the keys that coordinator certs client grants it.
${authenticationLine}

# One entry per host. Use an odd number: three nodes tolerate one failure, five tolerate two.
nodes:
  - name: etcd0                      # node name, also used as the etcd member name
    address: 192.168.124.22          # IP address or DNS name that clients, members and the coordinator connect to
    # dns: [etcd0.example.org]       # extra names for the server certificate; wildcards are allowed
  - name: etcd1
    address: 192.168.124.23
    # dns: [etcd1.example.org]
  - name: etcd2
    address: 192.168.124.24
    # dns: [etcd2.example.org]
    # ips: [10.1.0.24]               # extra IPs for the certificates, such as a second interface or a load balancer
    # peerAddress: 10.2.0.24         # a separate network for traffic between members; set it on every node
    # To override the values below for one node, set agentPort, clientPort, peerPort, listenClient, dataDir or walDir.

agent:
  port: 2400                         # port that the agents listen on

etcd:
  dataDir: /var/lib/etcd/default.etcd
  # walDir: /mnt/wal                 # a separate, mounted disk for the write-ahead log
  clientPort: 2379
  peerPort: 2380
  # listenClient: [127.0.0.1]        # in addition to the node address; use [0.0.0.0] for all interfaces
  ${settingLines.join('\n  ')}
  # How to install etcd on hosts that do not have it. If omitted, etcd must already be installed.
  # install: { from: release, version: ${recommendedVersion} }   # downloaded once, on this host
  # install: { from: package }       # use apt, dnf or yum on each host
  # install: { from: file, file: etcd-v3.6.18-linux-amd64.tar.gz, sha256: HEX }   # relative to this file; uploaded to each host

# How agents automatically repair a failed member.
healing:
  mode: heal                         # set to watch to report decisions without acting on them
  watch: 5s                          # how long an agent observes the cluster after startup before any repair
  evidence: 1s                       # how long a fault must persist, in case a file system is still mounting
  hang: 10s                          # restart etcd if it is unresponsive this long; a slow fsync can take 1 s
  hangUptime: 1m                     # grace period after startup, while etcd may be replaying its log
  stopped: 1m                        # delay before restarting etcd after a manual stop
  removed: 1m                        # delay before re-adding a manually removed member
  orphan: 15m                        # delay before removing an unstarted member whose host is unreachable
  replace: 10s                       # how long a member must be inactive before a new host can replace it
  hold: 10m                          # a failure this soon after a repair counts as a repeated failure
  repairsPerDayMax: 3                # stop repairing a node that fails again after this many repairs
  joinStall: 5m                      # re-add a joining member that makes no progress for this long
  quarantine: 7d                     # retention for quarantined data; data from the last repair is always kept
  quarantineBytesMax: 16GiB          # size limit for older quarantined data (two 8 GiB databases)
  # slowThreshold: 100ms             # report a member as slow if its latency stays above this for 30 s
  # moveSlowLeader: false            # by default, leadership moves from a slow leader to a faster member

# Scheduled snapshots, each verified with a test restore. Remove this section to disable them.
snapshots:
  every: ${templateSnapshots.every}                          # cluster-wide interval; the nodes take turns
  keep: ${templateSnapshots.keep}                            # number of verified snapshots to keep on each node
  maxAge: 30d                        # delete older snapshots, except each node's newest verified snapshot
  continuous: ${templateSnapshots.continuous}                   # also archive every write, to restore to any point in time; needs etcd 3.4 or later
  # dir: /var/backups/etcd           # on each node; defaults to a location in the agent's state directory
  minFreeBytes: 1GiB                 # disk space that must remain free during a snapshot and its test restore
  # To upload an encrypted copy of each snapshot, uncomment this and apply it with --recovery-file recovery.txt:
  # s3:
  #   endpoint: https://s3.eu-central-1.amazonaws.com
  #   region: eu-central-1
  #   bucket: example-etcd-backups
  #   credentialsFile: /etc/etcd-coordinator/s3-credentials   # on this host; never put keys in the topology
  #   keep: 30                       # number of snapshots to keep in the bucket

# Automatic defragmentation and recovery from a full database. Remove this section to disable both.
maintenance:
  minReclaimableBytes: 100MiB        # defragment a member once this much space can be reclaimed,
  minReclaimablePercent: 50          # provided that it is at least this share of the database file
  emergencyRetention: auto           # near the quota, keep 1000 revisions, or none if they fill it; remove to never compact
  # Restrict routine defragmentation to a window. Clusters of one or two members need one.
  # window: { days: [sat, sun], from: "22:00", to: "04:00", timeZone: Europe/Berlin }

# To have the agents post a message after a repair and when a person is needed, uncomment this:
# webhook:
#   urlFile: /etc/etcd-coordinator/webhook-url   # on this host; the URL is a secret

# Certificate settings. key and names use cfssl syntax.
pki:
  key: { algo: rsa, size: 4096 }     # or { algo: ecdsa, size: 256 }, which is much faster to generate
  names: [{ O: etcd }]               # certificate subject; accepts C, ST, L, O and OU
  expiry: 3650d
  # defaultHosts: []                 # omit the node name, localhost and 127.0.0.1 from server certificates
  # To use an existing CA for clients and servers, set cert to its chain, from the signing CA to the root:
  # etcdCa: { cert: company-ca.pem, key: /root/company-ca-key.pem }
  # etcdCa: { cert: company-ca.pem, signer: [/usr/local/bin/sign-for-etcd] }   # sign with an external program
  # To use existing cfssl files instead of key, names and expiry, give their paths relative to this file:
  # caCsr: etcd-root-ca-csr.json
  # csr: etcd-csr.json
  # config: etcd-gencert.json
  # profile: kubernetes              # profile in config; if omitted, uses default or the only suitable profile
`;
