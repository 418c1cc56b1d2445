/** Reads the private key of a user's CA from the file that the topology names. */
import { readFile } from 'node:fs/promises';
import { certificateName, decodeKeyFile, keyMatches, PkiError, splitCertificates } from '@etcd-agent/pki';
import { Failure } from '../../base/failure.js';

/** The key of the first certificate in `chainPem`, as PKCS#8 PEM. Throws Failure (usage) with the cause otherwise. */
export async function readCaKey(file: string, chainPem: string): Promise<string> {
  const bytes = await readFile(file).catch((error: NodeJS.ErrnoException) => {
    throw new Failure({ exit: 'usage', what: `cannot read the key of your CA: ${file} (${error.code})` });
  });
  try {
    const key = decodeKeyFile(bytes, file);
    if (keyMatches(chainPem, key)) return key;
    const owner = splitCertificates(chainPem).find((certificate) => keyMatches(certificate, key));
    throw new Failure({
      exit: 'usage',
      what: `${file} is not the key of the first certificate of your CA, ${certificateName(chainPem)}`,
      cause:
        owner === undefined
          ? 'the key matches no certificate in the cert file'
          : `the key belongs to ${certificateName(owner)}; the cert file must begin with the signing CA`,
    });
  } catch (error) {
    if (!(error instanceof PkiError)) throw error;
    throw new Failure(
      { exit: 'usage', what: `cannot use the key of your CA: ${error.message}` },
      { cause: error },
    );
  }
}
