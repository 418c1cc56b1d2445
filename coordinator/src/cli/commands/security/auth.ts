/** `coordinator auth status|enable|disable`. */
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { stepsAfterChange } from '../../../cluster/patroni/plan/conflicts.js';
import { declinedFailure, formatNumberedSteps, runChange } from '../../../operations/runner/run-change.js';
import { authChange, observeAuth } from '../../../operations/security/clients/authentication.js';
import { findLockedOutClients } from '../../../operations/security/clients/plan/access.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';
import { lockedOutNotes } from './locked-out.js';

export async function authStatusHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const { access, applications } = await observeAuth(stateDir);
  const { enabled } = access;
  const locked = findLockedOutClients(applications, access);
  const users = access.users.map(({ name, roles }) => ({
    name,
    roles,
    usedBy: [
      ...(name === 'root' ? ['operator', 'agents'] : []),
      ...(applications.some((each) => each.name === name) ? [name] : []),
    ],
  }));
  const rows = users.map(({ name, roles, usedBy }) => [name, roles.join(', '), usedBy.join(', ')]);
  return {
    document: { kind: 'AccessControl', enabled, users, lockedOut: locked },
    table: [
      stateText(enabled),
      ...(rows.length === 0 ? [] : [renderTable(['USER', 'ROLES', 'USED BY'], rows)]),
    ].join('\n\n'),
    exit: enabled && locked.length > 0 ? 'degraded' : 'ok',
    notes: lockedOutNotes(locked),
  };
}

export function authEnableHandler(
  context: CommandContext,
  flags: CliOptions<'auth enable'>,
): Promise<CommandView> {
  return authSwitch(context, true, flags);
}

export function authDisableHandler(
  context: CommandContext,
  flags: CliOptions<'auth disable'>,
): Promise<CommandView> {
  return authSwitch(context, false, flags);
}

async function authSwitch(
  context: CommandContext,
  enabled: boolean,
  flags: CliOptions<'auth disable'> & { readonly disconnectClients?: boolean },
): Promise<CommandView> {
  const change = authChange(context.stateDir, enabled, flags.disconnectClients);
  const outcome = await runChange(context, change, flags);
  const { kind, plan, observed, steps, notes } = outcome;
  if (kind === 'declined') throw declinedFailure();
  const isDone = kind === 'done';
  const conflicts = plan.patroniConflicts ?? [];
  return {
    document: {
      kind: 'AccessControl',
      enabled: isDone ? enabled : observed.access.enabled,
      outcome: kind,
      steps,
      warnings: plan.warnings.map(warningText),
    },
    table: isDone || steps.length === 0 ? stateText(enabled) : formatNumberedSteps(steps),
    notes: [
      ...notes,
      ...(isDone ? stepsAfterChange(conflicts).map(nextStep) : []),
      ...(isDone && enabled ? [`if an application is rejected: ${coordinator()} auth disable`] : []),
    ],
  };
}

function stateText(enabled: boolean): string {
  return `authentication is ${enabled ? 'enabled' : 'disabled'}`;
}
