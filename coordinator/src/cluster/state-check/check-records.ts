/** Checks the JSON files of a state directory. */
import { isCertificateFile, isPrivateKey } from '@etcd-agent/pki';
import * as z from 'zod';
import { adoptedSchema } from '../../store/ca/adopted.js';
import { applicationUserSchema } from '../../store/ca/application-users.js';
import { monitorsRecordSchema } from '../../store/ca/monitor.js';
import { standbyCasSchema } from '../../store/ca/rotation-record.js';
import { backupKeySchema } from '../../store/state/backup-key.js';
import type { DamagedFile } from '../../store/state/damaged-file.js';
import { destructionSchema } from '../../store/state/destruction.js';
import { migrationRecordSchema } from '../../store/state/migration-record.js';
import { stateHistorySchema } from '../../store/state/plan/state-history.js';
import {
  clusterRecordSchema,
  etcdBinariesSchema,
  issuedCertificatesRecordSchema,
  ledgerRecordSchema,
  nodeRecordSchema,
  originalsSchema,
  ownCasRecordSchema,
  rotationRecordSchema,
  tokenRecordSchema,
} from '../../store/state/records.js';
import { recoveryGradeSchema, survivorSnapshotSchema } from '../../store/state/recovery-files.js';
import { releaseDigestSchema } from '../../store/state/release-digests.js';
import { savedSnapshotSchema } from '../../store/state/saved-snapshots.js';
import { userFilePattern } from '../../store/state/state-digest.js';
import { parseJson } from '../../store/state/state-dir.js';
import type { StateFiles } from '../../store/state/state-encryption.js';
import { authRecordSchema } from '../auth/auth-drift.js';
import { ownerSchema } from '../secrets/claim-prefix.js';

/** Files that no command reads, such as an operator's own copies, are not listed. */
const schemas: readonly (readonly [path: RegExp, schema: z.ZodType])[] = [
  [/^bootstrap(\.lost|\.before-[0-9a-f-]{36})?\.json$/, clusterRecordSchema],
  [/^bootstrap\.etcd-before-.*\.json$/, etcdBinariesSchema],
  [/^snapshots\.json$/, z.array(savedSnapshotSchema)],
  [/^before-adoption\.json$/, originalsSchema],
  [/^backup-key\.json$/, backupKeySchema],
  [/^state-versions\.json$/, stateHistorySchema],
  [/^s3-owner\.json$/, ownerSchema],
  [/^admin\/auth\.json$/, authRecordSchema],
  [userFilePattern, applicationUserSchema],
  [/^ca\/adopted\.json$/, adoptedSchema],
  [/^ca\/issued\.json$/, issuedCertificatesRecordSchema],
  [/^ca\/ledger\.json$/, ledgerRecordSchema],
  [/^ca\/monitors\.json$/, monitorsRecordSchema],
  [/^ca\/own\.json$/, ownCasRecordSchema],
  [/^ca\/rotation\.json$/, rotationRecordSchema],
  [/^ca\/standby-keys\.json$/, standbyCasSchema],
  [/^nodes\/.*\.json$/, nodeRecordSchema],
  [/^tokens\/.*\.json$/, tokenRecordSchema],
  [/^releases\/.*\.json$/, releaseDigestSchema],
  [/^destruction\.json$/, destructionSchema],
  [/^migration\.json$/, migrationRecordSchema],
  [/^survivors\/.*\/grade\.json$/, recoveryGradeSchema],
  [/^survivors\/.*\/pending\.json$/, z.array(survivorSnapshotSchema)],
];

export function checkRecords(files: StateFiles): DamagedFile[] {
  return Object.entries(files).flatMap(([path, text]) => {
    const schema = schemas.find(([pattern]) => pattern.test(path))?.[1];
    if (schema === undefined) return [];
    const value = parseJson(text);
    if (value === undefined) return [{ path, why: 'it is not JSON' }];
    if (!schema.safeParse(value).success) return [{ path, why: 'it does not match the expected schema' }];
    return hasDamagedPem(value) ? [{ path, why: 'it contains an invalid certificate or key' }] : [];
  });
}

function hasDamagedPem(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.values(value).some(hasDamagedPem);
  if (typeof value !== 'string' || !value.startsWith('-----BEGIN ')) return false;
  return !isCertificateFile(value) && !isPrivateKey(value);
}
