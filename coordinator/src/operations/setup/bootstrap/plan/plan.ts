/**
 * Plans the remaining bootstrap steps based on the topology, the stored cluster record and the current state of the
 * nodes. The planner is a pure function that returns plain JSON. An interrupted bootstrap is resumed by running the
 * planner again.
 */

import {
  type BootstrapFacts,
  type BootstrapNodeFacts,
  type BootstrapRefusal,
  desiredNodes,
  isAwaitingRejoin,
  isEtcdServiceActive,
} from './bootstrap-facts.js';
import { bootstrapRefusals } from './refusals.js';

export type BootstrapStep =
  | { readonly kind: 'enrol'; readonly nodes: readonly string[] }
  | { readonly kind: 'quarantine'; readonly nodes: readonly string[]; readonly bootstrapId: string }
  | { readonly kind: 'install'; readonly nodes: readonly string[] }
  | { readonly kind: 'preflight'; readonly nodes: readonly string[] }
  | { readonly kind: 'certify'; readonly nodes: readonly string[] }
  /**
   * Saves the cluster record. With `new`, generates a new cluster token and IDs. With `next`, only increments the
   * record's generation number.
   */
  | { readonly kind: 'record'; readonly what: 'new' | 'next' }
  | { readonly kind: 'configure'; readonly nodes: readonly string[] }
  | { readonly kind: 'start'; readonly nodes: readonly string[] }
  | { readonly kind: 'verify'; readonly nodes: readonly string[] };

export type BootstrapPlan =
  | { readonly kind: 'refuse'; readonly refusals: readonly BootstrapRefusal[] }
  | { readonly kind: 'steps'; readonly steps: readonly BootstrapStep[] };

export function planBootstrap(facts: BootstrapFacts): BootstrapPlan {
  const no = bootstrapRefusals(facts);
  if (no.length > 0) return { kind: 'refuse', refusals: no };
  const omitted = facts.lost === undefined ? [] : ['start', 'verify'];
  return {
    kind: 'steps',
    steps: stepsOf(facts).filter(
      (step) => !omitted.includes(step.kind) && (!('nodes' in step) || step.nodes.length > 0),
    ),
  };
}

function stepsOf({
  nodes: allNodes,
  record,
  reset,
  specsDiffer,
  toInstall,
}: BootstrapFacts): BootstrapStep[] {
  const nodes = desiredNodes({ nodes: allNodes, record });
  const all = names(nodes);
  const enrol: BootstrapStep = {
    kind: 'enrol',
    nodes: names(nodes.filter(({ kind }) => kind === 'toEnrol')),
  };
  const verify: BootstrapStep = { kind: 'verify', nodes: all };
  // Install etcd before the preflight checks, which compare etcd versions. Always include unenrolled nodes, because we
  // cannot yet tell whether they have etcd.
  const install = (of: readonly BootstrapNodeFacts[]): BootstrapStep => ({
    kind: 'install',
    nodes: names(
      of.filter(
        ({ kind, nodeAddress }) =>
          toInstall !== undefined && (kind === 'toEnrol' || toInstall.includes(nodeAddress.name)),
      ),
    ),
  });
  if (record === undefined || reset) {
    const quarantine: BootstrapStep[] =
      record === undefined ? [] : [{ kind: 'quarantine', nodes: all, bootstrapId: record.bootstrapId }];
    return [
      enrol,
      ...quarantine,
      install(nodes),
      { kind: 'preflight', nodes: all },
      { kind: 'certify', nodes: all },
      { kind: 'record', what: 'new' },
      { kind: 'configure', nodes: all },
      { kind: 'start', nodes: all },
      verify,
    ];
  }
  const toStart = names(
    nodes.filter((node) => !isEtcdServiceActive(node) && !isAwaitingRejoin(node, record)),
  );
  const toRejoin = names(nodes.filter((node) => isAwaitingRejoin(node, record)));
  // Issue new certificates to joining hosts, because their current certificates may have been revoked or may predate a
  // CA rotation. If etcd is already running, it picks up the new files without a restart.
  const isJoining = ({ nodeAddress }: BootstrapNodeFacts) =>
    record.replaces.some(({ node }) => node === nodeAddress.name);
  const toCertify = names(
    nodes.filter((node) => !isEtcdServiceActive(node) || !hasCertificates(node) || isJoining(node)),
  );
  const isBehind = (node: BootstrapNodeFacts) => specsDiffer || generationOf(node) < record.generation;
  const behind = allNodes.filter((node) => generationOf(node) > 0 && isBehind(node));
  // An agent stores its spec before it installs etcd's unit, so a joining node may have a spec but no unit.
  const withoutSpec = nodes.filter(
    (node) =>
      generationOf(node) === 0 ||
      (isJoining(node) && node.kind === 'linked' && node.snapshot.service.kind === 'missing'),
  );
  return [
    enrol,
    ...(specsDiffer ? [{ kind: 'record', what: 'next' } as const] : []),
    // Update the agents that already have a configuration before running the connectivity checks. Otherwise, those
    // agents would reject the new certificate of a node that has just been re-enrolled.
    { kind: 'configure', nodes: names(behind) },
    install(nodes.filter(({ nodeAddress: { name } }) => toStart.includes(name) || toRejoin.includes(name))),
    // Skip the preflight checks if no member needs to start.
    { kind: 'preflight', nodes: toStart.length + toRejoin.length > 0 ? all : [] },
    { kind: 'certify', nodes: toCertify },
    { kind: 'configure', nodes: names(withoutSpec) },
    { kind: 'start', nodes: toStart },
    verify,
  ];
}

/**
 * Returns true if the node has server and peer certificates with their private keys, and neither certificate has
 * expired according to the node's clock.
 */
function hasCertificates(node: BootstrapNodeFacts): boolean {
  if (node.kind !== 'linked') return false;
  const { certificates, files, observedAt } = node.snapshot;
  // The timestamps come from the same agent in the same format, so they can be compared as strings.
  const good = certificates.filter(({ notAfter }) => notAfter > observedAt);
  const names = new Set(good.map(({ name }) => name));
  return files.kind !== 'lost' && names.has('etcd') && names.has('peer');
}

function generationOf(node: BootstrapNodeFacts): number {
  return node.kind === 'linked' && node.snapshot.spec.kind === 'present' ? node.snapshot.spec.generation : 0;
}

function names(nodes: readonly BootstrapNodeFacts[]): string[] {
  return nodes.map(({ nodeAddress }) => nodeAddress.name);
}
