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
  const builtFor = links.length === 0 ? undefined : await architectureOfFile(path);
  if (builtFor === undefined) return [];
  const hosts = await Promise.all(
    links.map(async (link) => {
      const { architecture } = await link.call('install.look', {}).catch((error: unknown) => {
        throw toNodeFailure(link.nodeAddress, error);
      });
      return { node: link.nodeAddress.name, architecture };
    }),
  );
  return findArchitectureMismatches(builtFor, hosts);
}

/** Returns the links of the nodes on which etcd will be installed. */
export function linksNeedingEtcd(
  links: readonly NodeLink[],
  decisions: readonly InstallDecision[],
): NodeLink[] {
  const nodes = decisions.filter(needsEtcdInstall).map(({ node }) => node);
  return links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
}

/** Returns undefined if the file is missing or holds no Linux etcd binary. The installation reports those errors. */
async function architectureOfFile(path: string): Promise<string | undefined> {
  const archive = extract();
  try {
    const head = await linuxFiles.readHead(path, elfHeadBytes);
    if (head[0] !== 0x1f || head[1] !== 0x8b) return elfArchitecture(head);
    // The loop below receives any error, and leaving the loop early aborts the pipeline.
    pipeline(createReadStream(path), createGunzip(), archive).catch(() => {});
    for await (const entry of archive) {
      if (entry.header.type === 'file' && basename(entry.header.name) === 'etcd')
        return elfArchitecture(await headOf(entry as AsyncIterable<Buffer>));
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
