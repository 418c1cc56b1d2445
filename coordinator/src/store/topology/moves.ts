/** Nodes of a running cluster that get another address, other ports or other names. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { parseDocument } from 'yaml';
import type { NodeAddress } from './node-addresses.js';
import type { Topology } from './read.js';

/** One node in two topologies. */
export interface Move {
  readonly before: NodeAddress;
  readonly after: NodeAddress;
}

export function movesOf(before: readonly NodeAddress[], after: readonly NodeAddress[]): Move[] {
  return before.flatMap((from) => {
    const to = after.find(({ name }) => name === from.name);
    return to === undefined || isDeepStrictEqual(from, to) ? [] : [{ before: from, after: to }];
  });
}

/** Its etcd listens elsewhere then, or was on its way, which takes a restart. Other names only take another certificate. */
export function movesEtcd({ before, after }: Move): boolean {
  if (before.formerClientURL !== undefined) return true;
  const listens = ({ clientURL, peerURL, listenClientURLs }: NodeAddress) => [
    clientURL,
    peerURL,
    ...listenClientURLs,
  ];
  return !isDeepStrictEqual(listens(before), listens(after));
}

export function changesCertificates({ before, after }: Move): boolean {
  const names = ({ address, dns, ips }: NodeAddress) => [address, ...dns, ...ips];
  return !isDeepStrictEqual(names(before), names(after));
}

/** Nodes that would get a place which another one has until it moves too, each in a sentence. */
export function placesTaken(before: readonly NodeAddress[], moves: readonly Move[]): string[] {
  const places = ({ address, agentPort, clientURL, peerURL }: NodeAddress) => [
    `${address} ${agentPort}`,
    clientURL,
    peerURL,
  ];
  return moves.flatMap(({ after }) => {
    const owner = before.find(
      (node) => node.name !== after.name && places(node).some((place) => places(after).includes(place)),
    );
    return owner === undefined ? [] : [`${after.name} would get a place that ${owner.name} has now`];
  });
}

/** What a certificate has to name while clients and members come to either place. */
export function atBothPlaces({ before, after }: Move): NodeAddress {
  const ips = [...after.ips, before.address, ...before.ips].filter((each) => each !== after.address);
  return { ...after, dns: [...new Set([...after.dns, ...before.dns])], ips: [...new Set(ips)] };
}

/** Keys that say where a node is, with those that it may have from `agent` and `etcd`. */
const placeKeys = ['address', 'dns', 'ips', 'listenClient', 'agentPort', 'clientPort', 'peerPort'] as const;

/** The text of a topology with this node where another topology has it; everything else, comments too, stays as it was written. */
export function withPlace(text: string, before: Topology, after: Topology, name: string): string {
  const document = parseDocument(text);
  const at = before.nodes.findIndex((node) => node.name === name);
  const node = after.nodes.find((each) => each.name === name)!;
  const { agent, etcd } = after;
  // A node that listens at its own address only has to say so where the others do not.
  const listens = etcd.listenClient ?? (before.etcd.listenClient && [node.address]);
  const place = {
    listenClient: listens,
    agentPort: agent.port,
    clientPort: etcd.clientPort,
    peerPort: etcd.peerPort,
    ...node,
  };
  for (const key of placeKeys)
    if (place[key] === undefined) document.deleteIn(['nodes', at, key]);
    else document.setIn(['nodes', at, key], place[key]);
  return document.toString({ lineWidth: 0 });
}
