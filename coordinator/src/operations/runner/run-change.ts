/**
 * Runs every cluster change through the same phases: observe, plan, rehearse, confirm, replan, execute, verify and
 * audit. A dry run stops before the confirmation. A real run holds the state lock except while waiting at the prompt.
 * Changes marked `urgent` do not take the lock.
 */

import { isDeepStrictEqual } from 'node:util';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { rerunCommand } from '../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { withAlertsSuppressed, withMaintenancePaused } from '../../cluster/agents/agent-lease.js';
import { dependentUnitWarnings } from '../../cluster/agents/plan/dependents.js';
import { connectToAgents, refuseOldAgents, withAgents } from '../../cluster/agents/query-agents.js';
import { queryDependentUnits } from '../../cluster/agents/query-dependents.js';
import type { AgentConnections } from '../../cluster/link/connect.js';
import { findConflictsOfStop, isRepair } from '../../cluster/patroni/observe-patroni.js';
import {
  guardPatroniConflicts,
  type PatroniConflict,
  stepsAfterChange,
} from '../../cluster/patroni/plan/conflicts.js';
import { type Cluster, readCluster, readClusterRecord } from '../../cluster/record/open-cluster.js';
import { auditFailure } from '../../store/audit/audit.js';
import { markInterruptedChangeDone } from '../../store/audit/audit-log.js';
import type { AuditedOperation } from '../../store/audit/operation.js';
import { beginOperation } from '../../store/audit/operation.js';
import { refuseDestroyedCluster } from '../../store/state/destruction.js';
import type { StateLock } from '../../store/state/state-dir.js';
import { StateDir } from '../../store/state/state-dir.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { refuseDuringAdoption } from './adoption-gate.js';
import type { Change, ChangeOutcome, ChangeOutline, ResourceScope, RunChangeOptions } from './change.js';
import { isConfirmedByFlags, promptForConfirmation, requireSeparateConfirmation } from './confirm.js';
import { refuseDuringDrain } from './drain-gate.js';
import { checkOutdatedState, checkStaleState } from './outdated-gate.js';

export const nothingChangedNotice = 'nothing was changed';

export async function runChange<O, P, R>(
  context: CommandContext,
  change: Change<O, P, R>,
  options: RunChangeOptions<NoInfer<O>, NoInfer<P>> = {},
): Promise<ChangeOutcome<O, P, R>> {
  const run = new Run(context, await StateDir.open(context.stateDir), change, options);
  try {
    return await run.runToCompletion();
  } catch (error) {
    throw await run.failed(error);
  } finally {
    await run.close();
  }
}

/** Returns the error to report when the operator declines the prompt and the command has nothing else to print. */
export function declinedFailure(): Failure {
  return new Failure({ exit: 'failed', what: nothingChangedNotice, next: rerunCommand() });
}

/**
 * Returns the result of a change, or throws a Failure if the operator declined the change. Use this only for changes
 * that always have at least one step and do not support a dry run.
 */
export function resultOfChange<R>(outcome: ChangeOutcome<unknown, unknown, R>): R {
  if (outcome.kind !== 'done') throw declinedFailure();
  return outcome.result;
}

/** Adds the "nothing was changed" notice to a Failure. Only the runner may call this. */
export function withNothingChangedNotice(error: unknown): unknown {
  if (!(error instanceof Failure)) return error;
  return new Failure(
    { ...error.parts, what: `${error.parts.what}; ${nothingChangedNotice}` },
    { cause: error },
  );
}

export function formatNumberedSteps(steps: readonly string[]): string {
  return steps.map((step, at) => `${String(at + 1).padStart(2)}. ${step}`).join('\n');
}

interface Planned<O, P> {
  readonly observed: O;
  readonly plan: P;
  readonly outline: ChangeOutline;
}

class Run<O, P, R> implements ResourceScope {
  private readonly releases: (() => void)[] = [];
  private lock: StateLock | undefined;
  private operation: AuditedOperation | undefined;
  private connections: AgentConnections | undefined;
  private hasActed = false;

  constructor(
    private readonly context: CommandContext,
    private readonly state: StateDir,
    private readonly change: Change<O, P, R>,
    private readonly options: RunChangeOptions<O, P>,
  ) {}

