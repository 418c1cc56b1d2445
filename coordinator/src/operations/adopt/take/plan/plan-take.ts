/** Plans `adopt take`: which nodes to take, and whether their settings can be kept. */

import { envVariableOf, flagNameOf, parseEtcdVersion, tuningKeyOf } from '@etcd-agent/etcd';
import type { RehearsedSettings, TakeoverCheck } from '@etcd-agent/protocol';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { requireLogReplaySupport } from '../../../../cluster/agents/plan/require-log-replay.js';
import { guardPatroniConflicts, type PatroniConflict } from '../../../../cluster/patroni/plan/conflicts.js';
import { etcdSettingsOf } from '../../../../cluster/specs/plan/tuning.js';
import { isWildcard } from '../../../../store/topology/addresses.js';
import { nodeAddressesOf } from '../../../../store/topology/node-addresses.js';
import { etcdSettings, etcdTuningOf } from '../../../../store/topology/schema/etcd-settings.js';
import { isSameRetention } from '../../../../store/topology/schema/quantities.js';
import type { TopologyFile } from '../../../../store/topology/schema/schema.js';
import { impliedOptionPattern } from '../../inspect/plan/draft-topology.js';
import { etcdSettingValue, parseHostPort, urlAuthority } from '../../inspect/plan/match-members.js';
import { withoutGeneratedSettings } from './previous-specs.js';
import {
  type DiscoveredMember,
  refuseDowntime,
  refuseTakeoverProblems,
  refuseUnknownOptions,
  type TakeoverProblem,
} from './refuse-take.js';

export interface TakeoverRequest {
  /** Defaults to all nodes that are not taken yet. */
  readonly node: string | undefined;
  /** etcd options that may be lost or changed. */
  readonly drop: readonly string[];
  readonly allowDowntime: boolean;
  readonly disconnectClients: boolean;
}

export interface TakeoverFacts {
  /** The derived topology. */
  readonly topology: TopologyFile;
  readonly members: readonly DiscoveredMember[];
  readonly version: string;
  readonly v2Keys: number | null;
  readonly patroniConflicts: readonly PatroniConflict[];
  readonly taken: readonly string[];
  /** One entry for each node that is not taken yet. */
  readonly checks: ReadonlyMap<string, TakeoverCheck>;
}

export interface TakeoverPlan {
  readonly nodes: readonly string[];
  /** The nodes that first need etcd from `etcd.install`. */
  readonly installs: readonly string[];
  /** Whether all nodes are taken afterward. */
  readonly completes: boolean;
  readonly warnings: readonly Warning[];
}

/** Checks every remaining node, even if the request names only one. */
export function planTakeover(
  request: TakeoverRequest,
  { topology, members, version, taken, checks, v2Keys, patroniConflicts }: TakeoverFacts,
): TakeoverPlan {
  refuseUnknownOptions(request.drop, members);
  if (taken.length === 0 && topology.snapshots?.continuous)
    requireLogReplaySupport([parseEtcdVersion(version)]);
  const remaining = nodeAddressesOf(topology).filter(({ name }) => !taken.includes(name));
  const nodes = remaining.map(({ name }) => name).filter((name) => (request.node ?? name) === name);
  const problems: TakeoverProblem[] = [];
  const warnings = new Map<string, string[]>();
  for (const address of remaining) {
    const node = address.name;
    const check = checks.get(node)!;
    const member = withoutGeneratedSettings(members.find((each) => each.node === node)!, check.previous);
    const losses = lostSettings(member, etcdSettingsOf(etcdTuningOf(topology), address), request.drop);
    problems.push(...check.problems.map((problem) => ({ node, ...problem })), ...losses.problems);
    if (member.etcd.dataDir?.path !== address.dataDir)
      problems.push({
        node,
        why: `the data directory is ${member.etcd.dataDir?.path}, but the topology would use ${address.dataDir}`,
        fix: 'Use a data directory whose path has no special characters, and do not move it during the adoption.',
      });
    if (!check.hasBinary && topology.etcd.install === undefined)
      problems.push({
        node,
        why: `the host has no etcd ${version} binary that the agent can run`,
        fix: `Put etcd, etcdctl and etcdutl ${version} on the hosts with the etcd install command.`,
      });
    const dropped =
      losses.dropped.length === 0 ? [] : [`these settings are not kept: ${losses.dropped.join(', ')}`];
    for (const text of nodes.includes(node) ? [...check.warnings, ...dropped] : [])
      warnings.getOrInsert(text, []).push(node);
  }
  refuseTakeoverProblems(problems);
  if (nodes.length > 0) refuseDowntime(members.length, request.allowDowntime);
  return {
    nodes,
    installs: nodes.filter((node) => !checks.get(node)!.hasBinary),
    completes: nodes.length === remaining.length,
    warnings: [
      // A lost setting that applications can notice has been refused above, unless --drop names it.
      ...[...warnings].map(([text, on]) => warning('harmless', `${on.join(', ')}: ${text}`)),
      ...(v2Keys
        ? [warning('existing', 'the cluster has v2 keys; they stay, but no snapshot contains them')]
        : []),
      ...(nodes.length > 0 ? guardPatroniConflicts(patroniConflicts, request.disconnectClients) : []),
    ],
  };
}

