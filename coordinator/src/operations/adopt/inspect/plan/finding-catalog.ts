/** The findings of `adopt inspect`. IDs are part of the JSON output, so never rename one. */
import { describeKnownMinors } from '@etcd-agent/etcd';

export const findingSeverities = ['critical', 'warning', 'info'] as const;

type Entry = readonly [severity: (typeof findingSeverities)[number], consequence: string, fix?: string];

const catalog = {
  noQuorum: [
    'critical',
    'The cluster rejects writes and linearizable reads.',
    'Start the stopped members, and check the network between them.',
  ],
  memberUnhealthy: [
    'critical',
    'The cluster tolerates one failure fewer than its size suggests.',
    "Check the member's etcd log.",
  ],
  memberUnstarted: [
    'critical',
    'A voter counts toward quorum even if it has never started.',
    'Start the member, or remove it with etcdctl member remove.',
  ],
  memberNotChecked: [
    'warning',
    "The member's health and version are unknown.",
    'Add a URL that reaches the member to --endpoints, with credentials that it accepts.',
  ],
  endpointUnusable: [
    'warning',
    'Clients that use this URL fail or wait for a timeout.',
    'Correct the URL, or remove it from the client configuration.',
  ],
  otherCluster: [
    'critical',
    'Clients that use both clusters read and write two different data sets.',
    'Remove the URL from the client configuration, and back up both clusters before changing either.',
  ],
  separateServers: [
    'critical',
    'The servers do not replicate, so each has its own data. They were started with the same peer URL, usually the default.',
    'Back up each server, decide which has the correct data, and point the clients and --endpoints only at that one.',
  ],
  learner: [
    'warning',
    'A learner does not vote or serve ordinary requests.',
    'Run etcdctl member promote once it has caught up, or remove it.',
  ],
  noFaultTolerance: ['warning', 'The cluster stops if any voter fails.', 'Run three or five voters.'],
  evenVoters: ['info', 'The last voter adds no fault tolerance.', 'Run an odd number of voters.'],
  alarm: [
    'critical',
    'etcd rejects writes while an alarm is active.',
    'Replace the corrupt member, then run etcdctl alarm disarm.',
  ],
  databaseNearQuota: [
    'warning',
    'At the quota, etcd raises NOSPACE and rejects writes.',
    'Compact and defragment the database, or raise quota-backend-bytes.',
  ],
  historyNotCompacted: [
    'warning',
    'Every write adds to the key history until etcd raises NOSPACE.',
    'Set auto-compaction-retention, for example to 8h. After the adoption, the topology key is etcd.autoCompactionRetention.',
  ],
  versionUnsafe: [
    'critical',
    'Members can silently diverge and lose acknowledged writes.',
    'Upgrade to the latest patch release of this minor version.',
  ],
  versionUnsupported: ['warning', `etcd-agent supports only etcd ${describeKnownMinors()}.`],
  versionAuthBypass: [
    'warning',
    'Known vulnerabilities let clients bypass some permission checks.',
    'Upgrade etcd, one minor version at a time.',
  ],
  versionsDiffer: [
    'warning',
    'Members behave differently, and the cluster uses only the features of the oldest.',
    'Finish the upgrade.',
  ],
  v2Keys: [
    'warning',
    'Snapshots omit v2 keys, and etcd 3.6 does not start while any exist.',
    'Move the applications to the v3 API, then delete the v2 keys.',
  ],
  v2Api: [
    'warning',
    'v3 authentication does not protect the v2 API, and etcd 3.6 removes that API.',
    'Set enable-v2 to false when no application uses it.',
  ],
  nameMismatch: [
    'warning',
    'An operator who goes by name can remove or wipe the wrong member.',
    'Identify members by peer URL, and give each etcd a unique name that matches its host.',
  ],
  nameDiffersFromHost: ['info', 'The member list does not show which host this member runs on.'],
  localUrlAdvertised: [
    'warning',
    'Clients that discover endpoints from the member list connect to their own host.',
    "Set advertise-client-urls to the host's address.",
  ],
  patroniConflict: ['warning', 'PostgreSQL can become read-only, or lose its automatic failover.'],
  patroniSettings: ['info', 'PostgreSQL depends on etcd more than it needs to.'],
  notChecked: ['info', 'This report may be incomplete.'],
  openAccess: [
    'critical',
    'Anyone who can reach the port can read, change and delete every key.',
    'Give the clients certificates and require them on every client port, or enable authentication.',
  ],
  authenticationDisabled: [
    'info',
    'Every client that can connect has full access to all keys.',
    'Create users and roles, then run etcdctl auth enable.',
  ],
  plaintextClient: [
    'warning',
    'Keys, values and passwords are unencrypted, and the port checks no client certificate.',
    'Move the clients to https, then remove the http URL.',
  ],
  plaintextPeer: [
    'critical',
    'Anyone who can reach the port can act as a member, and replicated data is unencrypted.',
    'Use https peer URLs with peer-client-cert-auth. Until then, restrict the port with a firewall.',
  ],
  plaintextMetrics: ['info', 'Anyone who can reach the port can read metrics and health, but no keys.'],
  clientCertificateOptional: [
    'info',
    'Only passwords protect this port.',
    'Set client-cert-auth and trusted-ca-file.',
  ],
  peerCertificateOptional: [
    'critical',
    'Anyone who can reach the port can act as a member.',
    'Set peer-client-cert-auth and peer-trusted-ca-file.',
  ],
  certificateExpired: [
    'critical',
    'New connections that verify this certificate fail.',
    'Renew the certificate.',
  ],
  certificateExpiring: [
    'warning',
    'New connections will fail when the certificate expires.',
    'Renew the certificate.',
  ],
  sharedCertificate: [
    'warning',
    'A key stolen from one host impersonates all of them, and cannot be revoked for that host alone.',
    'Issue a separate key and certificate to each member.',
  ],
  sharedCa: [
    'warning',
    'Unless peer-cert-allowed-cn or peer-cert-allowed-hostname is set, any client certificate can act as a member.',
    'Issue peer certificates from a separate CA.',
  ],
  hostNotInspected: [
    'warning',
    "The host's configuration and files were not checked.",
    'Install and start the agent on the host.',
  ],
  etcdNotRunning: [
    'warning',
    "The member's configuration and files were not checked.",
    'Start etcd, or correct the address in the topology.',
  ],
  severalEtcds: [
    'warning',
    'They compete for the disk and fail together. An agent manages only one etcd per host.',
    'Move the other etcd to a different host.',
  ],
  hostInOtherCluster: [
    'critical',
    "This etcd does not hold the inspected cluster's data.",
    'Check --endpoints and the topology. Back up the data before changing this host.',
  ],
  stackedControlPlane: [
    'warning',
    'etcd-agent cannot manage this member: kubeadm rewrites its manifest and certificates on upgrades, and changes the membership on join and reset.',
    'Keep managing it with kubeadm, or move Kubernetes to an external etcd cluster: see docs/guides/migrate.md#kubeadm.',
  ],
  noServiceManager: [
    'warning',
    'etcd may not start again after a crash or a reboot.',
    'Run etcd as a systemd service.',
  ],
  runsAsRoot: [
    'warning',
    'A vulnerability in etcd gives control of the host.',
    'Run etcd as a dedicated user that owns the data directory.',
  ],
  fileChanged: [
    'warning',
    'etcd still uses the old contents, so the next restart changes its behavior. This report shows the new contents.',
    'Review the change, then restart the members one at a time.',
  ],
  settingIgnored: [
    'warning',
    'Editing these settings has no effect.',
    'Remove them, or set them where etcd reads them.',
  ],
  settingsDiffer: [
    'warning',
    'Behavior depends on which member leads or serves a request.',
    'Use the same value on every member.',
  ],
  settingUnsafe: [
    'critical',
    'A crash or a restart can lose data or split the cluster.',
    'Remove the setting before etcd restarts.',
  ],
  caKeyOnHost: [
    'critical',
    'Anyone who reads this file can issue certificates that the cluster trusts.',
    'Give etcd a CA of its own whose key is not on the hosts. Other software, such as kube-controller-manager, may still need this file.',
  ],
  keyWorldReadable: [
    'critical',
    'Every user on the host can read the private key.',
    'Restrict the file with chmod 600, and replace the key.',
  ],
  dataDirMode: [
    'warning',
    'Other users on the host may be able to read the database.',
    'Restrict the directory with chmod 700.',
  ],
  dataDirOwner: [
    'warning',
    'Another account controls the data, or etcd depends on extra permissions to write it.',
    'Stop etcd, then chown the directory to the user that runs it.',
  ],
} as const satisfies Record<string, Entry>;

export interface InspectionFinding {
  readonly id: keyof typeof catalog;
  readonly severity: Entry[0];
  /** The member's name, or null if the finding is about the whole cluster. */
  readonly node: string | null;
  readonly message: string;
  readonly consequence: string;
  readonly fix: string | null;
}

export function inspectionFinding(
  id: InspectionFinding['id'],
  node: string | null,
  message: string,
): InspectionFinding {
  const [severity, consequence, fix]: Entry = catalog[id];
  return { id, severity, node, message, consequence, fix: fix ?? null };
}