  async runToCompletion(): Promise<ChangeOutcome<O, P, R>> {
    const {
      change,
      options: { dryRun = false },
    } = this;
    if (!dryRun && change.urgent !== true) await this.acquire();
    const first = await this.plan();
    const { steps, refusal } = first.outline;
    const rehearsal = steps.length === 0 ? undefined : change.rehearse?.(first.plan, first.observed);
    const warnings = [...((await rehearsal) ?? []), ...(await this.dependentWarnings(first.outline))];
    const conflicts = steps.length > 0 ? await this.patroniConflicts() : [];
    warnings.push(...(await this.guardPatroni(conflicts, first.outline)));
    const stopped = {
      observed: first.observed,
      plan: first.plan,
      steps,
      warnings,
      notes: [...warnings, nothingChangedNotice],
    };
    if (dryRun) return { kind: 'planned', ...stopped };
    if (refusal !== undefined) await this.auditRefusal(refusal, first.outline);
    else if (steps.length === 0) await markInterruptedChangeDone(this.state, change.action);
    if (steps.length === 0) return { kind: 'nothingToDo', ...stopped };

    for (const text of warnings) this.context.terminal.show(text);
    const consent = await this.confirm(first);
    if (consent === 'declined') {
      await this.auditRefusal('declined', first.outline);
      return { kind: 'declined', ...stopped, notes: [nothingChangedNotice] };
    }
    const isFresh = consent === 'given' && rehearsal === undefined;
    const current = isFresh ? first : await this.replan(first.outline);
    const execute = () =>
      change.interruptsMembers
        ? withAlertsSuppressed(this.context.stateDir, () => this.execute(current))
        : this.execute(current);
    const result = await (change.excludesMaintenance
      ? withMaintenancePaused(this.context, change, execute)
      : execute());
    // The warning has scrolled away by now, and a forgotten pause disables the failover.
    for (const step of stepsAfterChange(conflicts)) this.context.terminal.show(`now, for Patroni: ${step}`);
    return {
      kind: 'done',
      observed: current.observed,
      plan: current.plan,
      steps,
      warnings,
      notes: this.hasActed ? [] : [nothingChangedNotice],
      result,
    };
  }

  /** Records the failure in the audit log and returns the error to throw. */
  async failed(error: unknown): Promise<unknown> {
    if (this.operation !== undefined) await this.operation.fail(error);
    else if (this.lock !== undefined || (this.change.urgent === true && this.options.dryRun !== true))
      await auditFailure(this.state, { action: this.change.action }, error);
    return this.hasActed || this.options.stage !== undefined ? error : withNothingChangedNotice(error);
  }

  async close(): Promise<void> {
    this.releaseObserved();
    await this.lock?.release();
  }

  async agents(
    cluster: Cluster,
    nodeAddresses: readonly NodeAddress[],
    mayBeExpired = false,
  ): Promise<AgentConnections> {
    const connections = await connectToAgents(cluster, nodeAddresses, mayBeExpired);
    for (const link of connections.links) this.defer(() => link.close());
    const { dispensableAgents } = this.change;
    if (dispensableAgents !== 'all') await refuseOldAgents(cluster, connections, dispensableAgents);
    const record = this.change.urgent === true ? undefined : await readClusterRecord(this.state);
    if (record !== undefined) await checkStaleState(this.context, cluster, record, connections);
    this.connections = connections;
    return connections;
  }

  defer(release: () => void): void {
    this.releases.push(release);
  }

  private releaseObserved(): void {
    for (const release of this.releases.splice(0)) release();
  }

  private async acquire(): Promise<void> {
    this.lock = await this.state.lock(`coordinator ${this.change.action}`);
  }

  private async plan(): Promise<Planned<O, P>> {
    if (this.change.destroysCluster !== true) await refuseDestroyedCluster(this.state);
    await refuseDuringAdoption(this.state, this.change.duringAdoption);
    const outdated = await this.findOutdatedState();
    if (outdated !== undefined && this.change.endsOutage === undefined) throw outdated;
    const observed = await this.change.observe(this);
    if (outdated !== undefined && this.change.endsOutage?.(observed) === false) throw outdated;
    const plan = this.change.plan(observed);
    this.options.stage?.approve(plan, observed);
    const outline = this.change.outline(plan, observed);
    if (this.change.respectsDrain !== undefined && outline.steps.length > 0 && outline.nodes?.length !== 0)
      await this.refuseDuringDrain(this.change.respectsDrain === true ? undefined : outline.nodes);
    return { observed, plan, outline };
  }

  /** `runStages` warns once for all the dry runs of its plan. */
  private async findOutdatedState(): Promise<Failure | undefined> {
    const { dryRun, stage } = this.options;
    if (this.change.urgent === true || (dryRun === true && stage !== undefined)) return undefined;
    return checkOutdatedState(this.context, this.state, dryRun === true);
  }

  private async refuseDuringDrain(nodes: readonly string[] | undefined): Promise<void> {
    if (this.connections !== undefined) return refuseDuringDrain(this.connections.links, nodes);
    if ((await readClusterRecord(this.state)) === undefined) return;
    const cluster = await readCluster(this.state);
    const addresses = cluster.nodeAddresses.filter(({ name }) => nodes?.includes(name) ?? true);
    await withAgents(cluster, addresses, ({ links }) => refuseDuringDrain(links, nodes));
  }

