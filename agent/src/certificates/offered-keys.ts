/**
 * New private keys that await their certificates. They exist only in memory: a key that a dry run had left on disk would
 * leak together with the key that it is meant to replace.
 */
import { generateKey, isKeyPair, type KeyRequest } from '@etcd-agent/pki';
import type { AgentHost } from '../host/agent-host.js';

type Host = Pick<AgentHost, 'paths'>;

/** By purpose and key type. */
const offeredByHost = new WeakMap<Host, Map<string, string>>();

/** Returns the same key until it is installed, because signing a CSR manually takes a second run of the command. */
export async function offerKey(host: Host, purpose: string, request: KeyRequest): Promise<string> {
  const offered = offeredByHost.getOrInsert(host, new Map());
  const id = `${purpose} ${request.algo} ${request.size}`;
  const key = offered.get(id) ?? (await generateKey(request));
  offered.set(id, key);
  return key;
}

export function offeredKeyOf(host: Host, certificate: string): string | undefined {
  return [...(offeredByHost.get(host)?.values() ?? [])].find((key) => isKeyPair(certificate, key));
}

/** Must be called before the key is written to disk. */
export function withdrawOffer(host: Host, key: string): void {
  const offered = offeredByHost.get(host);
  for (const [id, each] of offered ?? []) if (each === key) offered?.delete(id);
}
