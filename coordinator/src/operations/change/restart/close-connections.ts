/**
 * The rolling restart that completes a revocation. It is a change of its own, which runs afterward, so that its
 * preconditions cannot delay the revocation.
 */
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { nodesWithRevokedConnections } from '../../../cluster/revocation/open-connections.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { disruptionBlockers } from '../../rolling/plan/next-member.js';
import { runChange } from '../../runner/run-change.js';
import type { RestartObservation } from './plan/plan-restart.js';
import { restartChange } from './restart-change.js';

export interface RevocationRestart {
  readonly restarted: readonly string[];
  /** The nodes whose members may still serve a revoked certificate. */
  readonly pending: readonly string[];
  /** Why the restart was refused or has stopped. */
  readonly failure?: Failure | undefined;
}

export interface RestartConsent {
  /** False if the operator has yet to confirm the restart. */
  readonly yes: boolean;
  readonly disconnectClients?: boolean | undefined;
}

export async function closeRevokedConnections(
  context: CommandContext,
  { yes, disconnectClients = false }: RestartConsent,
): Promise<RevocationRestart> {
  const state = await StateDir.open(context.stateDir);
  const nodes = await nodesWithRevokedConnections(state);
  if (nodes.length === 0) return { restarted: [], pending: [] };
  const change = restartChange(context, { nodes, pending: true, reboot: false, canary: undefined, yes });
  const plan = (observed: RestartObservation) => {
    requireQuorumDuringRestart(observed);
    return change.plan(observed);
  };
  let failure: Failure | undefined;
  try {
    await runChange(context, { ...change, plan }, { yes, disconnectClients });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // The runner wraps a refusal to say that nothing was changed, which is not true of the whole command.
    failure = error.cause instanceof Failure ? error.cause : error;
  }
  const pending = await nodesWithRevokedConnections(state);
  return { restarted: nodes.filter((node) => !pending.includes(node)), pending, failure };
}

/** `restart` accepts downtime, and starts a member that is down. The operator has asked for neither. */
function requireQuorumDuringRestart({ state }: RestartObservation): void {
  const blockers = disruptionBlockers(state);
  if (blockers.length === 0 && state.members.length >= 3) return;
  throw new Failure({
    exit: 'refused',
    what:
      blockers.length > 0
        ? 'the cluster is not healthy'
        : 'with fewer than three members, a restart causes a few seconds of downtime',
    where: blockers,
    next: `${coordinator()} restart --pending`,
  });
}
