/**
 * Maps each command to its handler, which is loaded only when the command runs. The table is separate from the
 * definitions because the handlers import their option types from there.
 */
import type { CommandContext } from '../../base/context.js';
import type { CommandView } from '../../base/view.js';
import type { CliOptions, CommandName } from '../definitions/index.js';

type Handler<Name extends CommandName> = (
  context: CommandContext,
  options: CliOptions<Name>,
) => Promise<CommandView>;

export const commandHandlers: {
  readonly [Name in CommandName]: (options: CliOptions<Name>) => Promise<Handler<Name>>;
} = {
  template: async () => (await import('../commands/setup/template.js')).templateHandler,
  init: async () => (await import('../commands/setup/init.js')).initHandler,
  install: async () => (await import('../commands/setup/install.js')).installHandler,
  token: async () => (await import('../commands/setup/token.js')).tokenHandler,
  'etcd install': async () => (await import('../commands/setup/etcd-install.js')).etcdInstallHandler,
  check: async () => (await import('../commands/setup/check.js')).checkHandler,
  bootstrap: async () => (await import('../commands/setup/bootstrap.js')).bootstrapHandler,
  topology: async () => (await import('../commands/setup/topology.js')).topologyHandler,
  apply: async ({ noConverge, noRestart }) =>
    !noConverge && !noRestart
      ? (await import('../commands/change/converge.js')).convergeHandler
      : (await import('../commands/change/apply.js')).applyHandler,
  destroy: async () => (await import('../commands/setup/destroy.js')).destroyHandler,
  env: async () => (await import('../offline/env-command.js')).envHandler,
  status: async ({ watch }) =>
    watch
      ? (await import('../commands/inspect/status-watch.js')).watchStatusHandler
      : (await import('../commands/inspect/status.js')).statusHandler,
  ui: async () => (await import('../commands/inspect/ui.js')).uiHandler,
  health: async () => (await import('../commands/inspect/members.js')).healthHandler,
  explain: async () => (await import('../commands/inspect/explain.js')).explainHandler,
  events: async () => (await import('../commands/inspect/events.js')).eventsHandler,
  'monitoring export': async () =>
    (await import('../commands/maintenance/monitoring.js')).monitoringExportHandler,
  'audit list': async () => (await import('../commands/inspect/audit.js')).auditListHandler,
  'audit show': async () => (await import('../commands/inspect/audit.js')).auditShowHandler,
  'webhook test': async () => (await import('../commands/inspect/webhook-test.js')).webhookTestHandler,
  'support-bundle': async () => (await import('../commands/inspect/support-bundle.js')).supportBundleHandler,
  'adopt inspect': async () => (await import('../commands/adopt/adopt-inspect.js')).adoptInspectHandler,
  'adopt take': async () => (await import('../commands/adopt/adopt.js')).adoptTakeHandler,
  'adopt undo': async () => (await import('../commands/adopt/adopt.js')).adoptUndoHandler,
  'adopt finish': async () => (await import('../commands/adopt/adopt.js')).adoptFinishHandler,
  'heal status': async () => (await import('../commands/maintenance/heal.js')).healStatusHandler,
  'heal pause': async () => (await import('../commands/maintenance/heal.js')).healPauseHandler,
  'heal resume': async () => (await import('../commands/maintenance/heal.js')).healResumeHandler,
  'member list': async () => (await import('../commands/inspect/members.js')).memberListHandler,
  'member remove': async () => (await import('../commands/change/member-remove.js')).memberRemoveHandler,
  'member replace': async () => (await import('../commands/change/member-replace.js')).memberReplaceHandler,
  'member move-leader': async () =>
    (await import('../commands/change/member-move-leader.js')).memberMoveLeaderHandler,
  'node accept-disk': async () => (await import('../commands/maintenance/heal.js')).acceptDiskHandler,
  recover: async () => (await import('../commands/recovery/recover.js')).recoverHandler,
  rebuild: async ({ backupOptions }) =>
    backupOptions.length > 0
      ? (await import('../commands/recovery/rebuild-from-backup.js')).rebuildFromBackupHandler
      : (await import('../commands/recovery/rebuild.js')).rebuildHandler,
  'snapshot save': async ({ dataDirs }) =>
    dataDirs.length > 0
      ? (await import('../offline/salvage/salvage-command.js')).salvageHandler
      : (await import('../commands/backup/snapshot-save.js')).snapshotSaveHandler,
  'snapshot fetch': async () => (await import('../commands/backup/snapshot-fetch.js')).snapshotFetchHandler,
  'snapshot upload': async () =>
    (await import('../commands/backup/snapshot-upload.js')).snapshotUploadHandler,
  'snapshot list': async () => (await import('../commands/backup/snapshot-list.js')).snapshotListHandler,
  'snapshot verify': async () => (await import('../offline/verify-command.js')).snapshotVerifyHandler,
  'snapshot prune': async () => (await import('../commands/backup/snapshot-prune.js')).snapshotPruneHandler,
  'backup init': async () => (await import('../commands/backup/backup.js')).backupInitHandler,
  'backup state': async () => (await import('../commands/backup/backup.js')).backupStateHandler,
  'backup verify': async () => (await import('../commands/backup/backup-verify.js')).backupVerifyHandler,
  restore: async () => (await import('../commands/recovery/restore.js')).restoreHandler,
  'restore undo': async () => (await import('../commands/recovery/restore.js')).restoreUndoHandler,
  migrate: async () => (await import('../commands/adopt/migrate.js')).migrateHandler,
  'state export': async () => (await import('../commands/backup/state.js')).exportStateHandler,
  'state import': async () => (await import('../commands/backup/state.js')).importStateHandler,
  'state refresh': async () => (await import('../commands/backup/state.js')).refreshStateHandler,
  'certs check': async () => (await import('../commands/security/certs.js')).certsCheckHandler,
  'certs renew': async () => (await import('../commands/security/certs.js')).certsRenewHandler,
  'certs client': async () => (await import('../commands/security/clients.js')).certsClientHandler,
  'certs list': async () => (await import('../commands/security/clients.js')).certsListHandler,
  'certs revoke': async () => (await import('../commands/security/revoke.js')).certsRevokeHandler,
  'certs rotate-ca': async () => (await import('../commands/security/rotate-ca.js')).rotateCaHandler,
  'auth status': async () => (await import('../commands/security/auth.js')).authStatusHandler,
  'auth enable': async () => (await import('../commands/security/auth.js')).authEnableHandler,
  'auth disable': async () => (await import('../commands/security/auth.js')).authDisableHandler,
  restart: async () => (await import('../commands/change/restart.js')).restartHandler,
  upgrade: async () => (await import('../commands/change/upgrade.js')).upgradeHandler,
  'data list': async () => (await import('../commands/data/data-read.js')).dataListHandler,
  'data get': async () => (await import('../commands/data/data-read.js')).dataGetHandler,
  'data log': async () => (await import('../commands/data/data-log.js')).dataLogHandler,
  'data top': async () => (await import('../commands/data/data-top.js')).dataTopHandler,
  'data delete': async () => (await import('../commands/data/data-delete.js')).dataDeleteHandler,
  'data restore': async () => (await import('../commands/data/data-restore.js')).dataRestoreHandler,
  compact: async () => (await import('../commands/maintenance/compact.js')).compactHandler,
  defrag: async () => (await import('../commands/maintenance/defrag.js')).defragHandler,
  quota: async () => (await import('../commands/maintenance/quota.js')).quotaHandler,
  'quota set': async () => (await import('../commands/maintenance/quota.js')).quotaSetHandler,
  'alarm list': async () => (await import('../commands/maintenance/alarm.js')).alarmListHandler,
  'alarm disarm': async () => (await import('../commands/maintenance/alarm.js')).alarmDisarmHandler,
  'playground up': async () => (await import('../playground/commands/playground.js')).playgroundUpHandler,
  'playground status': async () =>
    (await import('../playground/commands/playground.js')).playgroundStatusHandler,
  'playground break': async () =>
    (await import('../playground/commands/playground-break.js')).playgroundBreakHandler,
  'playground down': async () => (await import('../playground/commands/playground.js')).playgroundDownHandler,
  'playground demo': async () => (await import('../playground/demo.js')).runPlaygroundDemo,
};
