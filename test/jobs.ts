/**
 * The test manifest. Every test file belongs to a suite, is a job of its own, or is opt-in.
 * test/unit/jobs.test.ts fails if a file is in none of these, or in more than one.
 */

/** The `unit` suite of `npm test`: the matching files that no other list names. */
export const unitTests = [
  '{agent,coordinator,packages/*}/src/**/*.test.ts',
  'test/unit/**/*.test.ts',
  'scripts/**/*.test.mjs',
  'packaging/{contents,let-etcd-start}.test.mjs',
];

/** The `core` suite of `npm test`, which starts real processes and a real cluster. */
export const coreTests = [
  'packages/platform/src/process/file-lock.test.ts',
  'packages/platform/src/link/link.test.ts',
  'packages/platform/src/supervisor/services-process.test.ts',
  'test/integration/newest-version.test.ts',
];

/** The `slow` suite of the gate: unit tests and simulations that use too much CPU time for `npm test`. */
export const slowTests = [
  'test/worlds/**/*.test.ts',
  'agent/src/**/{takeover,plan-heal.properties}.test.ts',
  '{coordinator,packages/*}/src/**/{company-ca,interop,round-trip,state-encryption,typed-topology}.test.ts',
  'packaging/compiled.test.mjs',
  'scripts/setup/{compiled-code,prepare}.test.mjs',
];

/** `npm run test:all` runs each suite as one job. `lint` is `npm run lint`, and the others are Vitest projects. */
export const suiteSeconds = { lint: 60, unit: 400, core: 60, slow: 700 } as const;

/** The suites that the gate adds to `npm test`. */
export const gateSuites = ['lint', 'slow'];

/** The jobs that `.ci/run` runs for every change. A test limits their total duration, so a new job displaces another. */
export const gateJobs = [
  // Access
  'test/integration/authentication.test.ts',
  'test/integration/revocation.test.ts',
  'test/integration/rotate-ca.test.ts',
  'test/integration/trust-enrolment.test.ts',
  'test/integration/trust-link.test.ts',
  'test/integration/trust-secrets.test.ts',
  // Healing
  'packages/etcd/src/real-etcd-membership.test.ts',
  'packages/etcd/src/real-etcd-wal.test.ts',
  'test/integration/compare-keyspaces.test.ts',
  'test/integration/consistency.test.ts',
  'test/integration/damaged-database.test.ts',
  'test/integration/disputes.test.ts',
  'test/integration/forked-log.test.ts',
  'test/integration/heal-address.test.ts',
  'test/integration/heal-process.test.ts',
  'test/integration/heal-quorum.test.ts',
  'test/integration/member-commands.test.ts',
  'test/integration/sound-databases.test.ts',
  // Recovery
  'test/integration/data-restore.test.ts',
  'test/integration/kubernetes-undo.test.ts',
  'test/integration/namespace-restore.test.ts',
  'test/integration/point-in-time.test.ts',
  'test/integration/recover-damage.test.ts',
  'test/integration/recover.test.ts',
  'test/integration/restore-routes.test.ts',
  'test/integration/restore-transfer.test.ts',
  'test/integration/restore.test.ts',
  'test/integration/s3-upload.test.ts',
  'test/integration/salvage-directories.test.ts',
  'test/integration/total-loss.test.ts',
  // Changes
  'test/integration/bootstrap-safety.test.ts',
  'test/integration/defrag.test.ts',
  'test/integration/nospace.test.ts',
  'test/integration/previous-format.test.ts',
  'test/integration/rollback.test.ts',
  'test/integration/rolling.test.ts',
  // Hosts
  'test/hosts/adopt-runbook.test.ts',
  'test/hosts/boot.test.ts',
  'test/hosts/healing.test.ts',
  'test/hosts/patroni-restore.test.ts',
  'test/hosts/readme.test.ts',
  // Simulator
  'test/worlds/simulated/every-step.test.ts',
  'test/worlds/simulated/operation-steps.test.ts',
  'test/worlds/simulated/random-seeds.test.ts',
];