  private async dependentWarnings({ steps, nodes, removed = [] }: ChangeOutline): Promise<Warning[]> {
    const { interruptsMembers, affectsDependents = interruptsMembers } = this.change;
    if (!affectsDependents || steps.length === 0 || this.options.stage !== undefined) return [];
    const isAffected = ({ name }: NodeAddress) => (nodes?.includes(name) ?? true) || removed.includes(name);
    const query = ({ links }: AgentConnections) =>
      queryDependentUnits(links.filter(({ nodeAddress }) => isAffected(nodeAddress)));
    const disconnectClients = (this.options.disconnectClients ?? false) !== false;
    if (this.connections !== undefined)
      return dependentUnitWarnings(await query(this.connections), removed, disconnectClients);
    if ((await this.state.names('nodes')).length === 0) return [];
    const cluster = await readCluster(this.state);
    return dependentUnitWarnings(
      await withAgents(cluster, cluster.nodeAddresses.filter(isAffected), query),
      removed,
      disconnectClients,
    );
  }

  private async patroniConflicts(): Promise<PatroniConflict[]> {
    const { interruptsMembers, patroniCheck } = this.change;
    if (!interruptsMembers || patroniCheck === 'own' || patroniCheck === 'notNeeded') return [];
    return findConflictsOfStop(this.state, patroniCheck === 'sigterm');
  }

  private async guardPatroni(
    conflicts: readonly PatroniConflict[],
    { nodes }: ChangeOutline,
  ): Promise<Warning[]> {
    const { disconnectClients = false } = this.options;
    const isRefusable =
      disconnectClients === false && conflicts.some(({ severity }) => severity === 'blocks');
    const isEmergency = isRefusable && (await isRepair(this.state, nodes));
    return guardPatroniConflicts(conflicts, isEmergency ? 'emergency' : disconnectClients);
  }

  private async replan(agreed: ChangeOutline): Promise<Planned<O, P>> {
    this.releaseObserved();
    const current = await this.plan();
    const { steps, confirmation, refusal } = current.outline;
    if (isDeepStrictEqual([steps, confirmation], [agreed.steps, agreed.confirmation])) return current;
    throw new Failure({
      exit: 'refused',
      what: 'the cluster has changed since the plan was made',
      where: refusal === undefined ? steps.map((step) => `the plan is now: ${step}`) : [refusal],
      ...refusalAdvice.changedConcurrently(),
    });
  }

  private async confirm({
    plan,
    observed,
    outline: { steps, confirmation, separateConfirmation },
  }: Planned<O, P>): Promise<'given' | 'answered' | 'declined'> {
    const {
      options,
      context: { terminal },
    } = this;
    if (confirmation === undefined || options.stage !== undefined) return 'given';
    // Print the plan for a destructive change even with `--yes`, so that it appears in script logs.
    if (options.yes !== true || confirmation.name !== undefined)
      terminal.show(options.preview?.(plan, observed) ?? formatNumberedSteps(steps));
    if (isConfirmedByFlags(confirmation, options)) {
      await requireSeparateConfirmation(separateConfirmation);
      return 'given';
    }
    const prompt = async () => {
      if (!(await promptForConfirmation(confirmation, terminal))) return false;
      await requireSeparateConfirmation(separateConfirmation, terminal.prompt);
      return true;
    };
    return (await (this.lock?.whilePrompting(prompt) ?? prompt())) ? 'answered' : 'declined';
  }

  private async execute({ plan, observed, outline }: Planned<O, P>): Promise<R> {
    const { change } = this;
    const {
      steps,
      confirmation: _,
      refusal: __,
      separateConfirmation: ___,
      removed: _removed,
      ...facts
    } = outline;
    const operation = await beginOperation(this.auditLog, { action: change.action, plan: steps, ...facts });
    this.operation = operation;
    const result = await change.execute(plan, observed, {
      id: operation.id,
      step: (name, act) => {
        this.hasActed = true;
        this.options.stage?.onStep();
        return operation.step(name, act);
      },
    });
    await change.verify?.(result, observed);
    const closing = change.audit?.(result);
    await operation.finish(closing?.outcome ?? 'ok', closing?.after ?? {});
    return result;
  }

  private get auditLog(): Pick<StateDir, 'append'> {
    const { state, change, context } = this;
    if (change.urgent !== true) return state;
    const warn = ({ message }: Error) =>
      context.terminal.show(warning('emergency', `cannot write the audit log: ${message}`));
    return { append: (...entry) => state.append(...entry).catch(warn) };
  }

  private async auditRefusal(why: string, { nodes = [], before = {} }: ChangeOutline): Promise<void> {
    const operation = await beginOperation(this.auditLog, { action: this.change.action, nodes, before });
    await operation.fail(new Failure({ exit: 'refused', what: why }));
  }
}
