/**
 * Restarts members one at a time, the leader last, and compares the keys of all after each. With a canary, that one is restarted first,
 * and the cluster must stay healthy for a time before the next.
 */
import { systemClock } from '@etcd-agent/platform';
import { timeText } from '@etcd-agent/protocol';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { Maintenance } from '../../cluster/core/open-maintenance.js';
import type { Reached } from '../../cluster/link/connect.js';
import type { Operation } from '../../store/audit/operation.js';
import { makeRevocationLists, sendRevocationLists } from '../certificates/revocation.js';
import { refuseDifferentKeys } from './compare-keys.js';
import { oneMemberAtATime } from './one-member-at-a-time.js';
import { rebootHost } from './reboot-host.js';
import { type RestartMember, restartMember } from './restart-member.js';
import { soak } from './soak.js';
import { connectWith } from './transfer-leadership.js';
import { updateEntry } from './update-entry.js';

export interface Canary {
  readonly node: string;
  readonly soakMs: number;
}

export interface RestartMembers {
  readonly maintenance: Maintenance;
  readonly reached: Reached;
  /** The one that every agent has now. */
  readonly generation: number;
  readonly nodes: readonly string[];
  readonly canary?: Canary | undefined;
  /** Another etcd for each of them, and what each has now: it goes back to that where it does not come back with the other one. */
  readonly program?: { readonly sha256: string; readonly former: ReadonlyMap<string, string> } | undefined;
  /** Whole hosts boot anew. */
  readonly hosts?: boolean | undefined;
  readonly operation: Pick<Operation, 'step'>;
  readonly resume: (remaining: readonly string[]) => string;
}

/** Throws Failure at the first thing that is wrong: no further member is restarted then. */
export async function restartMembers(
  { progress, cancellation }: CommandContext,
  { maintenance, reached, generation, nodes, canary, program, hosts, operation, resume }: RestartMembers,
): Promise<void> {
  const { cluster, observe, credentials, nodeAddresses } = maintenance;
  const restart = (members: readonly string[]) =>
    oneMemberAtATime({
      nodes: members,
      cancellation,
      operation,
      observe,
      connect: connectWith(credentials),
      clock: systemClock,
      verb: 'restart',
      moreBlockers: () => [],
      resume: (remaining) =>
        resume(nodes.filter((node) => remaining.includes(node) || !members.includes(node))),
      changeMember: (member, before) =>
        cancellation.protect(`${member.node} is being restarted`, () =>
          progress.phase(`Restart ${hosts === true ? 'the host of ' : ''}${member.node}`, async () => {
            const link = reached.links.find(({ nodeAddress }) => nodeAddress.name === member.node)!;
            const stopsService = cannotSpareOne(nodeAddresses);
            await updateEntry(before, link.nodeAddress, credentials);
            await sendRevocationLists(await makeRevocationLists(cluster.state), [link]);
            const order = { link, member, generation, observe, clock: systemClock, stopsService };
            const restarted =
              hosts === true
                ? await rebootHost(cluster, order)
                : await restartMember({ ...order, program: program?.sha256 }).catch(
                    async (error: unknown) => {
                      const former = program?.former.get(member.node);
                      throw former === undefined ? error : await goBack(error, { ...order, program: former });
                    },
                  );
            await refuseDifferentKeys(restarted, credentials, systemClock);
          }),
        ),
    });
  if (canary === undefined) return restart(nodes);
  await restart(nodes.filter((node) => node === canary.node));
  const rest = nodes.filter((node) => node !== canary.node);
  const title = `Watch the cluster for ${timeText(canary.soakMs)}`;
  await operation.step(title, () =>
    progress.phase(title, () => soak(canary.soakMs, observe, systemClock, resume(rest))),
  );
  await restart(rest);
}

/** Fewer than three members cannot do without one. */
function cannotSpareOne(members: readonly unknown[]): boolean {
  return members.length < 3;
}

/** What a restart of each member means for clients, before a question; '' where the others go on without it. */
export function outageText(members: readonly unknown[]): string {
  if (!cannotSpareOne(members)) return '';
  return `It has ${members.length === 1 ? 'one member' : 'two members'}: each restart stops the service for some seconds. `;
}

/** With its former etcd, which can read the data as long as one member runs the former minor version. Returns what to throw. */
async function goBack(error: unknown, order: RestartMember): Promise<unknown> {
  // Refused: it was not restarted.
  if (!(error instanceof Failure) || error.parts.exit === 'refused') return error;
  const { parts } = error;
  const where = parts.where ?? [];
  try {
    await restartMember(order);
    return new Failure({ ...parts, where: [...where, `${order.member.node} runs its former etcd again`] });
  } catch (second) {
    const why = second instanceof Error ? second.message : String(second);
    return new Failure({ ...parts, where: [...where, `it did not go back to its former etcd: ${why}`] });
  }
}
