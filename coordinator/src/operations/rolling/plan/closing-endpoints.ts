/**
 * Decides whether a change closes the last endpoint that an application knows.
 *
 * Patroni reads its hosts only when it starts. It later discovers members, but not with `use_proxies`, and it forgets them
 * at its next start. Only an endpoint that is older than the Patroni process is therefore safe. A process is identified
 * by its lease. Other clients, such as kube-apiserver, connect to every endpoint that they know.
 */
import type { PatroniSearch, RunningPatroni } from '@etcd-agent/etcd';
import { rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { refuseHarm, type Warning, warning } from '../../../base/advice/warning.js';
import { disconnectOverride } from '../../../cluster/patroni/plan/conflicts.js';
import { patroniHostsSetting } from '../../../cluster/patroni/plan/hosts-setting.js';
import { onHosts, pause, resume } from '../../../cluster/patroni/plan/known-conflicts.js';
import { summarizeClusters, withPatronictlHint } from '../../../cluster/patroni/plan/patronictl.js';
import type { NewEndpoint } from '../../../store/state/new-endpoints.js';
import { isHttp, isLoopback, isWildcard, urlHost, urlPort } from '../../../store/topology/addresses.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

export interface ConnectedClient {
  readonly node: string;
  readonly address: string;
  readonly connections: number;
}

export interface EndpointUsers {
  /** The nodes with a healthy member. The endpoints of the others are closed already. */
  readonly serving: readonly NodeAddress[];
  /** The applications that are connected to any member. */
  readonly clients: readonly ConnectedClient[];
  readonly patroni: PatroniSearch;
  readonly newEndpoints: readonly NewEndpoint[];
}

interface StrandedApplications {
  /** Has only the members that know no remaining endpoint. */
  readonly clusters: readonly RunningPatroni[];
  readonly clients: readonly ConnectedClient[];
  /** The endpoints that serve both before and after the change. */
  readonly kept: readonly string[];
}

/**
 * Refuses a change that leaves an application without an endpoint.
 *
 * @param after the nodes that are left after this change
 * @param final the nodes that applications should use, if later stages add or remove some
 */
export function guardClosingEndpoints(
  users: EndpointUsers,
  after: readonly NodeAddress[],
  disconnectClients: boolean,
  final = after,
): Warning[] {
  if (!closesEndpoints(users.serving, after)) return [];
  const stranded = findStrandedApplications(users, after);
  const where = describeStranded(stranded);
  const { problem } = users.patroni;
  const unknown =
    problem === null ? [] : [warning('unknown', `cannot check the endpoints of Patroni, because ${problem}`)];
  if (where.length === 0) return unknown;
  const harm = {
    what: 'this change closes every endpoint that an application is known to have',
    where,
    next: stepsBeforeClosing(stranded, users.serving, final).join('\n'),
  };
  return [...unknown, refuseHarm(harm, disconnectOverride(disconnectClients, 'closes the endpoints anyway'))];
}

/** Announces that a run which adds nodes will stop before it removes the old ones. */
export function deferredRemovalWarnings(
  users: EndpointUsers,
  final: readonly NodeAddress[],
  disconnectClients: boolean,
): Warning[] {
  const where = describeStranded(findStrandedApplications(users, final));
  if (where.length === 0) return [];
  const [reason, text] = disconnectClients
    ? (['requested', 'this run closes every endpoint that an application is known to have'] as const)
    : ([
        'harmless',
        'this run stops with exit code 3 before the removal, so that you can update the applications',
      ] as const);
  return [warning(reason, [text, ...where].join('\n  '))];
}

/** Returns the steps that give Patroni the `final` endpoints, unless it has started since the last of them opened. */
export function patroniEndpointNotes(users: EndpointUsers, final: readonly NodeAddress[]): string[] {
  const urls = final.flatMap(advertisedURLs);
  const opensSome = urls.some((url) => !users.serving.some((node) => serves(node, url)));
  const outdated = users.patroni.clusters.filter(({ prefix, members }) =>
    members.some(({ name }) => opensSome || urls.some((url) => isNewerThanMember(url, users, prefix, name))),
  );
  if (outdated.length === 0) return [];
  return [
    'Patroni reads its hosts only when it starts, so after this change:',
    ...withPatronictlHint(patroniSteps(outdated, final)).map((step) => `  ${step}`),
  ];
}

/** Returns the client URLs in the member list. */
export function advertisedURLs({ advertiseClientURLs, clientURL }: NodeAddress): readonly string[] {
  return advertiseClientURLs ?? [clientURL];
}

/** Returns the `hosts` line with the ports that Patroni would discover, which are those of its protocol. */
export function patroniHostsOf(nodes: readonly NodeAddress[]): string {
  return patroniHostsSetting([...new Set(nodes.flatMap((node) => advertisedURLs(node).slice(0, 1)))]);
}

export function closesEndpoints(before: readonly NodeAddress[], after: readonly NodeAddress[]): boolean {
  return before.some((node) => urlsOf(node).some((url) => !stillServes(node.name, url, after)));
}

export function describeClient({ node, address, connections }: ConnectedClient): string {
  return `${address} is connected to ${node} (${connections} ${connections === 1 ? 'connection' : 'connections'})`;
}

function findStrandedApplications(users: EndpointUsers, after: readonly NodeAddress[]): StrandedApplications {
  const keptOf = (node: NodeAddress) =>
    advertisedURLs(node).filter((url) => stillServes(node.name, url, after));
  const kept = users.serving.flatMap(keptOf);
  const clusters = users.patroni.clusters.flatMap((cluster) => {
    const members = cluster.members.filter(({ name }) =>
      kept.every((url) => isNewerThanMember(url, users, cluster.prefix, name)),
    );
    return members.length === 0 ? [] : [{ ...cluster, members }];
  });

  // Patroni connects to only one of its endpoints. Behind a DNS name or NAT, any client may be a Patroni.
  const members = users.patroni.clusters.flatMap((cluster) => cluster.members);
  const isPatroni = (address: string) => members.some(({ hosts }) => hosts.includes(address));
  const hasHiddenPatroni = members.some(
    ({ hosts }) => !users.clients.some(({ address }) => hosts.includes(address)),
  );
  if (hasHiddenPatroni && kept.length > 0) return { clusters, clients: [], kept };

  const connections = users.clients.flatMap((client) => {
    const node = users.serving.find(({ name }) => name === client.node);
    if (node === undefined || isPatroni(client.address)) return [];
    const keepsLoopback =
      isLoopback(client.address) && stillServes(node.name, `https://127.0.0.1:${node.clientPort}`, after);
    return [{ client, stays: keepsLoopback || keptOf(node).length > 0 }];
  });
  const safe = new Set(connections.filter(({ stays }) => stays).map(({ client }) => client.address));
  const clients = connections.map(({ client }) => client).filter(({ address }) => !safe.has(address));
  return { clusters, clients, kept };
}

function isNewerThanMember(
  url: string,
  { newEndpoints, patroni }: EndpointUsers,
  prefix: string,
  name: string,
): boolean {
  const endpoint = newEndpoints.find((each) => each.url === url);
  if (endpoint === undefined) return false;
  const lease = patroni.leases?.get(`${prefix}members/${name}`) ?? '';
  return endpoint.olderLeases?.includes(lease) ?? true;
}

function describeStranded({ clusters, clients }: StrandedApplications): string[] {
  const names = clusters.map(
    ({ prefix, members }) => `${prefix} (${members.map(({ name }) => name).join(', ')})`,
  );
  const patroni = `Patroni in ${summarizeClusters(names)} has not been restarted since a remaining endpoint opened`;
  return [
    ...(clusters.length === 0 ? [] : [patroni]),
    ...clients.map((client) => `${describeClient(client)}, and to no remaining endpoint`),
  ];
}

function stepsBeforeClosing(
  { clusters, clients, kept }: StrandedApplications,
  serving: readonly NodeAddress[],
  final: readonly NodeAddress[],
): string[] {
  if (kept.length === 0)
    return [
      serving.length > 1
        ? 'change one node first, with its own address or clientPort in the topology; give the applications the endpoints that this prints, then change the others'
        : 'add a node with the new endpoint instead, and remove this one; or stop the applications, after pausing any Patroni',
    ];
  const addresses = [...new Set(clients.map(({ address }) => address))].join(', ');
  const endpoints = final.map(({ clientURL }) => clientURL).join(',');
  return withPatronictlHint([
    ...(clients.length === 0
      ? []
      : [`on ${addresses}: restart the application with the endpoints ${endpoints}`]),
    ...(clusters.length === 0 ? [] : patroniSteps(clusters, final)),
    rerunCommandWithoutDryRun(),
  ]);
}

function patroniSteps(clusters: readonly RunningPatroni[], nodes: readonly NodeAddress[]): string[] {
  return [
    ...pause(clusters),
    onHosts(
      clusters,
      `set "${patroniHostsOf(nodes)}" in Patroni's etcd3 section, then: systemctl restart patroni`,
    ),
    ...resume(clusters),
  ];
}

function stillServes(name: string, url: string, after: readonly NodeAddress[]): boolean {
  return after.some((node) => node.name === name && serves(node, url));
}

function serves(node: NodeAddress, url: string): boolean {
  const covers = (listener: string) =>
    isWildcard(urlHost(listener)) && isHttp(listener) === isHttp(url) && urlPort(listener) === urlPort(url);
  return urlsOf(node).some((each) => each === url || covers(each));
}

function urlsOf(node: NodeAddress): string[] {
  return [...advertisedURLs(node), node.clientURL, ...node.listenClientURLs, ...(node.plaintextURLs ?? [])];
}
