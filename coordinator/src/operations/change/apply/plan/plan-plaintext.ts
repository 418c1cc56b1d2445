/** Validates and describes changes to the members' http URLs. */

import type { PlaintextConnections } from '@etcd-agent/protocol';
import { rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import { refuseSharedPort } from '../../../../cluster/agents/plan/versions.js';
import { isHttp, isLoopback, isWildcard, urlHost, urlPort } from '../../../../store/topology/addresses.js';
import { addressMovesOf, moveAffectsEtcd } from '../../../../store/topology/changes/address-moves.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import type { RestartFacts } from '../../../rolling/plan/check-restarts.js';

export interface PlaintextClient {
  readonly node: string;
  /** The address and port that the application is connected to. */
  readonly listener: string;
  readonly address: string;
  readonly connections: number;
  /** Whether the port also serves https, so that the application may already use TLS. */
  readonly isShared: boolean;
}

type Sample = readonly (PlaintextConnections & { readonly node: string })[];

/**
 * Whether a node that stays in the cluster may lose an http listener. After an interrupted change, the running member
 * can have listeners that the stored topology no longer lists.
 */
export function closesPlaintextListener(before: NodeAddress, targets: readonly NodeAddress[]): boolean {
  const after = targets.find(({ name }) => name === before.name);
  if (after === undefined) return false;
  const { plaintextURLs = [], formerClientURL } = before;
  return formerClientURL !== undefined || plaintextURLs.some((url) => !after.plaintextURLs?.includes(url));
}

/**
 * Groups the connections that no http listener in `targets` would accept. Agents also connect to a port that serves
 * both schemes, so a connection to such a port counts only if it is in every sample and no agent reports it as its own.
 */
export function plaintextClients(
  samples: readonly Sample[],
  targets: readonly NodeAddress[],
): PlaintextClient[] {
  const text = ({ address, port }: PlaintextConnections['own'][number]) =>
    `${address.includes(':') ? `[${address}]` : address}:${port}`;
  const ofAgents = new Set(samples.flat().flatMap(({ own }) => own.map(text)));
  const remotes = samples.map(
    (sample) => new Set(sample.flatMap(({ incoming }) => incoming.map(({ remote }) => text(remote)))),
  );
  const users = new Map<string, PlaintextClient>();
  for (const { node, incoming } of samples[0] ?? []) {
    const target = targets.find(({ name }) => name === node);
    if (target === undefined) continue;
    for (const { local, remote, isShared } of incoming) {
      const stays = target.plaintextURLs?.some(
        (url) => urlPort(url) === local.port && (isWildcard(urlHost(url)) || urlHost(url) === local.address),
      );
      const source = text(remote);
      if (stays || (isShared && (ofAgents.has(source) || !remotes.every((each) => each.has(source)))))
        continue;
      const key = `${node} ${text(local)} ${remote.address}`;
      const connections = (users.get(key)?.connections ?? 0) + 1;
      users.set(key, { node, listener: text(local), address: remote.address, connections, isShared });
    }
  }
  return [...users.keys()].sort().map((key) => users.get(key)!);
}

/** Throws Failure if etcd cannot serve the new URLs, or if applications would be disconnected. */
export function checkPlaintextListeners(
  before: readonly NodeAddress[],
  targets: readonly NodeAddress[],
  live: Pick<RestartFacts, 'state'> & { readonly plaintextUsers?: readonly PlaintextClient[] },
  disconnectClients: boolean,
): void {
  const unchanged = (node: NodeAddress) =>
    before.some((each) => each.name === node.name && !addressMovesOf([each], [node]).some(moveAffectsEtcd));
  const changed = targets.filter((node) => !unchanged(node));
  refuseSharedPort(
    changed,
    live.state.members.flatMap(({ version }) => version ?? []),
  );
  const { plaintextUsers: users = [] } = live;
  if (users.length > 0 && !disconnectClients)
    throw new Failure({
      exit: 'refused',
      what: 'applications are connected to an http port that this change closes',
      where: users.map(clientText),
      next: [
        `switch these applications to https (see docs/guides/harden.md), then: ${rerunCommand()}`,
        'to close the port anyway, add --disconnect-clients',
      ].join('\n'),
    });
  // Clients that connect for each request are missing from `users`, and use http for as long as it is advertised.
  const stillAdvertised = before.filter(
    (node) => advertisesHttp(node) && targets.some((each) => each.name === node.name && !each.plaintextURLs),
  );
  if (stillAdvertised.length > 0 && !disconnectClients)
    throw new Failure({
      exit: 'refused',
      what: 'this change closes an http port that the members still advertise',
      where: stillAdvertised.map(
        ({ name, advertiseClientURLs }) => `${name}: ${advertiseClientURLs!.join(', ')}`,
      ),
      next: [
        'first switch the applications to https and remove only plaintext.advertise; see docs/guides/harden.md',
        'to close the port anyway, add --disconnect-clients',
      ].join('\n'),
    });
}

export function stopsAdvertisingHttp(
  before: readonly NodeAddress[],
  targets: readonly NodeAddress[],
): boolean {
  return addressMovesOf(before, targets).some(
    (move) => advertisesHttp(move.before) && !advertisesHttp(move.after),
  );
}

function advertisesHttp(node: NodeAddress): boolean {
  return node.advertiseClientURLs?.some(isHttp) === true;
}

/** Returns the notes to show with the plan. `checkPlaintextListeners` refuses `users` without `--disconnect-clients`. */
export function plaintextListenerWarnings(
  before: readonly NodeAddress[],
  targets: readonly NodeAddress[],
  users: readonly PlaintextClient[],
): string[] {
  const moves = addressMovesOf(before, targets);
  const urls = (node?: NodeAddress) => [...(node?.plaintextURLs ?? []), node?.peerURL ?? ''].filter(isHttp);
  const opened = targets.flatMap((after) =>
    urls(after).filter((url) => !urls(before.find(({ name }) => name === after.name)).includes(url)),
  );
  const closes = moves.some(
    (move) => closesPlaintextListener(move.before, targets) && move.before.plaintextURLs,
  );
  return [
    ...(opened.length === 0
      ? []
      : [
          warning(
            'requested',
            `this change opens ${[...new Set(opened)].join(', ')} without TLS; anyone who can connect can read and change data without a certificate`,
          ),
        ]),
    ...(stopsAdvertisingHttp(before, targets)
      ? [
          warning(
            'requested',
            'clients that discover members, such as Patroni, will switch to https and need certificates',
          ),
        ]
      : []),
    ...users.map((user) => warning('requested', clientText(user))),
    ...(closes && users.length === 0
      ? [
          'no application is connected to the http ports that will be closed',
          warning(
            'unknown',
            'clients that connect only briefly, such as scripts and health checks, are not detected',
          ),
        ]
      : []),
  ];
}

function clientText({ node, listener, address, connections, isShared }: PlaintextClient): string {
  const count = `${connections} ${connections === 1 ? 'connection' : 'connections'}`;
  const source = isLoopback(address) ? `a local client (${address})` : address;
  const scheme = isShared ? '; this port also serves https, so they may already use TLS' : '';
  return `${node}: ${source} has ${count} to ${listener}${scheme}`;
}
