/** `coordinator auth status|enable|disable`. */
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { stepsAfterChange } from '../../../cluster/patroni/plan/conflicts.js';
import { declinedFailure, formatNumberedSteps, runChange } from '../../../operations/runner/run-change.js';
import {
  authChange,
  observeAuth,
  observeGrants,
  passwordsPendingText,
} from '../../../operations/security/clients/authentication.js';
import {
  describeLockedOutClient,
  findLockedOutClients,
  grantAccessSteps,
} from '../../../operations/security/clients/plan/access.js';
import { describeGranted } from '../../../operations/security/clients/plan/plan-auth.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

export async function authStatusHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const observed = await observeAuth(stateDir);
  const { access, applications } = observed;
  const { enabled } = access;
  const locked = findLockedOutClients(applications, access);
  const { grants, revoked } = await observeGrants(observed);
  const users = access.users.map(({ name, roles }) => ({
    name,
    roles,
    prefixes: grants.get(name) ?? null,
    usedBy: [
      ...(name === 'root' ? ['operator', 'agents'] : []),
      ...(applications.some((each) => each.name === name) ? [name] : []),
    ],
  }));
  const rows = users.map(({ name, roles, prefixes, usedBy }) => [
    name,
    roles.join(', '),
    keysText(roles, prefixes),
    usedBy.join(', '),
  ]);
  return {
    document: { kind: 'AccessControl', enabled, users, lockedOut: locked },
    table: [
      stateText(enabled),
      ...(rows.length === 0 ? [] : [renderTable(['USER', 'ROLES', 'KEYS', 'USED BY'], rows)]),
    ].join('\n\n'),
    exit: enabled && locked.length + revoked.length > 0 ? 'degraded' : 'ok',
    notes: enabled
      ? [
          ...locked.map(describeLockedOutClient),
          ...revoked.map((name) => `${name}: it is revoked, but its user still exists`),
          ...grantAccessSteps(locked, observed).map(nextStep),
          ...revoked.map((name) => nextStep(`${coordinator()} certs revoke ${name}`)),
        ]
      : // Only the plan of `auth enable` knows which users it can create.
        [...locked.map(describeLockedOutClient), nextStep(`${coordinator()} auth enable`)],
  };
}

function keysText(roles: readonly string[], prefixes: readonly string[] | null): string {
  if (roles.includes('root')) return 'all';
  return prefixes === null ? 'see its roles' : prefixes.join(', ') || 'none';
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
  const { hostSteps, patroniConflicts: conflicts = [] } = plan;
  const isDone = kind === 'done' && hostSteps === undefined;
  const key = observed.topology.authentication;
  const view: CommandView = {
    document: {
      kind: 'AccessControl',
      enabled: isDone ? enabled : observed.access.enabled,
      outcome: kind,
      steps,
      warnings: plan.warnings.map(warningText),
    },
    table:
      kind === 'planned' && steps.length > 0
        ? formatNumberedSteps(steps)
        : stateText(enabled && hostSteps === undefined),
    notes: [
      ...notes,
      ...(kind === 'done' ? describeGranted(plan) : []),
      ...(hostSteps ?? []).map(nextStep),
      ...(isDone && key === !enabled
        ? [`also set authentication: ${enabled} in your topology file, or the next apply reverts this`]
        : []),
      ...(isDone ? stepsAfterChange(conflicts).map(nextStep) : []),
      ...(isDone && enabled ? [`if an application is rejected: ${coordinator()} auth disable`] : []),
    ],
  };
  return withUnmet(view, kind === 'done' && !isDone ? [passwordsPendingText] : []);
}

function stateText(enabled: boolean): string {
  return `authentication is ${enabled ? 'enabled' : 'disabled'}`;
}