/**
 * Options that applications cannot notice, or that matter only for the first start of a member. An enabled
 * force-new-cluster has been refused already.
 */
const harmless =
  /^ETCD_(LOG.*|ENABLE_LOG_ROTATION|DEBUG|DISCOVERY.*|PROXY.*|PRE_VOTE|INITIAL_.*|SOCKET_REUSE_.*|STRICT_RECONFIG_CHECK|FORCE_NEW_CLUSTER|UNSAFE_NO_FSYNC|V2_DEPRECATION|SELF_SIGNED_CERT_VALIDITY|(PEER_)?(AUTO_TLS|CLIENT_(CERT|KEY)_FILE)|EXPERIMENTAL_INITIAL_CORRUPT_CHECK|MAX_(WALS|SNAPSHOTS))$/;

/** Values that are equivalent to not setting an option, or that enable only the initial corruption check. */
const neutral: Readonly<Record<string, RegExp>> = {
  ETCD_CORS: /^\*$/,
  ETCD_HOST_WHITELIST: /^\*$/,
  ETCD_QUOTA_BACKEND_BYTES: /^0$/,
  ETCD_AUTO_COMPACTION_RETENTION: /^0$/,
  ETCD_FEATURE_GATES: /^InitialCorruptCheck=\w+$/,
};

interface Losses {
  readonly problems: readonly TakeoverProblem[];
  /** The options and advertised URLs that change without a refusal. */
  readonly dropped: readonly string[];
}

/**
 * Compares the settings and URLs of a running member with those that the agent would give it.
 * @param accepted the options that the operator has agreed to lose or change, as flags or variables
 */
function lostSettings(
  member: DiscoveredMember,
  next: RehearsedSettings,
  accepted: readonly string[],
): Losses {
  const { node, etcd, clientURLs, peerURLs } = member;
  const isAccepted = (name: string) => accepted.map(envVariableOf).includes(name);
  const compacts = (etcdSettingValue(etcd, 'ETCD_AUTO_COMPACTION_RETENTION') ?? '0') !== '0';
  const changed = etcd.settings
    .filter(({ name }) => compacts || name !== 'ETCD_AUTO_COMPACTION_MODE')
    .filter(
      ({ name, value }) => value !== '' && !impliedOptionPattern.test(name) && !isKept(name, value, next),
    );
  const noticeable = changed.filter(
    ({ name, value }) => affectsClients(name) && !neutral[name]?.test(value ?? '') && !isAccepted(name),
  );
  const problems: TakeoverProblem[] = noticeable.map(({ name, value }) => ({
    node,
    why: `${flagNameOf(name)}${value === null ? '' : `=${value}`} cannot be kept, because it is reserved, invalid or differs between members`,
    fix: `Change ${flagNameOf(name)} on the members first, or accept the change with --drop ${flagNameOf(name)}.`,
  }));
  const listeners = etcd.listeners.filter(({ kind }) => kind === 'client').map(({ url }) => url);
  const separate = etcdSettingValue(etcd, 'ETCD_LISTEN_CLIENT_HTTP_URLS') ?? '';
  for (const url of listeners.filter((each) => !next.listenClientURLs.some((by) => covers(by, each))))
    if (!isAccepted('ETCD_LISTEN_CLIENT_URLS') && !separate.includes(url))
      problems.push({
        node,
        why: `etcd would no longer listen on ${url}`,
        fix: 'Move the clients of such URLs to another URL, then accept the change with --drop listen-client-urls.',
      });
  const [peerURL] = next.initialAdvertisePeerURLs;
  if (peerURLs.join() !== peerURL)
    problems.push({
      node,
      why: `its peer URLs are ${peerURLs.join(', ')}, but a node has exactly one, in the form ${peerURL}`,
      fix: 'Set the peer URL with etcdctl member update.',
    });
  const unadvertised = clientURLs.filter((url) => !next.advertiseClientURLs.some((by) => covers(by, url)));
  return {
    problems,
    dropped: [
      ...changed.filter((each) => !noticeable.includes(each)).map(({ name }) => flagNameOf(name)),
      ...unadvertised.map((url) => `advertising ${url}`),
    ],
  };
}

function affectsClients(name: string): boolean {
  const key = tuningKeyOf(name);
  return key === undefined ? !harmless.test(name) : etcdSettings[key].affectsClients;
}

function isKept(name: string, value: string | null, next: RehearsedSettings): boolean {
  const key = tuningKeyOf(name);
  const kept = key === undefined ? next.options?.[name] : next[key];
  if (kept === undefined || value === null) return false;
  return (
    String(kept) === value || (key === 'autoCompactionRetention' && isSameRetention(value, String(kept)))
  );
}

function covers(listener: string, url: string): boolean {
  const own = parseHostPort(listener);
  const required = parseHostPort(url.replace('//localhost:', '//127.0.0.1:'));
  if (own === undefined || required === undefined || listener.split(':')[0] !== url.split(':')[0])
    return false;
  return (
    urlAuthority(listener) === urlAuthority(url) ||
    (own.port === required.port && (own.host === required.host || isWildcard(own.host)))
  );
}
