/** Lists what is weaker in an adopted cluster than in a bootstrapped one. This module has no side effects. */

import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { refusalAdvice, removeSettingAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { AdoptedPki } from '../../../store/ca/adopted.js';
import { isHttp } from '../../../store/topology/addresses.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { Cluster } from '../../record/open-cluster.js';
import type { HashedCertificate } from './trust.js';

export interface HardeningItem {
  /** A stable identifier: the topology key, if there is one. */
  readonly id: string;
  /** The affected nodes. Empty if the item concerns the whole cluster. */
  readonly nodes: readonly string[];
  readonly what: string;
  /** Commands or manual steps, in order. */
  readonly next: readonly string[];
}

export interface HardeningFacts {
  readonly cluster: Pick<Cluster, 'topology' | 'nodeAddresses'>;
  readonly adopted: AdoptedPki | undefined;
  /** The certificates that the reachable nodes have installed. */
  readonly certificates: readonly HashedCertificate[];
  readonly caKeyFiles: readonly { readonly node: string; readonly paths: readonly string[] }[];
  /** Set if the cluster serves the v2 API. `hasKeys` is null if the keys could not be read. */
  readonly v2?: { readonly isOnByDefault: boolean; readonly hasKeys: boolean | null } | undefined;
}

export function hardeningItems(facts: HardeningFacts): HardeningItem[] {
  return [
    ...adoptedSwitches(facts),
    ...clientCertificates(facts),
    ...sharedKeys(facts),
    ...caKeys(facts),
    ...plaintextURLs(facts),
    ...v2Api(facts),
  ];
}

function adoptedSwitches({ cluster: { topology }, adopted }: HardeningFacts): HardeningItem[] {
  const { keepCertificates, trustPeerCa, trustClientCa } = topology.pki.adopted ?? {};
  const item = (key: string, what: string, needsClientFiles: boolean): HardeningItem => ({
    id: `pki.adopted.${key}`,
    nodes: [],
    what,
    next: [
      ...(needsClientFiles ? [refusalAdvice.newClientFiles().next] : []),
      refusalAdvice.removeSetting({ setting: `pki.adopted.${key}` }).next,
    ],
  });
  return [
    keepCertificates &&
      item('keepCertificates', 'the nodes keep their previous certificates and keys', lacksCaKey(adopted)),
    trustPeerCa &&
      item('trustPeerCa', 'any certificate from the previous peer CA can act as a member', false),
    trustClientCa && item('trustClientCa', 'etcd also accepts clients of the previous client CA', true),
  ].filter((each) => typeof each === 'object');
}

function clientCertificates({ cluster: { topology } }: HardeningFacts): HardeningItem[] {
  const mode = topology.etcd.clientCertificates;
  if (mode === undefined) return [];
  const id = 'etcd.clientCertificates';
  return [
    {
      id,
      nodes: [],
      what: mode === 'ignore' ? 'clients need no certificate' : 'client certificates do not identify users',
      next: [
        prepareClientsAdvice({ enabled: mode === 'require' }),
        refusalAdvice.removeSetting({ setting: id }).next,
      ],
    },
  ];
}

function lacksCaKey(adopted: AdoptedPki | undefined): boolean {
  return adopted?.nodes.some(({ needsCaKey }) => needsCaKey) === true;
}

function sharedKeys({ adopted, certificates }: HardeningFacts): HardeningItem[] {
  const kept = (adopted?.nodes ?? []).flatMap(({ node, etcd, peer }) =>
    [etcd, peer].flatMap((each) => (each === undefined ? [] : [{ node, ...each }])),
  );
  const nodes = kept
    .filter(({ node, publicKeySha256: key }) =>
      kept.some((other) => other.node !== node && other.publicKeySha256 === key),
    )
    .filter(({ node, sha256 }) => certificates.some((each) => each.node === node && each.sha256 === sha256))
    .map(({ node }) => node);
  if (nodes.length === 0) return [];
  const { next } = refusalAdvice.removeSetting({ setting: 'pki.adopted.keepCertificates' });
  return [
    {
      id: 'sharedKey',
      nodes: [...new Set(nodes)],
      what: 'a private key is shared between nodes',
      next: [next],
    },
  ];
}

function caKeys({ caKeyFiles }: HardeningFacts): HardeningItem[] {
  const hosts = caKeyFiles.filter(({ paths }) => paths.length > 0);
  if (hosts.length === 0) return [];
  const paths = [...new Set(hosts.flatMap(({ paths }) => paths))];
  return [
    {
      id: 'caKeyOnHost',
      nodes: hosts.map(({ node }) => node),
      what: `a CA key is stored on the host: ${paths.join(', ')}`,
      next: caKeysOnHostsAdvice().split('\n'),
    },
  ];
}

function plaintextURLs({ cluster: { nodeAddresses } }: HardeningFacts): HardeningItem[] {
  const item = (key: string, what: string, has: (node: NodeAddress) => boolean, before: string[] = []) => ({
    id: `etcd.${key}`,
    nodes: nodeAddresses.filter(has).map(({ name }) => name),
    what,
    next: [...before, refusalAdvice.removeSetting({ setting: key }).next],
  });
  const clientFiles = [
    `${coordinator()} certs client NAME --out DIR   # for each http application; deploy the files and switch it to https`,
  ];
  return [
    item('plaintext.peers', 'traffic between members uses http', ({ peerURL }) => isHttp(peerURL)),
    item(
      'plaintext.advertise',
      'the member list directs clients to http',
      ({ advertiseClientURLs = [] }) => advertiseClientURLs.some(isHttp),
      clientFiles,
    ),
    item(
      'plaintext',
      'clients can connect over http, without a certificate',
      ({ plaintextURLs }) => plaintextURLs !== undefined,
      clientFiles,
    ),
  ].filter(({ nodes }) => nodes.length > 0);
}

function v2Api({ v2 }: HardeningFacts): HardeningItem[] {
  if (v2 === undefined) return [];
  const keys = {
    id: 'v2Keys',
    nodes: [],
    what: `the cluster ${v2.hasKeys ? 'has' : 'may have'} v2 keys, which snapshots omit and which block an upgrade to etcd 3.6`,
    next: [
      'move the applications to the v3 API, then delete their v2 keys while the v2 API is still enabled',
    ],
  };
  const api = {
    id: 'v2Api',
    nodes: [],
    what: 'etcd serves the v2 API, which authentication does not cover',
    next: [turnOffV2Advice(v2)],
  };
  return v2.hasKeys === false ? [api] : [keys, api];
}

/** Formats the list for `status`. */
export function hardeningLines(items: readonly HardeningItem[]): string[] {
  if (items.length === 0) return [];
  return [
    'hardening that remains:',
    ...items.flatMap(({ nodes, what, next }) => [
      `  ${nodes.length === 0 ? '' : `${nodes.join(', ')}: `}${what}`,
      ...next.map((line) => `    ${line}`),
    ]),
  ];
}

/** `enabled` is true if clients already need a certificate. */
function prepareClientsAdvice({ enabled }: { readonly enabled: boolean }): string {
  return `${coordinator()} certs client NAME --no-cn --out DIR   # for every client that ${enabled ? '' : 'has no certificate or '}uses the JSON gateway, such as Patroni`;
}

// The agents cannot determine whether another program reads a key, so this advice must not remove the file.
function caKeysOnHostsAdvice(): string {
  return [
    'leave the key in place if other software, such as kube-controller-manager or kubeadm, signs with it',
    `${coordinator()} certs rotate-ca   # after the other steps; etcd then no longer trusts the key`,
  ].join('\n');
}

function turnOffV2Advice({ isOnByDefault }: { readonly isOnByDefault: boolean }): string {
  return isOnByDefault
    ? `set enable-v2: false in etcd.options, then: ${suggestedApplyCommand()}`
    : removeSettingAdvice('etcd.options.enable-v2');
}
