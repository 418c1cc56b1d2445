import { decodeCertificateFile, PkiError } from '@etcd-agent/pki';
import type { Remedy } from '../../base/failure.js';
import { Failure } from '../../base/failure.js';
import { readInputFile, readInputText } from '../../base/input-file.js';

/** Large enough for a distribution's whole CA bundle. */
const fileBytesMax = 512 * 1024;

/** Returns the certificates in PEM format. Throws Failure if the file is unreadable or has none. */
export async function readCaFile(path: string, kind: string): Promise<string> {
  const bytes = await readInputFile(path, unreadable(path, kind), fileBytesMax);
  try {
    // Decoding drops a private key that is stored in the same file.
    return decodeCertificateFile(bytes, path).join('');
  } catch (error) {
    if (!(error instanceof PkiError)) throw error;
    throw new Failure({
      exit: 'usage',
      what: `cannot use the ${kind}: ${error.message}`,
      ...referencedFileUnusableAdvice(),
    });
  }
}

/** Throws Failure if the file is unreadable, too large or not text. `kind` names it in the message. */
export function readSmallFile(path: string, kind: string): Promise<string> {
  return readInputText(path, unreadable(path, kind), fileBytesMax);
}

function unreadable(path: string, kind: string): (why: string) => Failure {
  return (why) =>
    new Failure({
      exit: 'usage',
      what: `cannot read the ${kind} ${path}: ${why === 'ENOENT' ? 'no such file' : why}`,
      ...referencedFileUnusableAdvice(),
    });
}

export function referencedFileUnusableAdvice(): Remedy {
  return { next: 'correct the file or its path on this host, then run the same command again' };
}
