/**
 * Compares the CPU architecture of the etcd archive or binary with that of the hosts. Each agent also checks the file,
 * but only after the upload, when other hosts may already have installed it.
 */
import { createReadStream } from 'node:fs';
import { basename } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { elfArchitecture, elfHeadBytes } from '@etcd-agent/etcd';
import { linuxFiles } from '@etcd-agent/platform';
import { extract } from 'tar-stream';
import { Failure } from '../../base/failure.js';
import { toNodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import {
  type ArchitectureRefusal,
  findArchitectureMismatches,
  type InstallDecision,
  needsEtcdInstall,
} from './plan/plan-install.js';
import type { HostArchitecture } from './plan/release-files.js';

/** Throws a Failure that lists every node that cannot run the etcd in the file at `path`. */
export async function requireArchitecture(path: string, links: readonly NodeLink[]): Promise<void> {
  const refused = await architectureRefusals(path, links);
  if (refused.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `the etcd file cannot run on ${refused.map(({ node }) => node).join(', ')}`,
    where: refused.map(({ node, why }) => `${node}: ${why}`),
    next: refused[0]!.next,
  });
}

/** Returns a refusal for each node that cannot run the etcd in the file at `path`. */
export async function architectureRefusals(
  path: string,
  links: readonly NodeLink[],
): Promise<ArchitectureRefusal[]> {
  const binary = links.length === 0 ? undefined : await findEtcdBinary(path);
  if (binary?.architecture === undefined) return [];
  return findArchitectureMismatches(binary.architecture, await queryArchitectures(links));
}

export function queryArchitectures(links: readonly NodeLink[]): Promise<HostArchitecture[]> {
  return Promise.all(
    links.map(async (link) => {
      const { architecture } = await link.call('install.look', {}).catch((error: unknown) => {
        throw toNodeFailure(link.nodeAddress, error);
      });
      return { node: link.nodeAddress.name, architecture };
    }),
  );
}

/** Returns the links of the nodes on which etcd will be installed. */
export function linksNeedingEtcd(
  links: readonly NodeLink[],
  decisions: readonly InstallDecision[],
): NodeLink[] {
  const nodes = decisions.filter(needsEtcdInstall).map(({ node }) => node);
  return links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
}

interface EtcdBinary {
  /** The binary's path, if it is in an archive. */
  readonly entry?: string;
  /** Undefined if the binary is not for Linux. */
  readonly architecture: string | undefined;
}

/** Returns undefined if the file is missing, or is an archive without etcd. The installation reports those errors. */
export async function findEtcdBinary(path: string): Promise<EtcdBinary | undefined> {
  const archive = extract();
  try {
    const head = await linuxFiles.readHead(path, elfHeadBytes);
    if (head[0] !== 0x1f || head[1] !== 0x8b) return { architecture: elfArchitecture(head) };
    // The loop below receives any error, and leaving the loop early aborts the pipeline.
    pipeline(createReadStream(path), createGunzip(), archive).catch(() => {});
    for await (const entry of archive) {
      if (entry.header.type === 'file' && basename(entry.header.name) === 'etcd')
        return {
          entry: entry.header.name,
          architecture: elfArchitecture(await headOf(entry as AsyncIterable<Buffer>)),
        };
      entry.resume();
    }
    return undefined;
  } catch {
    return undefined;
  } finally {
    archive.destroy();
  }
}

async function headOf(entry: AsyncIterable<Buffer>): Promise<Buffer> {
  let head = Buffer.alloc(0);
  for await (const chunk of entry) {
    head = Buffer.concat([head, chunk]);
    if (head.length >= elfHeadBytes) break;
  }
  return head;
}
