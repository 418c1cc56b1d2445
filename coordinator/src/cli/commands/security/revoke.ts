/** Implements `coordinator certs revoke`. */
import { withNextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { type FailedAgent, failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import {
  closeRevokedConnections,
  type RevocationRestart,
} from '../../../operations/change/restart/close-connections.js';
import { formatNumberedSteps, resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import { revokeCertificatesChange } from '../../../operations/security/revoke/revoke-change.js';
import { revokeNodeChange } from '../../../operations/security/revoke/revoke-node-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { withRevocationRestart } from './revocation-restart.js';

const nodePrefix = 'node/';

export async function certsRevokeHandler(
  context: CommandContext,
  { which, operator, dryRun, yes }: CliOptions<'certs revoke'>,
): Promise<CommandView> {
  if (operator === (which !== undefined))
    throw new Failure({
      exit: 'usage',
      what: 'certs revoke needs exactly one of: an application name, a serial number, node/NODE, or --operator',
      next: `${coordinator()} certs list`,
    });
  if (which?.startsWith(nodePrefix)) return revokeNode(context, which, { dryRun, yes });
  const change = revokeCertificatesChange(
    context,
    which === undefined ? { kind: 'operator' } : { kind: 'application', which },
  );
  const outcome = await runChange(context, change, { dryRun, yes });
  const {
    plan: { name, serials, restarts, removesUser },
    steps,
    notes,
  } = outcome;
  const document = { kind: 'CertsRevoke', names: operator ? [] : [name], operator, serials, dryRun, steps };
  if (dryRun) return plannedView(document, outcome.observed.connections.failures, notes);
  const { missed, pending, userBlocker } = resultOfChange(outcome);
  const restart =
    restarts.length === 0
      ? { restarted: [], pending: [] }
      : await closeRevokedConnections(context, { yes: true });
  const unreachable = stillMissed(missed, restart);
  const subject = which === name ? name : `certificate ${which} of ${name}`;
  const view: CommandView = {
    document: { ...document, missed: namesOf(unreachable) },
    table: `revoked: ${operator ? "the operator's previous certificates" : subject}`,
    exit: unreachable.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...(removesUser && userBlocker === undefined
        ? [`the etcd user that certs client created for ${name} is deleted`]
        : []),
      ...failedAgentNotes(unreachable, 'does not enforce the revocation yet'),
      ...(unreachable.length === 0
        ? []
        : [`to send the revocation again: ${coordinator()} certs renew --due`]),
      ...(pending.length === 0
        ? []
        : [
            `the agents enforce the revocation already, but etcd on ${pending.join(', ')} started without revocation lists and has a pending restart`,
            `when convenient: ${coordinator()} restart --pending`,
          ]),
      ...(operator
        ? [
            `earlier state exports contain the revoked key; to create a new export: ${coordinator()} state export FILE`,
          ]
        : []),
    ],
  };
  const retry = `${coordinator()} certs revoke ${name}`;
  const unmet =
    userBlocker === undefined ? [] : [withNextStep(`the user ${name} still exists: ${userBlocker}`, retry)];
  return withRevocationRestart(withUnmet(view, unmet), restart);
}

async function revokeNode(
  context: CommandContext,
  which: string,
  options: Pick<CliOptions<'certs revoke'>, 'dryRun' | 'yes'>,
): Promise<CommandView> {
  const node = which.slice(nodePrefix.length);
  const outcome = await runChange(context, revokeNodeChange(context, node), options);
  const { plan: serials, steps, notes } = outcome;
  const { dryRun } = options;
  const document = { kind: 'CertsRevoke', names: [which], operator: false, serials, dryRun, steps };
  if (dryRun) return plannedView(document, outcome.observed.connections.failures, notes);
  const { missed, unmet, warnings } = resultOfChange(outcome);
  const restart = await closeRevokedConnections(context, { yes: true });
  const unreachable = stillMissed(missed, restart);
  const isComplete = unreachable.length === 0 && unmet.length === 0;
  const view: CommandView = {
    document: { ...document, missed: namesOf(unreachable) },
    table: `${isComplete ? 'revoked' : 'partly revoked'}: the previous keys of ${node}`,
    exit: unreachable.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...warnings,
      ...failedAgentNotes(unreachable, 'does not enforce the revocation yet'),
      ...(unreachable.length === 0
        ? []
        : [`when every agent is reachable: ${coordinator()} certs revoke ${which}`]),
      `earlier state exports lack the agent's new certificate; to create a new export: ${coordinator()} state export FILE`,
    ],
  };
  return withRevocationRestart(withUnmet(view, unmet), restart);
}

function plannedView(
  document: { readonly kind: string; readonly steps: readonly string[] },
  unreachable: readonly FailedAgent[],
  notes: readonly string[],
): CommandView {
  return {
    document: { ...document, missed: namesOf(unreachable) },
    table: formatNumberedSteps(document.steps),
    notes: [...failedAgentNotes(unreachable, 'would not be updated'), ...notes],
  };
}

/** A member receives the revocation lists before it restarts. */
function stillMissed(missed: readonly FailedAgent[], { restarted }: RevocationRestart): FailedAgent[] {
  return missed.filter(({ nodeAddress }) => !restarted.includes(nodeAddress.name));
}

function namesOf(agents: readonly FailedAgent[]): string[] {
  return agents.map(({ nodeAddress }) => nodeAddress.name);
}
