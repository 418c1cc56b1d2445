/** The steps that move Patroni from the source to the target. Unless it is paused, Patroni stops PostgreSQL when it exits. */
import type { PatroniSearch } from '@etcd-agent/etcd';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { describeConflict, findPatroniConflicts } from '../../../../cluster/patroni/plan/conflicts.js';
import type { EtcdSetup } from '../../../../cluster/patroni/plan/facts.js';
import {
  patroniClientCommands,
  patronictlCommands,
  summarizeClusters,
} from '../../../../cluster/patroni/plan/patronictl.js';

export const pauseBeforeStopAdvice = 'pause any Patroni before you stop it, or PostgreSQL stops too';

/** `target` is the cluster as it will be after the migration. */
export function sourcePatroniWarnings(search: PatroniSearch, target: EtcdSetup): Warning[] {
  const prefixes = search.clusters.map(({ prefix }) => prefix);
  const move = {
    message: `Patroni uses the source (${summarizeClusters(prefixes)}); ${pauseBeforeStopAdvice}`,
    before: stopPatroniSteps(search),
    after: startPatroniSteps(prefixes),
  };
  const conflicts = findPatroniConflicts({ ...search, problem: null }, { before: target, after: target })
    .filter(({ severity }) => severity !== 'note')
    .map(({ message }) => `on the target, ${message}; see docs/guides/patroni.md#known-conflicts`);
  return [
    ...(prefixes.length > 0 ? [warning('existing', describeConflict(move))] : []),
    // Patroni stays paused until the printed steps have shown that it works on the target.
    ...conflicts.map((text) => warning('unknown', text)),
    ...(search.problem === null
      ? []
      : [
          warning(
            'unknown',
            `cannot search the source for Patroni, because ${search.problem}; ${pauseBeforeStopAdvice}`,
          ),
        ]),
  ];
}

export function stopPatroniSteps({ clusters }: PatroniSearch): string[] {
  if (clusters.length === 0) return [];
  const unpaused = clusters.filter(({ isPaused }) => !isPaused).map(({ prefix }) => prefix);
  const names = summarizeClusters(clusters.map(({ prefix }) => prefix));
  return [
    ...patronictlCommands('pause --wait', unpaused),
    `on every host of ${names}: systemctl stop patroni   # PostgreSQL keeps running while Patroni is paused`,
  ];
}

export function startPatroniSteps(prefixes: readonly string[], users: readonly string[] = []): string[] {
  if (prefixes.length === 0) return [];
  return [
    ...patroniClientCommands(prefixes, users).map((command) => `${command}   # Patroni's new etcd3 section`),
    `on every host of ${summarizeClusters(prefixes)}: deploy that section and its files, then: systemctl start patroni`,
    ...patronictlCommands('list', prefixes).map(
      (command) => `${command}   # continue only if it shows every member and a leader`,
    ),
    ...patronictlCommands('resume --wait', prefixes),
  ];
}
