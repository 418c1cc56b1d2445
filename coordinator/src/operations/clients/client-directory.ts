/** The directory with the three files of an application, on the host of the coordinator. */
import { join } from 'node:path';
import { isPrivateKey, PkiError, readCertificate } from '@etcd-agent/pki';
import { FileError, linuxFiles } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { Issued } from '../../store/ca/issued.js';
import { fileNames } from './plan/settings.js';

/**
 * The key there, which the application keeps. Throws Failure where there are files that were not made for it. `issued`: the certificates that it has had.
 * `ca`: what a run that was cut short has left.
 */
export async function keyIn(
  path: string,
  issued: readonly Issued[],
  ca: string,
): Promise<string | undefined> {
  const [trusted, certificate, key] = await Promise.all(
    [fileNames.ca, fileNames.certificate, fileNames.key].map((name) => textOf(join(path, name))),
  );
  const isNew = trusted === undefined && certificate === undefined && key === undefined;
  const isOurs =
    certificate === undefined
      ? isNew || trusted === ca
      : issued.some((each) => keySha256(each.certificate) === keySha256(certificate));
  if (isOurs && (key === undefined || isPrivateKey(key))) return key;
  throw new Failure({
    exit: 'refused',
    what: `${path} has files that were made for somebody else; they are left as they are`,
    ...refusals.clientFilesExist(),
  });
}

/** The certificate comes last: it says whose directory it is. */
export async function writeClientFile(
  path: string,
  what: keyof typeof fileNames,
  text: string,
): Promise<void> {
  // One that is there already has a mode that its users need.
  if ((await linuxFiles.stat(path)).kind === 'missing') await linuxFiles.makeDirectory(path, { mode: 0o700 });
  await linuxFiles.writeAtomic(join(path, fileNames[what]), text, { mode: what === 'key' ? 0o600 : 0o644 });
}

function keySha256(certificate: string): string | undefined {
  try {
    return readCertificate(certificate).publicKeySha256;
  } catch (error) {
    if (error instanceof PkiError) return undefined;
    throw error;
  }
}

async function textOf(path: string): Promise<string | undefined> {
  try {
    return await linuxFiles.readText(path);
  } catch (error) {
    if (error instanceof FileError && error.missing) return undefined;
    throw error;
  }
}
