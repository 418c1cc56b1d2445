/** Carries out a salvage plan on the host that has its base. That host copies the other hosts' parts of the log. */

import type { salvage } from '@etcd-agent/etcd';
import { ignoreErrors } from '@etcd-agent/platform';
import { Fault, type KeySelection, LinkError, type ReplayTarget } from '@etcd-agent/protocol';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { system } from '../../../base/system.js';
import { callWithProgress } from '../../../cluster/agents/data-call.js';
import { distributeSnapshot } from '../../../cluster/agents/distribute.js';
import { runOnAgent } from '../../../cluster/agents/query-agents.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { HostedSnapshot } from '../snapshots/sources/located-snapshot.js';
import type { HostSurvey } from './survey-hosts.js';

export interface SalvagedSnapshot extends HostedSnapshot {
  readonly plan: salvage.SalvagePlan;
  readonly outcome: salvage.SalvageOutcome;
}

interface SalvageOptions {
  readonly target?: ReplayTarget;
  readonly keys?: KeySelection | undefined;
}

/** If two snapshots on a host fail, the cause is most likely the host or the log. */
const snapshotsPerHostMax = 2;

/** Falls back only to plans that reach as far as the first. Throws Failure if they all fail. */
export async function salvageOnHosts(
  context: CommandContext,
  survey: HostSurvey,
  plans: readonly salvage.SalvagePlan[],
  options: SalvageOptions = {},
): Promise<SalvagedSnapshot> {
  const where: string[] = [];
  const failed: salvage.SalvageBase[] = [];
  for (const plan of plans.filter(({ lastIndex }) => lastIndex >= (plans[0]?.lastIndex ?? 0))) {
    const { base } = plan;
    const similar = failed.filter(({ kind, owner }) => kind === base.kind && owner === base.owner);
    if (base.kind === 'snapshot' && similar.length >= snapshotsPerHostMax) continue;
    try {
      const salvaged = await runPlan(context, survey, plan, options);
      for (const why of where) context.terminal.show(warning('harmless', why));
      return salvaged;
    } catch (error) {
      if (!(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
      where.push(`starting from ${base.owner}:${base.name} failed: ${error.parts.what}`);
      failed.push(base);
    }
  }
  throw new Failure({
    exit: 'failed',
    what: 'no host could combine the surviving data',
    where,
    next: `fix the problems above, then ${rerunAdvice}`,
  });
}

/** Deletes a temporary file from a host. If that fails, the agent's disk budget deletes it later. */
export async function forgetOnHost(link: NodeLink, sha256: string): Promise<void> {
  await link.call('snapshot.forget', { sha256 }).catch(ignoreErrors(Fault, LinkError));
}

async function runPlan(
  context: CommandContext,
  survey: HostSurvey,
  plan: salvage.SalvagePlan,
  { target = 'end', keys }: SalvageOptions,
): Promise<SalvagedSnapshot> {
  const { owner } = plan.base;
  const link = linkTo(survey, owner);
  const exports: (string | null)[] = [];
  try {
    for (const piece of plan.pieces)
      exports.push(piece.owner === owner ? null : await copyPiece(context, survey, piece, link));
    const request = { history: survey.history, plan, exports, target, keys, requestId: system.randomUUID() };
    const { snapshot, revision } = await context.progress.phase(`Combine the data on ${owner}`, (report) =>
      runOnAgent(link, () => callWithProgress(link, report, 'salvage.run', request)),
    );
    return { link, snapshot, plan, outcome: { revision, isAtTarget: target !== 'end' } };
  } catch (error) {
    for (const sha256 of exports) if (sha256 !== null) await forgetOnHost(link, sha256);
    throw error;
  }
}

/** Returns the SHA-256 of the copy. */
function copyPiece(
  { progress }: CommandContext,
  survey: HostSurvey,
  piece: salvage.LogPiece,
  target: NodeLink,
): Promise<string> {
  const source = linkTo(survey, piece.owner);
  const title = `Copy raft entries ${piece.after + 1} to ${piece.last} from ${piece.owner} to ${target.nodeAddress.name}`;
  return progress.phase(title, async (report) => {
    const { sha256, bytes } = await runOnAgent(source, () =>
      callWithProgress(source, report, 'salvage.exportLog', { history: survey.history, piece }),
    );
    try {
      await distributeSnapshot({ kind: 'host', link: source, sha256, bytes }, source, [target], report);
      return sha256;
    } finally {
      await forgetOnHost(source, sha256);
    }
  });
}

function linkTo({ hosts }: HostSurvey, owner: string): NodeLink {
  const host = hosts.find(({ node }) => node === owner);
  if (host === undefined) throw new RangeError(`${owner} was not surveyed`);
  return host.link;
}
