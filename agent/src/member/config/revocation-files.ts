/**
 * Manages the client and peer certificate revocation lists (CRLs), which etcd reads for every connection. The agent
 * keeps backup copies, because etcd rejects all clients if a CRL is missing or corrupt. Entries are never removed, so a
 * coordinator with outdated state cannot undo a revocation.
 */
import { join } from 'node:path';
import { createAuthority, createRevocationList, revokedSerials } from '@etcd-agent/pki';
import type { Revocations } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { fileChangeTag } from '../../host/cached-files.js';
import { replaceDamagedFile } from '../../host/state/state-file.js';
import { etcdFilePermissions } from './etcd-access.js';

const bytesMax = 4 * 1024 * 1024;

/** Returns the file paths for each CRL: the file that etcd reads, and the agent's backup copy. */
function listsOf({ paths }: Pick<AgentHost, 'paths'>) {
  return {
    etcd: { path: paths.etcdCrl, copy: join(paths.certificatesDir, 'etcd.crl') },
    peer: { path: paths.peerCrl, copy: join(paths.certificatesDir, 'peer.crl') },
  };
}

/** Returns the serial numbers in the client and peer CRLs, or null if either CRL is unreadable. */
export async function readRevocations(host: AgentHost): Promise<Revocations | null> {
  const lists = listsOf(host);
  const [etcd, peer] = await Promise.all([
    serialsIn(host, lists.etcd.copy),
    serialsIn(host, lists.peer.copy),
  ]);
  return etcd === undefined || peer === undefined ? null : { etcd, peer };
}

/**
 * Returns a function that reads the serial numbers in the client CRL, and parses the file only if it has changed. The
 * function rejects if the file exists but is unreadable.
 */
export function revokedClientsReader(host: AgentHost): () => Promise<ReadonlySet<string>> {
  const { copy } = listsOf(host).etcd;
  let known: { readonly tag: string | undefined; readonly serials: ReadonlySet<string> } | undefined;
  return async () => {
    const status = await host.files.stat(copy);
    if (status.kind === 'missing') return known?.serials ?? new Set();
    const tag = fileChangeTag(status, host.clock);
    if (tag !== undefined && known?.tag === tag) return known.serials;
    const serials = await serialsIn(host, copy);
    if (serials === undefined) throw new Error(`${copy} is not a revocation list`);
    known = { tag, serials: new Set(serials) };
    return known.serials;
  };
}

/**
 * Adds serial numbers to the CRLs. The CRLs are signed with a throwaway key rather than the CA key. This works because
 * etcd does not check CRL signatures or dates.
 */
export async function extendRevocationLists(host: AgentHost, added: Revocations): Promise<void> {
  const now = host.clock.now();
  const signer = await createAuthority({
    subject: { CN: 'etcd-agent revocation list', names: [] },
    key: { algo: 'ecdsa', size: 256 },
    expiry: '175200h',
    now,
  });
  await Promise.all(
    (['etcd', 'peer'] as const).map(async (name) => {
      const { copy, path } = listsOf(host)[name];
      const present = (await serialsIn(host, copy)) ?? (await serialsIn(host, path)) ?? [];
      const entries = [...new Set([...present, ...added[name]])].map((serial) => ({
        serial: Buffer.from(serial, 'hex'),
        at: now,
      }));
      await host.files.writeAtomic(copy, await createRevocationList(signer, entries, now), { mode: 0o600 });
    }),
  );
  await installRevocationFiles(host);
}

/**
 * Copies the agent's revocation lists, if any, to etcd's configuration directory. A damaged copy is instead restored from
 * etcd's file.
 */
export async function installRevocationFiles(host: AgentHost): Promise<void> {
  const access = await etcdFilePermissions(host);
  await Promise.all(
    Object.values(listsOf(host)).map(async ({ path, copy }) => {
      const bytes = await readList(host, copy);
      if (bytes === undefined) return;
      if (isList(bytes)) return host.files.writeAtomic(path, bytes, access.public);
      const installed = await readList(host, path);
      if (installed !== undefined && isList(installed)) await replaceDamagedFile(host.files, copy, installed);
    }),
  );
}

/**
 * Returns true if the agent has stored both the client CRL and the peer CRL. If either is missing, etcd is configured
 * without CRLs.
 */
export async function hasRevocationLists(host: AgentHost): Promise<boolean> {
  const copies = await Promise.all(Object.values(listsOf(host)).map(({ copy }) => host.files.exists(copy)));
  return copies.every(Boolean);
}

/** Returns the CRL files that `installRevocationFiles` would repair, and the damaged copies that it cannot repair. */
export async function checkRevocationLists(host: AgentHost): Promise<{ damaged: string[]; lost: string[] }> {
  const damaged: string[] = [];
  const lost: string[] = [];
  for (const { path, copy } of Object.values(listsOf(host))) {
    const [desired, found] = await Promise.all([readList(host, copy), readList(host, path)]);
    if (desired === undefined) continue;
    if (isList(desired)) {
      if (found === undefined || Buffer.compare(desired, found) !== 0) damaged.push(path);
    } else if (found !== undefined && isList(found)) damaged.push(copy);
    else lost.push(copy);
  }
  return { damaged, lost };
}

function isList(der: Uint8Array): boolean {
  return revokedSerials(der) !== undefined;
}

async function serialsIn(host: AgentHost, path: string): Promise<string[] | undefined> {
  const der = await readList(host, path);
  return der === undefined ? undefined : revokedSerials(der);
}

async function readList({ files }: AgentHost, path: string): Promise<Uint8Array | undefined> {
  return (await files.exists(path)) ? files.readRange(path, 0, bytesMax) : undefined;
}
