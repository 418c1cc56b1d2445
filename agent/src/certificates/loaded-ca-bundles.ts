/**
 * Tracks which CA certificates the running etcd has loaded. If one of them expires, etcd rejects all new connections
 * even if the file on disk has been renewed, because etcd reads CA certificates only at startup.
 */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { readStartupConfig } from '@etcd-agent/platform';
import * as z from 'zod';
import type { AgentHost } from '../host/agent-host.js';
import { readOptionalText } from '../host/read-optional-text.js';
import { StateFile } from '../host/state/state-file.js';

type Host = Pick<AgentHost, 'files' | 'paths'>;

const bundlesSchema = z.object({ etcd: z.string(), peer: z.string() });

const savedFile = ({ files, paths }: Host) =>
  new StateFile(files, join(paths.certificatesDir, 'running-authorities.json'), {
    schema: bundlesSchema,
    onDamage: 'absent',
    layout: 'compact',
  });

/** PEM bundles of the CAs trusted for client and peer connections. Each bundle lists the signing CA first. */
export interface TrustedCaBundles {
  readonly etcd: string;
  readonly peer: string;
}

/** Saves a copy of the CAs that the running etcd has loaded. Must be called before installing new CAs. */
export async function saveLoadedCaBundles(host: Host): Promise<void> {
  const [running, installed] = await Promise.all([trustOfRunning(host), installedAuthorities(host)]);
  if (running !== undefined && running === digestOf(installed)) await savedFile(host).save(installed);
}

export interface LoadedCaBundles extends TrustedCaBundles {
  /** True if etcd will load different CAs at its next start. */
  readonly isPrevious: boolean;
}

/**
 * Returns the CA certificates that etcd loaded at startup. Returns undefined if the agent has no record of that startup
 * or no copy of the certificates.
 */
export async function loadedCaBundles(host: Host): Promise<LoadedCaBundles | undefined> {
  const running = await trustOfRunning(host);
  if (running === undefined) return undefined;
  const installed = await installedAuthorities(host);
  if (digestOf(installed) === running) return { ...installed, isPrevious: false };
  const saved = savedFile(host);
  const previous = (await host.files.exists(saved.path))
    ? await saved.read()
    : await readOldFormatBundles(host);
  return previous !== undefined && digestOf(previous) === running
    ? { ...previous, isPrevious: true }
    : undefined;
}

/** Before format 2, the copy was one PEM file with the etcd CA followed by the peer CA. */
async function readOldFormatBundles({ files, paths }: Host): Promise<TrustedCaBundles | undefined> {
  const text = (await readOptionalText(files, join(paths.certificatesDir, 'running-authorities.pem'))) ?? '';
  const [etcd, peer] = text.split(/(?=-----BEGIN )/);
  return etcd === undefined || peer === undefined ? undefined : { etcd, peer };
}

/** Returns true if a CA certificate loaded by the running etcd has expired. In that case, etcd rejects new connections. */
export async function hasLoadedCaExpired(host: AgentHost): Promise<boolean> {
  const now = host.clock.now();
  const running = await loadedCaBundles(host);
  return (
    running !== undefined && [running.etcd, running.peer].some((pem) => readCertificate(pem).notAfter <= now)
  );
}

async function trustOfRunning({ files, paths }: Host): Promise<string | undefined> {
  return (await readStartupConfig(files, paths.startedWith))?.trust;
}

async function installedAuthorities({ files, paths }: Host): Promise<TrustedCaBundles> {
  const [etcd = '', peer = ''] = await Promise.all(
    [paths.etcdCa, paths.peerCa].map((path) => readOptionalText(files, path)),
  );
  return { etcd, peer };
}

function digestOf({ etcd, peer }: TrustedCaBundles): string {
  return createHash('sha256')
    .update(etcd + peer)
    .digest('hex');
}
