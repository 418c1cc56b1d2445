/**
 * Stores the certificates and keys that an adopted etcd already had. They are kept apart from the keys that the agent
 * generates, so that every certificate issued later has a new key, and a failed replacement can be rolled back.
 */
import { join } from 'node:path';
import { certificateSha256, splitCertificates } from '@etcd-agent/pki';
import type { AgentHost } from '../host/agent-host.js';
import { memoizeByText } from '../host/memoize-by-text.js';
import { readOptionalText } from '../host/read-optional-text.js';

type Purpose = 'etcd' | 'peer';
const purposes = ['etcd', 'peer'] as const;

export function adoptedKeyPath({ paths }: AgentHost, purpose: Purpose): string {
  return join(paths.keysDir, `adopted-${purpose}.pem`);
}

/** Stores the certificate and its key in one file, so that they are replaced together. */
export function saveAdoptedKey(host: AgentHost, purpose: Purpose, chain: string, key: string): Promise<void> {
  return host.files.writeAtomic(adoptedKeyPath(host, purpose), splitCertificates(chain)[0] + key, {
    mode: 0o600,
  });
}

/** Returns the imported key of `certificate`, or undefined if it is not the adopted certificate. */
export async function adoptedKeyOf(
  host: AgentHost,
  purpose: Purpose,
  certificate: string | undefined,
): Promise<string | undefined> {
  const text = await readOptionalText(host.files, adoptedKeyPath(host, purpose));
  if (text === undefined || certificate === undefined) return undefined;
  const [leaf, key] = text.split(/(?=-----BEGIN )/);
  return leaf !== undefined && leafId(leaf) === leafId(certificate) ? key : undefined;
}

const leafId = memoizeByText((text) => {
  try {
    return certificateSha256(text);
  } catch {
    return text;
  }
});

/** Deletes the imported keys of certificates that have been replaced. The original files are not affected. */
export async function dropReplacedKeys(
  host: AgentHost,
  installed: Readonly<Record<Purpose, string>>,
): Promise<void> {
  for (const purpose of purposes)
    if ((await adoptedKeyOf(host, purpose, installed[purpose])) === undefined)
      await host.files.remove(adoptedKeyPath(host, purpose));
}
