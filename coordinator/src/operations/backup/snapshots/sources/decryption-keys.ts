import {
  isOffsiteError,
  lastRecoveryText,
  parseAgeIdentities,
  parseRecoveryFile,
  type S3Destination,
} from '@etcd-agent/offsite/formats';
import { rerunAdvice } from '../../../../base/advice/retry.js';
import { Failure } from '../../../../base/failure.js';
import { readInputText } from '../../../../base/input-file.js';
import { backupReadFailure, otherRecoveryFileAdvice } from './read-failure.js';

export interface DecryptionKeys {
  readonly identities: readonly string[];
  /** The destination that a recovery file records. A plain identity file has none. */
  readonly destination: S3Destination | undefined;
}

/** `file` may be a pipe, so that a password manager can supply the key without writing it to disk. */
export async function readDecryptionKeys(
  file: string | undefined,
  snapshot: string,
): Promise<DecryptionKeys> {
  if (file === undefined || file === '')
    throw new Failure({
      exit: 'usage',
      what: `${snapshot} is encrypted, but no key was specified`,
      cause: 'the state directory does not contain the private key',
      next: `${rerunAdvice} with --recovery-file FILE, where FILE is the recovery file or an age identity file`,
    });
  const text = await readInputText(
    file,
    (why) =>
      new Failure({
        exit: 'usage',
        what: `cannot read the recovery file ${file} (${why})`,
        ...otherRecoveryFileAdvice(),
      }),
  );
  try {
    return { identities: parseAgeIdentities(text, file), destination: destinationIn(text, file) };
  } catch (error) {
    throw backupReadFailure(error, `cannot decrypt ${snapshot}`);
  }
}

function destinationIn(text: string, file: string): S3Destination | undefined {
  try {
    return parseRecoveryFile(lastRecoveryText(text), file).destination;
  } catch (error) {
    if (!isOffsiteError(error)) throw error;
    return undefined;
  }
}
