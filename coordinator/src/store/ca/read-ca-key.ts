/** Reads the private key of a user-provided CA from the path in the topology. */
import { readFile } from 'node:fs/promises';
import { certificateName, decodeKeyFile, keyMatches, PkiError, splitCertificates } from '@etcd-agent/pki';
import { Failure } from '../../base/failure.js';

/**
 * Reads a CA key and returns it as PKCS#8 PEM. Throws a usage error if the key is unreadable or does not match the
 * first certificate in `chainPem`.
 */
export async function readCaKey(file: string, chainPem: string): Promise<string> {
  const bytes = await readFile(file).catch((error: NodeJS.ErrnoException) => {
    throw new Failure({ exit: 'usage', what: `cannot read the CA key: ${file} (${error.code})` });
  });
  try {
    const key = decodeKeyFile(bytes, file);
    if (keyMatches(chainPem, key)) return key;
    const owner = splitCertificates(chainPem).find((certificate) => keyMatches(certificate, key));
    throw new Failure({
      exit: 'usage',
      what: `${file} does not match the first certificate in the CA chain, ${certificateName(chainPem)}`,
      cause:
        owner === undefined
          ? 'the key does not match any certificate in the cert file'
          : `the key belongs to ${certificateName(owner)}; the cert file must begin with the signing CA`,
    });
  } catch (error) {
    if (!(error instanceof PkiError)) throw error;
    throw new Failure({ exit: 'usage', what: `cannot use the CA key: ${error.message}` }, { cause: error });
  }
}
