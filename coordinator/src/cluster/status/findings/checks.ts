/** Lists the checks that `status` runs. */

import {
  checkConnections,
  checkLatency,
  checkNetwork,
  checkNodes,
  checkQuorum,
  checkReads,
  checkWrites,
} from './availability.js';
import { checkLogArchive, checkSnapshots, checkUploads } from './backups.js';
import {
  checkAdoption,
  checkInterruptedRotation,
  checkLeavingNodes,
  checkMissedEndOfRestore,
  checkPendingRestarts,
  checkRemovedNodes,
  checkRestore,
  checkUnfinishedChange,
  checkVersions,
  resumeChecks,
} from './changes.js';
import { checkConditions } from './conditions.js';
import type { StatusCheck } from './finding.js';
import { checkBlockedRepairs, checkCrashes, checkPauses, checkWebhook } from './healing.js';
import {
  checkBootstrap,
  checkNoSpaceWhileStale,
  checkPartialAdoption,
  checkStaleState,
  checkStateCa,
  checkTlsOutage,
} from './preconditions.js';
import { checkRewrittenFiles } from './rewritten-files.js';
import {
  checkAuthDrift,
  checkCaRotation,
  checkCertificates,
  checkHardening,
  checkTrust,
} from './security.js';
import { checkKeyPermissions, checkRebuild, checkStateBackup, checkStateDamage } from './state-dir.js';
import {
  checkAlarms,
  checkDiskBudgets,
  checkDiskSpace,
  checkLeftSnapshots,
  checkMissedQuota,
  checkNearQuota,
} from './storage.js';

/** Findings appear in this order in the headline, within a section of the page and in the live views. */
export const statusChecks: readonly StatusCheck[] = [
  checkStateDamage,
  checkKeyPermissions,
  checkRebuild,
  checkStateCa,
  checkStaleState,
  checkNoSpaceWhileStale,
  checkBootstrap,
  checkPartialAdoption,
  checkTlsOutage,
  checkNodes,
  checkQuorum,
  checkAlarms,
  checkAdoption,
  checkRestore,
  checkMissedEndOfRestore,
  checkUnfinishedChange,
  checkInterruptedRotation,
  checkMissedQuota,
  checkNearQuota,
  checkReads,
  checkWrites,
  checkLatency,
  checkDiskSpace,
  checkConditions,
  checkLeftSnapshots,
  checkCrashes,
  checkAuthDrift,
  checkTrust,
  checkPauses,
  checkBlockedRepairs,
  checkConnections,
  checkVersions,
  checkPendingRestarts,
  checkRewrittenFiles,
  checkNetwork,
  checkRemovedNodes,
  checkLeavingNodes,
  checkSnapshots,
  checkUploads,
  checkDiskBudgets,
  checkLogArchive,
  checkWebhook,
  checkCertificates,
  checkCaRotation,
  checkHardening,
  checkStateBackup,
];

/** The next steps of these checks come first, in this order. All others follow in the order of `statusChecks`. */
export const stepPriority: readonly StatusCheck[] = [
  checkAlarms,
  // An interrupted change may be the reason that quorum was lost.
  ...resumeChecks,
  checkTrust,
  checkQuorum,
  checkBlockedRepairs,
  checkNearQuota,
  checkAdoption,
  checkConnections,
  checkAuthDrift,
  checkWrites,
  checkRewrittenFiles,
  checkPendingRestarts,
  checkCaRotation,
  checkCertificates,
];
