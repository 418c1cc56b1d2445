/** Explains why a snapshot cannot be read from the bucket or decrypted. */
import { isOffsiteError } from '@etcd-agent/offsite/formats';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../../base/advice/retry.js';
import type { Remedy } from '../../../../base/failure.js';
import { Failure } from '../../../../base/failure.js';
import { offsiteFailure } from '../../../../cluster/secrets/s3-access.js';

interface ReadContext {
  /** The advice if this snapshot is damaged. */
  readonly otherSnapshot?: { readonly next: string };
  /** The public keys that the snapshot is encrypted to. */
  readonly recipients?: readonly string[];
}

/** Converts an error of the S3 client or the decryption to a Failure. Other errors are returned unchanged. */
export function backupReadFailure(error: unknown, what: string, context: ReadContext = {}): unknown {
  if (!isOffsiteError(error)) return error;
  const { parts } = offsiteFailure(error, what) as Failure;
  const failure = (more: Partial<Failure['parts']>) => new Failure({ ...parts, ...more }, { cause: error });
  switch (error.kind) {
    case 'damagedObject':
    case 'notFound':
      return failure({ exit: 'failed', ...(context.otherSnapshot ?? refusalAdvice.snapshotDamaged()) });
    case 'wrongKey':
      return failure({
        exit: 'failed',
        where: (context.recipients ?? []).map((recipient) => `encrypted to the public key ${recipient}`),
        ...otherRecoveryFileAdvice(),
      });
    case 'invalidFile':
      return failure({ exit: 'usage', ...otherRecoveryFileAdvice() });
    case 'wrongCredentials':
    case 'accessDenied':
      return failure(readCredentialsNeededAdvice());
    case 'archived':
      return failure({ next: `once the object is restored from the archive, ${rerunAdvice}` });
    case 'wrongAddressing':
      return failure({
        next: `apply that setting, or add "# addressing: virtual" to the recovery file if the topology has no snapshots.s3; then ${rerunAdvice}`,
      });
    default:
      return failure({ next: `once the bucket is available, ${rerunAdvice}` });
  }
}

export function otherRecoveryFileAdvice(): Remedy {
  return {
    next: `${rerunAdvice} with another --recovery-file; age-keygen -y FILE prints the public key of a file`,
  };
}

export function readCredentialsNeededAdvice(): Remedy {
  return {
    next: `${rerunAdvice} with --credentials-file FILE, for credentials that allow s3:ListBucket and s3:GetObject`,
  };
}
