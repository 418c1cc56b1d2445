/** Describes the systemd units that depend on etcd, for plans, `check` and rolling changes. */

import type { DependentUnitView } from '@etcd-agent/protocol';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { rerunCommand } from '../../../base/advice/suggested-commands.js';
import { refuseHarm, type Warning, warning } from '../../../base/advice/warning.js';

export interface NodeDependentUnits {
  readonly node: string;
  readonly units: readonly DependentUnitView[];
}

export const useWantsDirectiveAdvice =
  'replace Requires=, BindsTo= or PartOf=etcd.service with Wants=etcd.service, keep After=, and run systemctl daemon-reload';

/** Returns one sentence for the units that the agent's stops reach, and one for the others. */
export function dependentUnitEffects(units: readonly DependentUnitView[]): string[] {
  const bound = unitNames(units.filter(({ isBound }) => isBound));
  const others = unitNames(units.filter(({ isBound }) => !isBound));
  return [
    ...(bound === '' ? [] : [`every restart of etcd also restarts ${bound}`]),
    ...(others === ''
      ? []
      : [`a crash of etcd also restarts ${others}, but a restart by the agent does not`]),
  ];
}

/**
 * Returns the warnings for a plan that may stop etcd on these nodes. Nodes with the same units share a line. Throws
 * Failure if a unit would stop permanently, unless `--disconnect-clients` was given.
 */
export function dependentUnitWarnings(
  dependents: readonly NodeDependentUnits[],
  removed: readonly string[] = [],
  disconnectClients = false,
): Warning[] {
  const stopped: string[] = [];
  const nodesByEffect = new Map<string, string[]>();
  for (const { node, units } of dependents) {
    const running = units.filter(({ state }) => state === 'running' || state === 'changing');
    if (running.length === 0) continue;
    const removal = `removing the member stops ${unitNames(running)}, which cannot start without it`;
    if (removed.includes(node)) stopped.push(`on ${node}, ${removal}`);
    const effects = removed.includes(node) ? [removal] : dependentUnitEffects(running);
    for (const effect of effects) nodesByEffect.getOrInsert(effect, []).push(node);
  }
  if (stopped.length > 0)
    refuseHarm(
      {
        what: 'applications would stop together with etcd',
        where: stopped,
        next: `stop these units, or ${useWantsDirectiveAdvice}\nthen: ${rerunCommand()}`,
      },
      { flag: '--disconnect-clients', isGiven: disconnectClients, effect: 'stops them' },
    );
  const lines = [...nodesByEffect].map(([effect, nodes]) => `on ${nodes.join(', ')}, ${effect}`);
  // The operator's own unit files ask for this, and `systemctl restart etcd` has the same effect.
  return lines.map((line, at) =>
    warning(
      'requested',
      at < lines.length - 1 ? line : `${line}\n  to avoid that, ${useWantsDirectiveAdvice}`,
    ),
  );
}

/** Describes units that are not running again after etcd's restart. */
export function describeFailedUnitRestart({ node, units }: NodeDependentUnits): {
  what: string;
  next: string;
} {
  const words = units.map(({ name }) => shellQuote(name)).join(' ');
  return {
    what: `${unitNames(units)} on ${node} stopped with etcd and did not start again`,
    next: [
      `on ${node}: systemctl status ${words}`,
      `fix the cause, then on ${node}: systemctl restart ${words}`,
      `or, to do without, on ${node}: systemctl stop ${words}; systemctl reset-failed ${words}`,
    ].join('\n'),
  };
}

function unitNames(units: readonly DependentUnitView[]): string {
  return units.map(({ name }) => name).join(', ');
}
