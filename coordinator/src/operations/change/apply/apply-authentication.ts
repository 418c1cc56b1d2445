/**
 * Applies the topology's `authentication` key through the change of `auth enable` and `auth disable`. Authentication is
 * disabled before the other changes and enabled after them, because an upgrade from etcd 3.4 must run without it.
 */
import { isAtLeast, parseEtcdVersion } from '@etcd-agent/etcd';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { withNextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { runningVersions } from '../../../cluster/agents/plan/versions.js';
import { withAuthClient } from '../../../cluster/auth/auth-state.js';
import { stepsAfterChange } from '../../../cluster/patroni/plan/conflicts.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { isInstallSourceChange } from '../../../store/topology/changes/change-rules.js';
import type { AuditedSteps, ResourceScope } from '../../runner/change.js';
import { authChange, passwordsPendingText } from '../../security/clients/authentication.js';
import { type AuthPlan, describeAuthPlan, describeGranted } from '../../security/clients/plan/plan-auth.js';
import type { ApplyChange, ApplyObservation } from './apply-change.js';
import type { ApplyPlan, AuthenticationPreview } from './plan/apply-facts.js';

interface Situation {
  readonly observed: ApplyObservation;
  readonly disconnectClients: boolean;
  readonly addsMembers: boolean;
  /** The etcd version after an upgrade that precedes the change. */
  readonly upgradedTo?: string | undefined;
}

/**
 * Returns undefined if etcd already has the setting. A guard refuses the whole request only if the operator has just
 * changed the key and no member is being added, so that the key never blocks a repair.
 */
export async function previewAuthentication(
  { stateDir }: CommandContext,
  scope: ResourceScope,
  { observed: { cluster, target, live }, disconnectClients, addsMembers, upgradedTo }: Situation,
): Promise<AuthenticationPreview | undefined> {
  const enabled = target.authentication;
  if (enabled === undefined || live === undefined) return undefined;
  const isEdited = enabled !== cluster.topology.authentication;
  let isOn: boolean | undefined;
  try {
    const maintenance = await openMaintenanceContext(stateDir);
    isOn = await withAuthClient({ ...maintenance, observe: async () => live.state }, (access) =>
      access.isOn(),
    );
    if (isOn === enabled) return undefined;
    const change = authChange(stateDir, enabled, disconnectClients);
    const facts = await change.observe(scope);
    const members = facts.members.members.map((each) =>
      upgradedTo === undefined ? each : { ...each, version: upgradedTo },
    );
    const plan = change.plan({ ...facts, members: { ...facts.members, members } });
    return { kind: 'planned', enabled, steps: describeAuthPlan(plan), warnings: plan.warnings };
  } catch (error) {
    if (!(error instanceof Failure) || (isEdited && isOn !== undefined && !addsMembers)) throw error;
    if (isOn === undefined && !isEdited) return undefined;
    const { what, where = [], next = suggestedApplyCommand() } = error.parts;
    return skipped(enabled, [what, ...where].join('\n  '), next);
  }
}

/** Returns what remains unmet after the plan has run, and shows the steps that must follow it. */
export function reportAuthentication({ terminal }: CommandContext, plan: AuthPlan): string[] {
  for (const line of describeGranted(plan)) terminal.show(line);
  for (const step of ['enable', 'disable'] as const)
    if (plan.steps.includes(step)) terminal.show(`authentication is ${step}d`);
  if (plan.hostSteps !== undefined)
    return [withNextStep(passwordsPendingText, `\n  ${plan.hostSteps.join('\n  ')}`)];
  for (const step of stepsAfterChange(plan.patroniConflicts ?? []))
    terminal.show(`now, for Patroni: ${step}`);
  return [];
}

/** For `apply --no-converge`, which has no stages. */
export function withAuthenticationKey(
  context: CommandContext,
  change: ApplyChange,
  disconnectClients: boolean,
): ApplyChange {
  let resources: ResourceScope;
  const run = async (enabled: boolean, operation: AuditedSteps): Promise<string[]> => {
    const auth = authChange(context.stateDir, enabled, disconnectClients);
    const observed = await auth.observe(resources);
    const plan = auth.plan(observed);
    await auth.execute(plan, observed, operation);
    return reportAuthentication(context, plan);
  };
  return {
    ...change,
    async observe(scope) {
      resources = scope;
      const observed = await change.observe(scope);
      const plan = change.plan(observed);
      if (plan.kind !== 'live') return observed;
      const addsMembers =
        plan.joining.length + plan.rebuilt.length + (observed.record?.replaces.length ?? 0) > 0;
      const preview = await previewAuthentication(context, scope, {
        observed,
        disconnectClients,
        addsMembers,
      });
      const stage = pendingStage(plan, observed, addsMembers);
      const isPostponed = preview?.kind === 'planned' && preview.enabled && stage !== undefined;
      const next = `${coordinator()} auth enable   # after ${stage}`;
      return {
        ...observed,
        authentication: isPostponed ? skipped(true, `${stage} must finish first`, next) : preview,
      };
    },
    plan(observed) {
      const plan = change.plan(observed);
      return plan.kind === 'live' ? { ...plan, authentication: observed.authentication } : plan;
    },
    rehearse(plan, observed) {
      const { authentication } = observed;
      const rehearsal = change.rehearse?.(plan, observed);
      if (authentication?.kind !== 'planned') return rehearsal;
      return Promise.resolve(rehearsal).then((warnings = []) => [...warnings, ...authentication.warnings]);
    },
    async execute(plan, observed, operation) {
      const { authentication } = observed;
      const enabled = authentication?.kind === 'planned' ? authentication.enabled : undefined;
      if (enabled === false) await run(false, operation);
      const result = await change.execute(plan, observed, operation);
      const unmet = [
        ...(result?.unmet ?? []),
        ...(enabled === true ? await run(true, operation) : []),
        ...(authentication?.kind === 'skipped' ? [authentication.why] : []),
      ];
      return result && { ...result, unmet };
    },
  };
}

/** Names the manual stage that must run before authentication is enabled, if there is one. */
function pendingStage(
  { changes }: ApplyPlan,
  { target, live }: ApplyObservation,
  addsMembers: boolean,
): string | undefined {
  if (addsMembers) return 'the bootstrap of the new nodes';
  if (live === undefined || runningVersions(live.state.members).every((each) => isAtLeast(each, '3.5.0')))
    return undefined;
  const { install } = target.etcd;
  const upcoming =
    install?.from === 'release'
      ? [install.version]
      : [...live.agents.values()].map(({ installed = '' }) => installed);
  const crosses = upcoming
    .flatMap((text) => parseEtcdVersion(text) ?? [])
    .some((each) => isAtLeast(each, '3.5.0'));
  return crosses || (install?.from === 'file' && changes.some(isInstallSourceChange))
    ? 'the upgrade of etcd'
    : undefined;
}

function skipped(enabled: boolean, why: string, next: string): AuthenticationPreview {
  return {
    kind: 'skipped',
    why: withNextStep(
      `authentication: ${enabled} is not in effect: ${why}`,
      next.includes('\n') ? `\n${next}`.replaceAll('\n', '\n  ') : next,
    ),
  };
}
