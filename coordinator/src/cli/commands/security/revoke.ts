/** Implements `coordinator certs revoke`. */
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import { formatNumberedSteps, resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import { revokeCertificatesChange } from '../../../operations/security/revoke/revoke-change.js';
import { revokeNodeChange } from '../../../operations/security/revoke/revoke-node-change.js';
import type { CliOptions } from '../../definitions/index.js';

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
    plan: { name, serials, isMonitor },
    steps,
    notes,
  } = outcome;
  const document = { kind: 'CertsRevoke', names: operator ? [] : [name], operator, serials, dryRun, steps };
  const { missed: unreachable, pending } = dryRun
    ? { missed: outcome.observed.connections.failures, pending: [] }
    : resultOfChange(outcome);
  const missed = unreachable.map(({ nodeAddress }) => nodeAddress.name);
  if (dryRun)
    return {
      document: { ...document, missed },
      table: formatNumberedSteps(steps),
      notes: [...failedAgentNotes(unreachable, 'would not be updated'), ...notes],
    };
  return {
    document: { ...document, missed },
    table: `revoked: ${operator ? "the operator's previous certificates" : name}`,
    exit: unreachable.length === 0 ? 'ok' : 'degraded',
    notes: [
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
      ...(isMonitor ? [] : [openConnectionsNote()]),
      ...(operator
        ? [
            `earlier state exports contain the revoked key; to create a new export: ${coordinator()} state export FILE`,
          ]
        : []),
    ],
  };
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
  const unreachable = dryRun ? outcome.observed.connections.failures : resultOfChange(outcome).missed;
  const missed = unreachable.map(({ nodeAddress }) => nodeAddress.name);
  const document = { kind: 'CertsRevoke', names: [which], operator: false, serials, dryRun, steps, missed };
  if (dryRun)
    return {
      document,
      table: formatNumberedSteps(steps),
      notes: [...failedAgentNotes(unreachable, 'would not be updated'), ...notes],
    };
  const { keepsAccess, warnings } = resultOfChange(outcome);
  const isComplete = missed.length === 0 && !keepsAccess;
  return {
    document,
    table: `${isComplete ? 'revoked' : 'partly revoked'}: the previous keys of ${node}`,
    exit: isComplete ? 'ok' : 'degraded',
    notes: [
      ...warnings,
      ...failedAgentNotes(unreachable, 'does not enforce the revocation yet'),
      ...(missed.length === 0
        ? []
        : [`when every agent is reachable: ${coordinator()} certs revoke ${which}`]),
      openConnectionsNote(),
      `earlier state exports lack the agent's new certificate; to create a new export: ${coordinator()} state export FILE`,
    ],
  };
}

function openConnectionsNote(): string {
  return `established connections stay open; to close them: ${coordinator()} restart`;
}
