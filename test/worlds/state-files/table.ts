/**
 * Every state file, by the outcome of damage to it. Paths are relative to the state directory. A file that the test cluster
 * lacks is created with damaged content.
 */

const operation = '5f0d8a52-9d0e-4c3f-8f3e-3a0f5e1c2b7a';

export const coordinatorFiles = {
  /** `status` names the file, and the remedy copies it from an export. */
  restored: [
    'cluster.yaml',
    'bootstrap.json',
    'bootstrap.lost.json',
    'before-adoption.json',
    'backup-key.json',
    's3-owner.json',
    'state-versions.json',
    'admin/etcd-client.pem',
    'admin/etcd-client-key.pem',
    'admin/etcd-login',
    'admin/user-app.json',
    'ca/agent-ca.pem',
    'ca/agent-ca-key.pem',
    'ca/agent-ca-chain.pem',
    'ca/etcd-root-ca.pem',
    'ca/etcd-root-ca-key.pem',
    'ca/etcd-root-ca-chain.pem',
    'ca/peer-ca.pem',
    'ca/peer-ca-key.pem',
    'ca/peer-ca-chain.pem',
    'ca/adopted.json',
    'ca/issued.json',
    'ca/ledger.json',
    'ca/monitors.json',
    'ca/own.json',
    'ca/rotation.json',
    'ca/standby-keys.json',
    'link/coordinator.pem',
    'link/coordinator-key.pem',
    'nodes/etcd0.json',
  ],
  /** `status` names the file, and the remedy moves it aside. */
  discarded: [
    'admin/auth.json',
    'admin/etcd-client-next-key.pem',
    `bootstrap.before-${operation}.json`,
    `bootstrap.etcd-before-${operation}.json`,
    'commit.json',
    'migration.json',
    'snapshots.json',
    `survivors/${operation}/grade.json`,
    `survivors/${operation}/pending.json`,
    'tokens/etcd0.json',
  ],
  /** Commands keep working. */
  tolerated: [
    'admin/etcd-login-since',
    'audit.jsonl',
    'backup-receipt.json',
    'converge-file',
    'local-receipt.json',
    'revocation-restarts.json',
  ],
};

export const agentFiles = {
  /** The agent restores its copy from etcd's file. */
  restored: [
    'certificates/etcd.crl',
    'certificates/etcd.pem',
    'certificates/etcd-root-ca.pem',
    'certificates/peer.crl',
    'certificates/peer.pem',
    'certificates/peer-ca.pem',
    'keys/etcd-key.pem',
    'keys/peer-key.pem',
  ],
  /** `etcd-agent status` names the file, and the remedy moves it aside. */
  discarded: [
    'adoption/journal.json',
    'certificates/ca-key-files.json',
    'data-dir.json',
    'healing.json',
    'join-token',
    'keys/s3.json',
    'package-install.json',
    'pending-enrolment.json',
    'positions.json',
    'repair.json',
    'trial.json',
  ],
  /** The remedy also names the coordinator command that replaces the file. */
  resent: [
    'certificates/etcd-client.pem',
    'identity.json',
    'keys/etcd-client-key.pem',
    'keys/etcd-login',
    'keys/webhook.json',
    'member-spec.json',
  ],
  /** The agent does not start, because it could run a second etcd. */
  supervisor: ['process.json'],
  /** The agent starts and keeps working. */
  tolerated: [
    'boot-permit',
    'certificates/running-authorities.json',
    'coordinator.state',
    'coordinator-state.json',
    'dependent-units.json',
    'cluster-outages.json',
    'disk-rollback.json',
    'drain.json',
    'dispute.json',
    'events.jsonl',
    'backup-owner.json',
    'independence.json',
    'kept-copies.json',
    'keys/etcd-client-next-key.pem',
    'keys/etcd-next-key.pem',
    'keys/peer-next-key.pem',
    'lost-writes.json',
    'undecided-snapshots.json',
    'outages.json',
    'new-coordinator.json',
    'replaced-backups.json',
    'reserve',
    'retirement.json',
    'scrub.json',
    'served-version',
    'snapshot-directories.json',
    'snapshot-mount.json',
    'zeroed-values.json',
    'snapshot-history.json',
    'snapshots/old.defect.json',
    'snapshots/old.snapshot.json',
    'snapshots/tested.json',
    'unchecked-alarm',
    'uploads.json',
    'webhook.json',
    'written-files.json',
  ],
};

/** Tolerated files whose names vary. */
export const generatedNames = /^(etcd\.log.*|timeline\/.*)$/;

/** Neither program runs until a damaged lock file is removed. */
export const lockName = /^(agent\.)?lock\.\d+$/;
