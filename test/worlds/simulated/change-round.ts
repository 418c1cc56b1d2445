/**
 * A round in which an operator changes the running cluster while members are lost and repaired, and hosts, agents and
 * commands fail.
 */
import type { Fault, FaultTarget, TimedFault } from '../../scenarios/scenario.js';
import type { SimChance } from './chance.js';
import type { FaultRound } from './schedule.js';

/** The upgrade target of each simulated version. */
const next: Readonly<Record<string, string>> = {
  '3.3.25': '3.4.23',
  '3.4.23': '3.5.30',
  '3.5.16': '3.5.30',
  '3.5.30': '3.6.18',
};
/** Upper bound on the duration of a change without faults. */
const changeMs = 12_000;

export function topologyChangeRound(
  chance: SimChance,
  names: readonly FaultTarget[],
  version: string,
): FaultRound {
  const faults: TimedFault[] = [];
  const at = (atMs: number, fault: Fault) => faults.push({ atMs, fault });
  const [moving, replaced, lost] = chance.shuffled(names);
  const changes: Fault[] = chance.shuffled([
    { kind: 'changeSettings' },
    { kind: 'upgrade', to: next[version]! },
    { kind: 'moveNode', on: moving! },
    chance.happens(0.5) ? { kind: 'addNode' } : { kind: 'replaceNode', on: replaced! },
  ]);
  let beginMs = 0;
  for (const change of changes.slice(0, chance.int(1, 2))) {
    // The coordinator upgrades only a recent 3.5 release to 3.6.
    if (change.kind === 'upgrade' && change.to.startsWith('3.6.'))
      at(beginMs, { kind: 'upgrade', to: '3.5.37' });
    // It also refuses an address change on 3.5.0 to 3.5.19.
    if (change.kind === 'moveNode' && version === '3.5.16') at(beginMs, { kind: 'upgrade', to: '3.5.30' });
    at(beginMs, change);
    for (let count = chance.int(0, 3); count > 0; count--)
      disturb(chance, names, beginMs + chance.between(0, changeMs), at);
    beginMs += chance.between(0, 2 * changeMs);
  }
  // A configuration management tool runs on the hosts at the same time.
  const tool = chance.stream('tool');
  for (const kind of ['stopByHand', 'loseConf'] as const)
    if (tool.happens(0.2)) at(tool.between(0, 2 * changeMs), { kind, on: tool.pick(names) });
  const lossMs = chance.between(0, changeMs);
  // Without learners, a new member counts as a voter before it starts, so losing another member would leave two of four
  // down.
  const votesEarly =
    version.startsWith('3.3.') &&
    faults.some(({ fault }) => fault.kind === 'addNode' || fault.kind === 'replaceNode');
  const how = votesEarly ? 'nothing' : chance.pick(['running', 'killed', 'hangs', 'nothing'] as const);
  if (how === 'hangs') at(lossMs, { kind: 'hang', on: lost! });
  else if (how !== 'nothing') at(lossMs, { kind: 'wipe', on: lost!, etcd: how });
  return { faults: faults.sort((a, b) => a.atMs - b.atMs), ends: 'healed' };
}

function disturb(
  chance: SimChance,
  names: readonly FaultTarget[],
  atMs: number,
  at: (atMs: number, fault: Fault) => void,
): void {
  const on = chance.pick(names);
  const forMs = chance.between(300, 20_000);
  const kind = chance.pick(['killAgent', 'powerCut', 'stopAgent', 'kill', 'coordinator'] as const);
  if (kind === 'coordinator') at(atMs, { kind: 'killCoordinator', forMs });
  else if (kind === 'kill') at(atMs, { kind, on });
  else at(atMs, { kind, on, forMs });
}
