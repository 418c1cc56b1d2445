/** What an upgrade depends on, asked of every member and its agent. */
import { type EtcdVersion, parseEtcdVersion } from '@etcd-agent/etcd';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { askAgents } from '../../cluster/core/ask-agents.js';
import type { ClusterState } from '../../cluster/core/plan/member-states.js';
import type { AdminCredentials } from '../../cluster/core/probe-members.js';
import type { Reached } from '../../cluster/link/connect.js';
import type { UpgradeFacts } from './plan/gates.js';
import { servedV2Keys } from './v2-keys.js';

export interface MemberFacts extends UpgradeFacts {
  /** The etcd that its next start takes. */
  readonly installed: EtcdVersion | undefined;
  /** What it is from: the SHA-256 of a file, or the distribution's. */
  readonly program: string;
}

/** Throws Failure where a member or an agent does not answer. */
export async function upgradeFacts(
  reached: Reached,
  { members }: ClusterState,
  credentials: AdminCredentials,
): Promise<MemberFacts[]> {
  const { answered, silent } = await askAgents(reached, async (link) => {
    const [facts, look, healing] = await Promise.all([
      link.call('etcd.upgradeFacts', {}),
      link.call('install.look', {}),
      link.call('heal.status', {}),
    ]);
    return { facts, look, healing };
  });
  if (silent[0] !== undefined) throw silent[0].failure;
  return Promise.all(
    answered.map(async ({ nodeAddress: { name: node }, value: { facts, look, healing } }) => {
      const member = members.find((each) => each.node === node);
      const running = parseEtcdVersion(member?.version ?? '');
      if (member === undefined || running === undefined)
        throw new Failure({
          exit: 'degraded',
          what: `${node} does not tell which etcd it runs`,
          ...refusals.memberUnhealthy({ node }),
        });
      return {
        node,
        running,
        fileBytes: member.fileBytes ?? 0,
        freeBytes: facts.freeBytes,
        rowsAreWrong: healing.waiting.some(({ rule }) => rule === 'memberRows'),
        v2Keys: (await servedV2Keys(member.endpoint, running, credentials)) ?? facts.v2Keys ?? 0,
        // An older agent does not tell.
        v2Requests: facts.v2Requests === undefined ? 0 : facts.v2Requests,
        installed: look.etcd.kind === 'found' ? parseEtcdVersion(look.etcd.version) : undefined,
        program: look.installed?.sha256 ?? 'package',
      };
    }),
  );
}
