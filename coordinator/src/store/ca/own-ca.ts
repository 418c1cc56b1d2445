/** The CAs that users bring. Their keys are read from where the topology names them, when they begin to sign. */
import { readFile } from 'node:fs/promises';
import {
  type Authority,
  isPrivateKey,
  keyMatches,
  pathToRoot,
  readCertificate,
  splitCertificates,
} from '@etcd-agent/pki';
import { Failure } from '../../base/failure.js';
import { ownCasRecordSchema } from '../state/records.js';
import type { StateDir } from '../state/state-dir.js';
import type { OwnCa, OwnCas } from '../topology/pki-settings.js';
import { readRotation } from './rotation-record.js';
import { exchange, keepNew, readAuthority } from './signing-authority.js';

const record = ['ca', 'own.json'] as const;

/** As it is kept: `certificate` with those above it; `key`: the key, or who signs instead. Throws Failure where they do not fit. */
export async function readOwnCa(state: StateDir, { certificates, key }: OwnCa): Promise<Authority> {
  const publicKeys = await ownKeys(state);
  const own = keyOf(certificates);
  if (!publicKeys.includes(own)) await state.writeJson({ publicKeys: [...publicKeys, own] }, ...record);
  if (!('file' in key)) return { certificate: certificates, key: JSON.stringify(key) };
  const { file } = key;
  const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw new Failure({ exit: 'usage', what: `cannot read the key of your CA: ${file} (${error.code})` });
  });
  if (isPrivateKey(text) && keyMatches(certificates, text)) return { certificate: certificates, key: text };
  throw new Failure({
    exit: 'usage',
    what: `${file} is not the key of the first certificate of your CA`,
    cause: 'another file, or one with a passphrase; the file under cert begins with the CA that signs',
  });
}

export async function isOwnCa(state: StateDir, certificate: string): Promise<boolean> {
  return (await ownKeys(state)).includes(keyOf(certificate));
}

/** Whether those who trust the one accept what the other signs, where the CAs between follow it. */
export function haveOneRoot(one: string, other: string): boolean {
  return keyOf(pathToRoot(one).at(-1)!) === keyOf(pathToRoot(other).at(-1)!);
}

/**
 * Takes another certificate, key or signer of a user's CA from the topology, if its root stays the same: members trust that root already. While
 * CAs are being exchanged, another certificate waits until that has ended.
 */
export async function followOwnCas(state: StateDir, all: OwnCas = {}): Promise<void> {
  for (const name of ['etcd', 'peer'] as const) {
    const own = all[name];
    if (own === undefined) continue;
    const now = new Date();
    const { certificate: present, known, signer } = await readAuthority(state, name, now, true);
    const wanted = JSON.stringify('file' in own.key ? undefined : own.key);
    const isSameCa = known.startsWith(own.certificates);
    const isSame = isSameCa && JSON.stringify(signer) === wanted;
    if (isSame || !haveOneRoot(known, own.certificates)) continue;
    // The next one has no certificate of the former CA, which applications may still need: it waits, as long as it can.
    const isWaiting = !isSameCa && readCertificate(present).notAfter > now;
    if (isWaiting && (await readRotation(state)) !== undefined) continue;
    const { certificate, key } = await readOwnCa(state, own);
    const former = new Set([...pathToRoot(known), ...splitCertificates(certificate)]);
    const others = splitCertificates(known).filter((each) => !former.has(each));
    const next = [certificate, ...others].join('');
    // Who signs instead does so for one certificate as for the other.
    if ('file' in own.key) await exchange(state, name, { key, known: next, chain: '' });
    else await keepNew(state, name, { key, certificate: next });
  }
}

async function ownKeys(state: StateDir): Promise<readonly string[]> {
  return (await state.json(ownCasRecordSchema, ...record))?.publicKeys ?? [];
}

function keyOf(certificate: string): string {
  return readCertificate(certificate).publicKeySha256;
}
