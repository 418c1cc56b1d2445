/**
 * Maps each command to its handler, which is loaded only when the command runs. The table is separate from the
 * definitions because the handlers import their option types from there.
 */
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import type { CommandName, Options } from '../definitions/index.js';

type Handler<Name extends CommandName> = (context: CommandContext, options: Options<Name>) => Promise<View>;

export const handlers: {
  readonly [Name in CommandName]: (options: Options<Name>) => Promise<Handler<Name>>;
} = {
  template: async () => (await import('../commands/setup/template.js')).template,
  init: async () => (await import('../commands/setup/init.js')).init,
  install: async () => (await import('../commands/setup/install.js')).install,
  token: async () => (await import('../commands/setup/token.js')).token,
  'etcd install': async () => (await import('../commands/setup/etcd-install.js')).etcdInstall,
  check: async () => (await import('../commands/setup/check.js')).check,
  bootstrap: async () => (await import('../commands/setup/bootstrap.js')).bootstrapCommand,
  topology: async () => (await import('../commands/setup/topology.js')).topology,
  apply: async ({ converge }) =>
    converge
      ? (await import('../commands/change/converge.js')).converge
      : (await import('../commands/change/apply.js')).apply,
  env: async () => (await import('../commands/setup/env.js')).env,
  status: async ({ watch }) =>
    watch
      ? (await import('../commands/inspect/status-watch.js')).watchStatus
      : (await import('../commands/inspect/status.js')).status,
  ui: async () => (await import('../commands/inspect/ui.js')).ui,
  health: async () => (await import('../commands/inspect/members.js')).health,
  explain: async () => (await import('../commands/inspect/explain.js')).explain,
  events: async () => (await import('../commands/inspect/events.js')).events,
  'monitoring export': async () => (await import('../commands/upkeep/monitoring.js')).monitoringExport,
  'audit list': async () => (await import('../commands/inspect/audit.js')).auditList,
  'audit show': async () => (await import('../commands/inspect/audit.js')).auditShow,
  'webhook test': async () => (await import('../commands/inspect/webhook-test.js')).webhookTest,
  'support-bundle': async () => (await import('../commands/inspect/support-bundle.js')).supportBundle,
  'adopt inspect': async () => (await import('../commands/adopt/adopt-inspect.js')).adoptInspect,
  'adopt take': async () => (await import('../commands/adopt/adopt.js')).adoptTake,
  'adopt undo': async () => (await import('../commands/adopt/adopt.js')).adoptUndo,
  'adopt finish': async () => (await import('../commands/adopt/adopt.js')).adoptFinish,
  'heal status': async () => (await import('../commands/upkeep/heal.js')).healStatus,
  'heal pause': async () => (await import('../commands/upkeep/heal.js')).healPause,
  'heal resume': async () => (await import('../commands/upkeep/heal.js')).healResume,
  'member list': async () => (await import('../commands/inspect/members.js')).memberList,
  'member remove': async () => (await import('../commands/change/member-remove.js')).memberRemove,
  'member replace': async () => (await import('../commands/change/member-replace.js')).memberReplace,
  'member move-leader': async () =>
    (await import('../commands/change/member-move-leader.js')).memberMoveLeader,
  'node accept-disk': async () => (await import('../commands/upkeep/heal.js')).acceptDisk,
  recover: async () => (await import('../commands/recovery/recover.js')).recover,
  rebuild: async ({ backupOptions }) =>
    backupOptions.length > 0
      ? (await import('../commands/recovery/rebuild-from-backup.js')).rebuildFromBackup
      : (await import('../commands/recovery/rebuild.js')).rebuild,
  'snapshot save': async () => (await import('../commands/backup/snapshot-save.js')).snapshotSave,
  'snapshot fetch': async () => (await import('../commands/backup/snapshot-fetch.js')).snapshotFetch,
  'snapshot upload': async () => (await import('../commands/backup/snapshot-upload.js')).snapshotUpload,
  'snapshot list': async () => (await import('../commands/backup/snapshot-list.js')).snapshotList,
  'snapshot verify': async () => (await import('../commands/backup/snapshot-verify.js')).snapshotVerify,
  'snapshot prune': async () => (await import('../commands/backup/snapshot-prune.js')).snapshotPrune,
  'backup init': async () => (await import('../commands/backup/backup.js')).backupInit,
  'backup state': async () => (await import('../commands/backup/backup.js')).backupState,
  'backup verify': async () => (await import('../commands/backup/backup.js')).backupVerify,
  restore: async () => (await import('../commands/recovery/restore.js')).restore,
  'restore undo': async () => (await import('../commands/recovery/restore.js')).restoreUndo,
  migrate: async () => (await import('../commands/adopt/migrate.js')).migrate,
  'state export': async () => (await import('../commands/backup/state.js')).exportState,
  'state import': async () => (await import('../commands/backup/state.js')).importState,
  'state refresh': async () => (await import('../commands/backup/state.js')).refresh,
  'certs check': async () => (await import('../commands/security/certs.js')).certsCheck,
  'certs renew': async () => (await import('../commands/security/certs.js')).certsRenew,
  'certs client': async () => (await import('../commands/security/clients.js')).certsClient,
  'certs list': async () => (await import('../commands/security/clients.js')).certsList,
  'certs revoke': async () => (await import('../commands/security/revoke.js')).certsRevoke,
  'certs rotate-ca': async () => (await import('../commands/security/rotate-ca.js')).rotateCa,
  'auth status': async () => (await import('../commands/security/auth.js')).authStatus,
  'auth enable': async () => (await import('../commands/security/auth.js')).authEnable,
  'auth disable': async () => (await import('../commands/security/auth.js')).authDisable,
  restart: async () => (await import('../commands/change/restart.js')).restart,
  upgrade: async () => (await import('../commands/change/upgrade.js')).upgrade,
  'data list': async () => (await import('../commands/upkeep/data-read.js')).dataList,
  'data get': async () => (await import('../commands/upkeep/data-read.js')).dataGet,
  'data log': async () => (await import('../commands/upkeep/data-log.js')).dataLog,
  'data top': async () => (await import('../commands/upkeep/data-top.js')).dataTop,
  'data delete': async () => (await import('../commands/upkeep/data-delete.js')).dataDelete,
  'data restore': async () => (await import('../commands/upkeep/data-restore.js')).dataRestore,
  compact: async () => (await import('../commands/upkeep/compact.js')).compact,
  defrag: async () => (await import('../commands/upkeep/defrag.js')).defrag,
  quota: async () => (await import('../commands/upkeep/quota.js')).quota,
  'quota set': async () => (await import('../commands/upkeep/quota.js')).quotaSet,
  'alarm list': async () => (await import('../commands/upkeep/alarm.js')).alarmList,
  'alarm disarm': async () => (await import('../commands/upkeep/alarm.js')).alarmDisarm,
  'playground up': async () => (await import('../playground/commands/playground.js')).playgroundUp,
  'playground status': async () => (await import('../playground/commands/playground.js')).playgroundStatus,
  'playground break': async () =>
    (await import('../playground/commands/playground-break.js')).playgroundBreak,
  'playground down': async () => (await import('../playground/commands/playground.js')).playgroundDown,
  'playground demo': async () => (await import('../playground/demo.js')).demo,
};
