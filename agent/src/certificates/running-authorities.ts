/**
 * The CAs that the running etcd was started with. It reads CAs only at its start. When a CA was renewed since and its former certificate
 * ends, this etcd refuses every new connection.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { readStartedWith } from '@etcd-agent/platform';
import type { AgentHost } from '../host/agent-host.js';
import { optionalText } from '../host/optional-text.js';

const kept = (host: AgentHost) => join(host.paths.certificatesDir, 'running-authorities.json');

/** CAs that are trusted: those of clients and of members. PEM, the one that signs first. */
export interface Trusted {
  readonly etcd: string;
  readonly peer: string;
}

/** Called before others are installed. */
export async function keepRunningAuthorities(host: AgentHost): Promise<void> {
  const [running, installed] = await Promise.all([trustOfRunning(host), installedAuthorities(host)]);
  if (running !== undefined && running === digestOf(installed))
    await host.files.writeAtomic(kept(host), JSON.stringify(installed), { mode: 0o600 });
}

export interface RunningAuthorities extends Trusted {
  /** Its next start takes others. */
  readonly isFormer: boolean;
}

/** Undefined if no start was recorded, or if it was with CAs that the agent has not kept. */
export async function runningAuthorities(host: AgentHost): Promise<RunningAuthorities | undefined> {
  const running = await trustOfRunning(host);
  if (running === undefined) return undefined;
  const installed = await installedAuthorities(host);
  if (digestOf(installed) === running) return { ...installed, isFormer: false };
  const [text, olderText] = await Promise.all(
    [kept(host), join(host.paths.certificatesDir, 'running-authorities.pem')].map((path) =>
      optionalText(host.files, path),
    ),
  );
  const former = text === undefined ? olderIn(olderText) : formerIn(text);
  return former !== undefined && digestOf(former) === running ? { ...former, isFormer: true } : undefined;
}

/** As older agents keep them: one CA for each. */
function olderIn(text = ''): Trusted | undefined {
  const [etcd, peer] = text.split(/(?=-----BEGIN )/);
  return etcd === undefined || peer === undefined ? undefined : { etcd, peer };
}

function formerIn(text: string): Trusted | undefined {
  try {
    const { etcd, peer } = JSON.parse(text) as Partial<Trusted>;
    return typeof etcd === 'string' && typeof peer === 'string' ? { etcd, peer } : undefined;
  } catch {
    return undefined;
  }
}

/** Whether it takes no new connection any more. */
export async function trustHasEnded(host: AgentHost): Promise<boolean> {
  const now = host.clock.now();
  const running = await runningAuthorities(host);
  return (
    running !== undefined && [running.etcd, running.peer].some((pem) => readCertificate(pem).notAfter <= now)
  );
}

async function trustOfRunning({ files, paths }: AgentHost): Promise<string | undefined> {
  return (await readStartedWith(files, paths.startedWith))?.trust;
}

async function installedAuthorities({ files, paths }: AgentHost): Promise<Trusted> {
  const [etcd = '', peer = ''] = await Promise.all(
    [paths.etcdCa, paths.peerCa].map((path) => optionalText(files, path)),
  );
  return { etcd, peer };
}

function digestOf({ etcd, peer }: Trusted): string {
  return createHash('sha256')
    .update(etcd + peer)
    .digest('hex');
}
