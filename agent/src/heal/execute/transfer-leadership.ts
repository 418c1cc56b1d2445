/** Moves leadership away from the slow local member. It takes no cluster lock, because that would be a slow write. */
import { EtcdError, quorum } from '@etcd-agent/etcd';
import { fallBackTo, observeUntil } from '@etcd-agent/platform';
import { LinkError } from '@etcd-agent/protocol';
import { observeTimeoutMs } from '../observe/cluster/etcd-clients.js';
import { voterCount } from '../plan/latency/move-slow-leader.js';
import type { HealStep } from '../plan/step.js';
import type { HealStepContext } from './step-context.js';

/** The target takes over after up to two of the leader's syncs, each of which can last an election timeout. */
const takeoverMsMax = 8_000;
const pollMs = 250;

type Transfer = Extract<HealStep, { kind: 'transferLeadership' }>;

export async function transferLeadership(context: HealStepContext, transfer: Transfer): Promise<void> {
  try {
    await claim(context, transfer);
    await move(context, transfer);
  } finally {
    // After a successful transfer, the term has changed and this record has no effect.
    context.transfers.noteAttempt(transfer.term);
  }
}

async function claim({ host, spec, identity, observed, transfers }: HealStepContext, { term }: Transfer) {
  const peers = spec.agents.filter(({ name }) => observed.latency.peers.some(({ node }) => node === name));
  const responses = await Promise.all(
    peers.map((peer) =>
      host.peers
        .claimTransfer(peer, identity, term, observeTimeoutMs)
        .catch(fallBackTo(undefined, host.log, 'cannot claim the transfer on a peer', LinkError)),
    ),
  );
  const claims = responses.filter((response) => response !== undefined);
  const earlier = claims.find((each) => each.term !== term);
  if (earlier !== undefined) await transfers.keep(earlier);
  if (earlier !== undefined || (await transfers.claim(term)).term !== term)
    throw new Error('leadership was already moved in the last 10 minutes');
  const needed = quorum(voterCount(observed));
  if (claims.length + 1 < needed)
    throw new Error(`only ${claims.length + 1} agents confirmed the transfer, but ${needed} are needed`);
}

async function move(context: HealStepContext, { to, node }: Transfer): Promise<void> {
  const { clock } = context.host;
  const adminOf = (name: string) => context.observation.endpoints.find((each) => each.node === name)?.admin;
  const work = context.maintenance.localWork;
  if (work !== undefined) throw new Error(`the transfer was canceled for ${work}`);
  context.stillFresh();
  // The slow member responds long after the target has taken over, and the transfer continues after a timeout.
  await adminOf(context.spec.node)
    ?.moveLeader(to)
    .catch((error: unknown) => {
      if (!(error instanceof EtcdError) || error.kind !== 'deadline') throw error;
    });
  const leads = async () =>
    (
      await adminOf(node)
        ?.status()
        .catch(() => undefined)
    )?.leader === to;
  const limits = { clock, everyMs: pollMs, untilMs: clock.monotonicMs() + takeoverMsMax };
  if (!(await observeUntil(leads, Boolean, limits))) throw new Error(`${node} did not become the leader`);
}