/** Emulation is too slow for CI. The SELinux guest (`npm run test:selinux`) is opt-in too, but has no test file. */
export const optInTests = ['test/hosts/arm64.test.ts'];

/**
 * Each job is one test file, with its approximate duration in seconds while three or four jobs share two cores. The durations
 * balance the shards and order the queue. A job selects its etcd and Debian versions through test/support/rotation.ts.
 */
export const jobSeconds: Readonly<Record<string, number>> = {
  'agent/src/backup/snapshots/real-etcd.test.ts': 20,
  'packages/etcd/src/disk/real-etcd-backend.test.ts': 20,
  'packages/etcd/src/edit/real-etcd-edit.test.ts': 20,
  'packages/etcd/src/real-etcd-keys.test.ts': 40,
  'packages/etcd/src/real-etcd-membership.test.ts': 20,
  'packages/etcd/src/real-etcd-wal.test.ts': 20,
  'packages/etcd/src/real-etcd.test.ts': 90,
  'packages/pki/src/interop-rsa.test.ts': 30,
  'packaging/build.test.mjs': 110,
  'packaging/npm.test.mjs': 140,
  'test/hosts/adopt-bad-input.test.ts': 70,
  'test/hosts/adopt-kubernetes.test.ts': 310,
  'test/hosts/adopt-no-ca-key.test.ts': 240,
  'test/hosts/adopt-other-unit.test.ts': 100,
  'test/hosts/adopt-patroni.test.ts': 320,
  'test/hosts/adopt-runbook.test.ts': 160,
  'test/hosts/boot.test.ts': 180,
  'test/hosts/data-safety.test.ts': 110,
  'test/hosts/dependents.test.ts': 150,
  'test/hosts/el-glibc.test.ts': 20,
  'test/hosts/etcd-install.test.ts': 70,
  'test/hosts/habits.test.ts': 250,
  'test/hosts/healing.test.ts': 140,
  'test/hosts/lost-cluster.test.ts': 150,
  'test/hosts/lost-coordinator.test.ts': 200,
  'test/hosts/names.test.ts': 160,
  'test/hosts/node-status.test.ts': 130,
  'test/hosts/ordinary-year.test.ts': 900,
  'test/hosts/packages.test.ts': 160,
  'test/hosts/patroni-restore.test.ts': 240,
  'test/hosts/patroni.test.ts': 180,
  'test/hosts/readme.test.ts': 110,
  'test/hosts/rounds.test.ts': 90,
  'test/hosts/sandbox.test.ts': 170,
  'test/hosts/scenarios.test.ts': 120,
  'test/hosts/ssh-install.test.ts': 60,
  'test/hosts/systemd.test.ts': 110,
  'test/hosts/timers.test.ts': 70,
  'test/hosts/traces.test.ts': 20,
  'test/hosts/tutorial.test.ts': 170,
  'test/hosts/units.test.ts': 190,
  'test/hosts/upgrade.test.ts': 100,
  'test/integration/archive-lag.test.ts': 40,
  'test/integration/authentication.test.ts': 20,
  'test/integration/bootstrap-reset.test.ts': 70,
  'test/integration/bootstrap-safety.test.ts': 60,
  'test/integration/bootstrap-state.test.ts': 30,
  'test/integration/bootstrap-topologies.test.ts': 40,
  'test/integration/careless-certificates.test.ts': 280,
  'test/integration/careless.test.ts': 110,
  'test/integration/certificates.test.ts': 150,
  'test/integration/cipher-suites.test.ts': 40,
  'test/integration/client-certificates.test.ts': 150,
  'test/integration/clients.test.ts': 50,
  'test/integration/company-ca-faults.test.ts': 90,
  'test/integration/consistency-activities.test.ts': 70,
  'test/integration/compare-keyspaces.test.ts': 10,
  'test/integration/consistency.test.ts': 100,
  'test/integration/converge-route.test.ts': 90,
  'test/integration/converge.test.ts': 190,
  'test/integration/damaged-backups.test.ts': 80,
  'test/integration/data-restore.test.ts': 30,
  'test/integration/damaged-database.test.ts': 110,
  'test/integration/data-maintenance.test.ts': 60,
  'test/integration/data-top.test.ts': 80,
  'test/integration/defrag.test.ts': 110,
  'test/integration/disk-budget.test.ts': 50,
  'test/integration/etcd-install.test.ts': 30,
  'test/integration/power-cut.test.ts': 40,
  'test/integration/previous-format.test.ts': 130,
  'test/integration/grow.test.ts': 160,
  'test/integration/heal-address.test.ts': 10,
  'test/integration/forced-cluster.test.ts': 90,
  'test/integration/forked-log.test.ts': 120,
  'test/integration/heal-data.test.ts': 60,
  'test/integration/disputes.test.ts': 100,
  'test/integration/heal-five.test.ts': 60,
  'test/integration/heal-blocked.test.ts': 50,
  'test/integration/heal-interrupted.test.ts': 50,
  'test/integration/heal-partition.test.ts': 50,
  'test/integration/heal-process.test.ts': 90,
  'test/integration/heal-quorum.test.ts': 120,
  'test/integration/input-cli.test.ts': 30,
  'test/integration/input-hosts.test.ts': 70,
  'test/integration/input-interrupt.test.ts': 50,
  'test/integration/inspect.test.ts': 20,
  'test/integration/install-packages.test.ts': 10,
  'test/integration/kube-apiserver.test.ts': 120,
  'test/integration/kubernetes-undo.test.ts': 250,
  'test/integration/namespace-restore.test.ts': 35,
  'test/integration/large-history.test.ts': 160,
  'test/integration/live.test.ts': 30,
  'test/integration/lost-cluster.test.ts': 80,
  'test/integration/lost-coordinator.test.ts': 120,
  'test/integration/maintenance.test.ts': 120,
  'test/integration/manual.test.ts': 160,
  'test/integration/member-commands.test.ts': 60,
  'test/integration/member-reader.test.ts': 10,
  'test/integration/metrics.test.ts': 70,
  'test/integration/migrate.test.ts': 50,
  'test/integration/mixed-versions.test.ts': 70,
  'test/integration/model.test.ts': 40,
  'test/integration/monitoring-export.test.ts': 20,
  'test/integration/move-leader.test.ts': 80,
  'test/integration/network-faults.test.ts': 150,
  'test/integration/move.test.ts': 80,
  'test/integration/node-versions.test.ts': 30,
  'test/integration/nospace-auth.test.ts': 70,
  'test/integration/nospace.test.ts': 130,
  'test/integration/older-agents.test.ts': 70,
  'test/integration/operator-requests.test.ts': 150,
  'test/integration/own-ca.test.ts': 130,
  'test/integration/page-samples.test.ts': 20,
  'test/integration/page.test.ts': 70,
  'test/integration/pairs-rotating.test.ts': 180,
  'test/integration/pairs.test.ts': 40,
  'test/integration/password-login.test.ts': 40,
  'test/integration/plaintext-operations.test.ts': 40,
  'test/integration/plaintext.test.ts': 85,
  'test/integration/playground.test.ts': 60,
  'test/integration/undo.test.ts': 110,
  'test/integration/log-end.test.ts': 110,
  'test/integration/point-in-time.test.ts': 100,
  'test/integration/prometheus-rules.test.ts': 40,
  'test/integration/prometheus.test.ts': 170,
  'test/integration/readdress.test.ts': 40,
  'test/integration/recover-older-agent.test.ts': 130,
  'test/integration/recover-damage.test.ts': 110,
  'test/integration/recover.test.ts': 120,
  'test/integration/rehearsal.test.ts': 30,
  'test/integration/remote-snapshots.test.ts': 40,
  'test/integration/renamed-device.test.ts': 30,
  'test/integration/replay.test.ts': 90,
  'test/integration/restore-unreachable.test.ts': 80,
  'test/integration/restore-faults.test.ts': 80,
  'test/integration/restore-locks.test.ts': 50,
  'test/integration/restore-routes.test.ts': 90,
  'test/integration/restore-transfer.test.ts': 35,
  'test/integration/restore-version.test.ts': 140,
  'test/integration/restore.test.ts': 45,
  'test/integration/resume.test.ts': 100,
  'test/integration/revocation.test.ts': 90,
  'test/integration/rollback.test.ts': 160,
  'test/integration/rolling.test.ts': 180,
  'test/integration/rotate-ca.test.ts': 60,
  'test/integration/running-damage.test.ts': 70,
  'test/integration/s3-client.test.ts': 25,
  'test/integration/s3-histories.test.ts': 80,
  'test/integration/s3-log.test.ts': 85,
  'test/integration/s3-proxy.test.ts': 80,
  'test/integration/s3-replay.test.ts': 210,
  'test/integration/s3-upload.test.ts': 55,
  'test/integration/status-conditions.test.ts': 20,
  'test/integration/salvage-directories.test.ts': 35,
  'test/integration/salvage-sample.test.ts': 50,
  'test/integration/saturated.test.ts': 80,
  'test/integration/scenarios.test.ts': 90,
  'test/integration/slow-members.test.ts': 180,
  'test/integration/slow-quorum.test.ts': 50,
  'test/integration/snapshot-fetch.test.ts': 40,
  'test/integration/snapshots.test.ts': 50,
  'test/integration/sound-databases.test.ts': 30,
  'test/integration/stale-state.test.ts': 60,
  'test/integration/stalled-disk.test.ts': 30,
  'test/integration/state-files.test.ts': 35,
  'test/integration/status-writes.test.ts': 20,
  'test/integration/tls-advice.test.ts': 180,
  'test/integration/total-loss.test.ts': 140,
  'test/integration/trust-enrolment.test.ts': 35,
  'test/integration/trust-link.test.ts': 10,
  'test/integration/trust-secrets.test.ts': 20,
  'test/integration/tutorial.test.ts': 20,
  'test/integration/upgrade-paths.test.ts': 250,
  'test/integration/upgrade.test.ts': 260,
  'test/integration/versions.test.ts': 100,
  'test/integration/wal-dir.test.ts': 85,
  'test/integration/webhook.test.ts': 60,
  'test/integration/verify-without-state.test.ts': 10,
  'test/integration/wrong-snapshot.test.ts': 100,
  'test/worlds/simulated/every-step.test.ts': 35,
  'test/worlds/simulated/operation-steps.test.ts': 90,
  'test/worlds/simulated/planted-bugs.test.ts': 130,
  'test/worlds/simulated/random-seeds.test.ts': 20,
  'test/worlds/simulated/scenarios-without-learners.test.ts': 30,
};

/** The files of each Vitest project that is not a suite. A file belongs to the first project that matches it. */
const projectFiles = {
  /** Depends on the latency of real etcd, or saturates the machine, so no other job runs at the same time. */
  timed: /^test\/integration\/(model|saturated|slow-members)\./,
  /** Boots systemd containers. */
  hosts: /^test\/hosts\//,
  /** Starts real processes, so it must not run at a low CPU priority. */
  integration: /^test\/integration\/|\/real-etcd|^packaging\//,
} as const;

/** A `compute` job, such as a simulation, needs only CPU time. */
export type JobProject = keyof typeof projectFiles | 'compute';

export type TestSuite = keyof typeof suiteSeconds;

/** @param file a job or an opt-in test */
export function vitestProjectOf(file: string): JobProject {
  const projects = Object.keys(projectFiles) as (keyof typeof projectFiles)[];
  return projects.find((project) => projectFiles[project].test(file)) ?? 'compute';
}
