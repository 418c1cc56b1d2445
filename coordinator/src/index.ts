/**
 * Library entry point. Lets tests prepare a state directory in-process instead of spawning the CLI for every test
 * cluster.
 */

/** Lazily loads the commands that need only the state directory. */
export const loadOfflineCommands = async () => ({
  ...(await import('./cli/offline/env-command.js')),
  ...(await import('./cli/commands/setup/init.js')),
  ...(await import('./cli/commands/setup/token.js')),
});

/** Lets tests seal a damaged state, as earlier releases did. */
export const loadStateEncryption = () => import('./store/state/state-encryption.js');

/** Lazily loads the commands that the simulator runs. */
export const loadCoordinatorCore = () => import('./cli/core.js');

/** Lazily loads the code that decides what an archive can restore. Used by the simulation of the log archive. */
export const loadRecoveryWindows = async () => ({
  ...(await import('./operations/backup/history/bucket-log.js')),
  ...(await import('./operations/backup/history/plan/recovery-windows.js')),
});

/** Lazily loads the code that evaluates backups and certificates, for the simulated decade. */
export const loadBackupStatus = async () => ({
  ...(await import('./cluster/status/backups/gather-uploads.js')),
  ...(await import('./cluster/status/backups/scheduled-snapshots.js')),
  ...(await import('./cluster/status/backups/uploaded-snapshots.js')),
  ...(await import('./cluster/status/security/certificates.js')),
  ...(await import('./operations/backup/snapshots/sources/newest-first.js')),
  ...(await import('./store/ca/plan/renewal.js')),
});

/** Lazily loads the server of `coordinator ui`, for tests of the page without a cluster. */
export const loadUiServer = async () => ({
  ...(await import('./cli/ui/server.js')),
  ...(await import('./cli/ui/assets.js')),
});

/** Lazily loads the code behind `status`, so that tests can record the facts of an incident and replay them. */
export const loadStatusViews = async () => ({
  ...(await import('./cli/output/explain.js')),
  ...(await import('./cli/output/status.js')),
  ...(await import('./cli/status/live-cluster.js')),
  ...(await import('./cli/status/observer.js')),
  ...(await import('./cli/status/status-document.js')),
  ...(await import('./cluster/status/diagnose.js')),
  ...(await import('./cluster/status/gather.js')),
  ...(await import('./cluster/record/open-cluster.js')),
});

/** Lazily loads sample documents, for tests of the page without a cluster. */
export const loadLiveSamples = async () => (await import('./testing/live-samples.js')).liveSamples;

/** Lazily loads the generator of the Prometheus files, so that their rules can be tested without a cluster. */
export const loadMonitoringFiles = () => import('./operations/maintenance/monitoring/generated-files.js');

/** Lazily loads the code that prints and plans the undo of a delete, for its property test. */
export const loadDeleteUndo = async () => ({
  ...(await import('./cli/commands/data/data-log.js')),
  ...(await import('./operations/data/history/plan/undo.js')),
  ...(await import('./operations/data/keys/key-difference.js')),
  ...(await import('./operations/data/keys/plan/restore-plan.js')),
});

/** Lazily loads the download of etcd, which the release workflow tries against the real server. */
export const loadReleaseDownload = async () => ({
  ...(await import('./base/temporary-directories.js')),
  fetchRelease: (await import('./operations/install-etcd/fetch-release.js')).fetchRelease,
});

export { silentContext } from './base/context.js';
export type { ClusterRecord } from './cli/core.js';
export type * from './cluster/live/document.js';
