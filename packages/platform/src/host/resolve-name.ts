/** Resolves DNS names through the system resolver, so that /etc/hosts applies as it does for etcd. */
import { lookup } from 'node:dns/promises';

export interface DnsResolution {
  readonly addresses: string[];
  readonly error?: string;
}

/** A lookup cannot be canceled, and it occupies a thread until the resolver times out. Callers therefore share one per name. */
const pending = new Map<string, Promise<DnsResolution>>();

/** Returns the sorted addresses of `name`, or an empty list and the reason. Never rejects. */
export async function resolveName(name: string, timeoutMs: number): Promise<DnsResolution> {
  const response = pending.getOrInsertComputed(name, () => query(name).finally(() => pending.delete(name)));
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<DnsResolution>((resolve) => {
    timer = setTimeout(resolve, timeoutMs, { addresses: [], error: 'the lookup timed out' });
  });
  return Promise.race([response, timeout]).finally(() => clearTimeout(timer));
}

async function query(name: string): Promise<DnsResolution> {
  try {
    const found = await lookup(name, { all: true });
    return { addresses: [...new Set(found.map(({ address }) => address))].sort() };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return {
      addresses: [],
      error: code === 'ENOTFOUND' ? 'no such name' : `the DNS server failed (${code})`,
    };
  }
}
