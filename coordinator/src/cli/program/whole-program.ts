/** Assembles the full CLI. Used by main.ts and to generate the man page and shell completions. */

import { adoptCommands } from './adopt-commands.js';
import { auditCommands } from './audit-commands.js';
import { backupCommands } from './backup-commands.js';
import { accessCommands, certificateCommands } from './certificate-commands.js';
import { clusterCommands } from './cluster-commands.js';
import { dataCommands } from './data-commands.js';
import { etcdCommands } from './etcd-commands.js';
import { healingCommands } from './healing-commands.js';
import { arrangeHelp } from './help-texts.js';
import { maintenanceCommands } from './maintenance-commands.js';
import { memberCommands } from './member-commands.js';
import { migrateCommands } from './migrate-commands.js';
import { monitoringCommands } from './monitoring-commands.js';
import { playgroundCommands } from './playground-commands.js';
import { exitCodeOf, program } from './program.js';
import { recoveryCommands } from './recovery-commands.js';
import { restoreCommands } from './restore-commands.js';
import { snapshotCommands } from './snapshot-commands.js';
import { stateCommands } from './state-commands.js';
import { uiCommands } from './ui-commands.js';
import { webhookCommands } from './webhook-commands.js';

clusterCommands();
etcdCommands();
certificateCommands();
accessCommands();
memberCommands();
healingCommands();
snapshotCommands();
restoreCommands();
migrateCommands();
dataCommands();
maintenanceCommands();
recoveryCommands();
stateCommands();
backupCommands();
auditCommands();
webhookCommands();
monitoringCommands();
adoptCommands();
uiCommands();
playgroundCommands();
arrangeHelp(program);

export { exitCodeOf, program };
