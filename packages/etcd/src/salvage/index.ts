/** Recovers etcd's state from damaged data directories. docs/dev/salvage.md describes the method. */

export { countKeys } from './count-keys.js';
export { gradeSalvage, type SalvageGrade, type SalvageOutcome, withOmission } from './grade.js';
export { matchBase } from './match-base.js';
export { newestReadableRecord } from './newest-readable.js';
export { planSalvage, type SalvageDecision, type SalvageRequest } from './plan-salvage.js';
export { haveDifferentHistories, type OtherCopy } from './repair/fill-sources.js';
export { type Fill, type RepairJob, repairTree, type TreeRepair } from './repair/repair-tree.js';
export type * from './sources.js';
export { identifiesRecord } from './sources.js';
export { contradictingWitness } from './stored-records.js';
export {
  backupKindOf,
  previousTransaction,
  type SurveyedDatabase,
  surveyDatabase,
} from './survey-database.js';
export { isBrokenSegment, type SurveyedWal, surveyWal } from './survey-wal.js';
export { V2Keys } from './v2-keys.js';
export { entryChecksum } from './wal-runs.js';
