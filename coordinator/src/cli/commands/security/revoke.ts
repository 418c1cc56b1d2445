/** Implements `coordinator certs revoke`. */
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import { formatNumberedSteps, resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import { revokeCertificatesChange } from '../../../operations/security/revoke/revoke-change.js';
import type { CliOptions } from '../../definitions/index.js';

export async function certsRevokeHandler(
  context: CommandContext,
  { which, operator, dryRun, yes }: CliOptions<'certs revoke'>,
): Promise<CommandView> {
  if (operator === (which !== undefined))
    throw new Failure({
      exit: 'usage',
      what: 'certs revoke needs exactly one of: an application name, a serial number, or --operator',
      next: `${coordinator()} certs list`,
    });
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
      ...(isMonitor ? [] : [`established connections stay open; to close them: ${coordinator()} restart`]),
      ...(operator
        ? [
            `earlier state exports contain the revoked key; to create a new export: ${coordinator()} state export FILE`,
          ]
        : []),
    ],
  };
}
