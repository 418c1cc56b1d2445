/** Checks that the nodes' etcd can serve a distributed snapshot. Equal bytes need only one test per etcd version. */

import type { SnapshotContent } from '@etcd-agent/protocol';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { PhaseReporter } from '../../../../base/progress.js';
import { callWithProgress } from '../../../../cluster/agents/data-call.js';
import { installedEtcdVersions } from '../../../../cluster/agents/etcd-versions.js';
import { runOnAllAgents } from '../../../../cluster/link/connect.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';

interface Copies {
  readonly sha256: string;
  readonly source: NodeLink;
  /** Resolves once the other nodes have their copies. The source does not wait for that. */
  readonly distributed: Promise<void>;
}

/** @param binary the SHA-256 of an etcd build that is on the hosts but not in use. Every node then runs a test */
export async function testCopies(
  { sha256, source, distributed }: Copies,
  links: readonly NodeLink[],
  report: PhaseReporter,
  binary?: string,
): Promise<SnapshotContent> {
  const testers = binary === undefined ? await chooseTesters(source, links) : links;
  const tested = await runOnAllAgents(testers, async (link) => {
    if (link.nodeAddress.name !== source.nodeAddress.name) await distributed;
    report.note(`${link.nodeAddress.name}: running a test restore`);
    if (binary !== undefined)
      return callWithProgress(link, report, 'snapshot.verifyWith', { sha256, program: binary });
    return callWithProgress(link, report, 'snapshot.test', { sha256 });
  });
  const contents = tested.flatMap(({ verified }) => verified?.content ?? []);
  const [first] = contents;
  const reported = new Set(contents.map(({ revision, keys }) => `${keys} keys at revision ${revision}`));
  if (first !== undefined && reported.size === 1 && contents.length === testers.length) return first;
  throw new Failure({
    exit: 'failed',
    what: 'the test restore produced different results on different nodes',
    where: [...reported],
    next: `${coordinator()} check   # compares etcd versions across nodes`,
  });
}

/** Prefers the source, which may have tested the snapshot already. */
async function chooseTesters(source: NodeLink, links: readonly NodeLink[]): Promise<NodeLink[]> {
  const versions = await installedEtcdVersions({ links });
  const testers = new Map<string | NodeLink, NodeLink>();
  for (const link of links) {
    const { name } = link.nodeAddress;
    const group = versions.get(name)?.text ?? link;
    if (!testers.has(group) || source.nodeAddress.name === name) testers.set(group, link);
  }
  return [...testers.values()];
}
