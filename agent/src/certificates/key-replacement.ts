/**
 * Replaces the keys of the node's etcd certificates. A key and its certificate are separate files, so the new key is
 * stored alongside the current one until the installation ends. The stored certificate decides which of them stays.
 */
import { isKeyPair } from '@etcd-agent/pki';
import type { AgentHost } from '../host/agent-host.js';
import { readOptionalText } from '../host/read-optional-text.js';
import { offeredKeyOf, withdrawOffer } from './offered-keys.js';
import { restoreTlsFiles } from './restore-tls-files.js';
import { type KeyName, keyNames, keyPath, nextKeyPath, readCertificateFile } from './stored-pems.js';

/** Stores the new keys of these certificates, if any. Must be called before the certificates are stored. */
export async function beginKeyReplacement(
  host: AgentHost,
  certificates: Readonly<Record<KeyName, string | undefined>>,
): Promise<void> {
  for (const name of keyNames) {
    const key = offeredKeyOf(host, certificates[name] ?? '');
    if (key === undefined) continue;
    withdrawOffer(host, key);
    await host.files.writeAtomic(nextKeyPath(host, name), key, { mode: 0o600 });
  }
}

/** Deletes the keys that the stored certificates do not use. Afterward, a rollback is impossible. */
export async function finishKeyReplacement(host: AgentHost): Promise<void> {
  const { files } = host;
  const exist = await Promise.all(keyNames.map((name) => files.exists(nextKeyPath(host, name))));
  if (!exist.includes(true)) return;
  // An interruption can leave etcd with the new key and the previous certificate.
  await restoreTlsFiles(host);
  for (const name of keyNames) {
    const key = await readOptionalText(files, nextKeyPath(host, name));
    if (key === undefined) continue;
    const certificate = await readCertificateFile(host, `${name}.pem`);
    if (isKeyPair(certificate ?? '', key)) await files.writeAtomic(keyPath(host, name), key, { mode: 0o600 });
    await files.remove(nextKeyPath(host, name));
  }
}
