/** Refuses a deletion that selects more than the operator probably meant, or that harms a running application. */
import { type KeyRange, kubernetes, type PatroniSearch } from '@etcd-agent/etcd';
import { shellQuote } from '../../../../base/advice/shell-quote.js';
import {
  coordinator,
  rerunCommand,
  rerunCommandWithArguments,
} from '../../../../base/advice/suggested-commands.js';
import { type Override, refuseHarm, type Warning, warning } from '../../../../base/advice/warning.js';
import {
  patronictlCommands,
  summarizeClusters,
  withPatronictlHint,
} from '../../../../cluster/patroni/plan/patronictl.js';
import { deletionRanges } from './deletion-ranges.js';
import { isOwnPath, siblingsOverride } from './siblings.js';

export interface DeletionRequest {
  /** The typed prefixes, which exclude those of the preset. */
  readonly prefixes: readonly string[];
  readonly preset?: keyof typeof kubernetes.resetPrefixPresets | undefined;
  readonly withSiblings?: boolean;
  readonly force?: boolean;
  /** A dry run only warns of running applications, so that it can be used before they are stopped. */
  readonly dryRun?: boolean;
}

export interface PrefixKeyCount {
  readonly prefix: string;
  readonly keys: number;
  /** The first paths that the prefix matches. Set only if it lacks a final slash, and so matches other paths. */
  readonly siblings?: readonly PrefixKeyCount[];
}

export interface DeletionFacts {
  readonly counts: readonly PrefixKeyCount[];
  /** Only the clusters with selected keys. */
  readonly patroni: PatroniSearch;
  /** The selected prefixes that a running API server watches, as latin1 strings, and the number of their keys. */
  readonly watched: { readonly prefixes: readonly string[]; readonly keys: number };
}

export interface DeletionPlan {
  readonly total: number;
  /** The keys that each need a revision of their own. */
  readonly singleRanges: readonly KeyRange[];
  readonly warnings: readonly Warning[];
}

/** Each takes a round trip and a disk sync, so more would take minutes. */
const singleDeletesMax = 5_000;

export function planDeletion(request: DeletionRequest, facts: DeletionFacts): DeletionPlan {
  const { counts, watched } = facts;
  const watchedBytes = watched.prefixes.map((prefix) => Buffer.from(prefix, 'latin1'));
  return {
    total: counts.reduce((sum, { keys }) => sum + keys, 0),
    // A Kubernetes watch resumes after the last revision that it saw, and misses the other changes of that revision.
    singleRanges: watched.keys <= singleDeletesMax ? deletionRanges(watchedBytes) : [],
    warnings: [
      ...checkSiblings(request, counts),
      ...checkPatroni(request, facts),
      ...checkKubernetes(request, facts),
    ],
  };
}

export function selectedPrefixes({ prefixes, preset }: DeletionRequest): string[] {
  return [...prefixes, ...(preset === undefined ? [] : kubernetes.resetPrefixPresets[preset])];
}

/** Whether the prefix asks for a reset. OpenShift's runbooks spell out the prefixes of its preset. */
export function isResetPrefix(prefix: string, { preset = 'openshift' }: DeletionRequest): boolean {
  const { resetPrefixPresets: presets } = kubernetes;
  return [...presets.openshift, ...presets[preset]].some((each) => each === prefix);
}

function checkSiblings(request: DeletionRequest, counts: readonly PrefixKeyCount[]): Warning[] {
  const isUnnamed = ({ prefix: path }: PrefixKeyCount): boolean =>
    !counts.some(({ prefix }) => isOwnPath(path, prefix));
  const broad = counts.filter(({ siblings = [] }) => siblings.some(isUnnamed));
  const narrower = new Map(broad.map(({ prefix }) => [prefix, `${prefix}/`]));
  return broad.map(({ prefix, siblings = [] }) => {
    const hasOwnPath = siblings.some((each) => each.prefix === `${prefix}/`);
    const harm = {
      what: `${prefix} has no final slash, so it matches other paths than ${prefix}/`,
      where: siblings.filter(isUnnamed).map((each) => each.prefix),
      next: hasOwnPath
        ? rerunCommandWithArguments(narrower)
        : `${coordinator()} data list ${shellQuote(prefix)}   # then pass each path with its final slash`,
    };
    return refuseHarm(
      harm,
      siblingsOverride(request.withSiblings === true || isResetPrefix(prefix, request)),
    );
  });
}

function checkPatroni(request: DeletionRequest, { patroni }: DeletionFacts): Warning[] {
  const running = patroni.clusters.map(({ prefix }) => prefix);
  if (running.length === 0)
    return patroni.problem === null
      ? []
      : [warning('unknown', `cannot check whether Patroni uses these keys, because ${patroni.problem}`)];
  const harm = {
    what: `a running Patroni uses these keys (${summarizeClusters(running)})`,
    cause:
      'without its keys, Patroni forgets a pause and its synchronous replica, and can promote another server',
    next: withPatronictlHint([
      ...patronictlCommands('pause --wait', running),
      'on every database host: systemctl stop patroni   # PostgreSQL keeps running while Patroni is paused',
      `when its leases have expired: ${rerunCommand()}`,
    ]).join('\n'),
  };
  return [refuseHarm(harm, forceOverride(request))];
}

function checkKubernetes(request: DeletionRequest, { counts, watched }: DeletionFacts): Warning[] {
  const typed = counts
    .filter(({ prefix, keys }) => keys > 0 && !isResetPrefix(prefix, request))
    .map(({ prefix }) => prefix);
  const used = watched.prefixes.filter((prefix) => kubernetes.overlapsPrefixes(prefix, typed));
  const next = `${kubernetes.stopApiServersAdvice}\nthen: ${rerunCommand()}`;
  const warnings: Warning[] = [];
  const whole = used.find((prefix) => kubernetes.defaultRegistryPrefixes.includes(prefix));
  if (whole !== undefined) {
    const what = `a Kubernetes API server is running, and this deletes all of its keys under ${whole}`;
    warnings.push(refuseHarm({ what, next }, forceOverride(request)));
  }
  if (watched.keys > singleDeletesMax) {
    const what = `a Kubernetes API server is running, and its clients can miss deletes of more than ${singleDeletesMax} keys`;
    // No controller acts on an event that it still lists.
    if (!used.every(kubernetes.isEventKey)) refuseHarm({ what, next }, forceOverride(request));
    warnings.push(
      warning('requested', `${what}; restart the API servers and the controllers after the deletion`),
    );
  }
  return warnings;
}

function forceOverride({ force = false, dryRun = false }: DeletionRequest): Override {
  return { flag: '--force', isGiven: force || dryRun, effect: 'deletes the keys while it runs' };
}
