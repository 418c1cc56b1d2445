/** Pure functions that evaluate the preflight checks for addresses, ports and connectivity between nodes. */
import { type PreflightFacts, type ProbeTarget, rpcLimits } from '@etcd-agent/protocol';
import { checkLinkAdvice, checkMtuAdvice } from '../../base/advice/advice.js';
import { changeThenApplyAdvice, refusalAdvice } from '../../base/advice/refusals.js';
import type { Remedy } from '../../base/failure.js';
import {
  bindAddress,
  canonicalAddress,
  isHttp,
  isWildcard,
  urlHost,
} from '../../store/topology/addresses.js';
import { dnsNamesOf } from '../../store/topology/node-addresses.js';
import { servesHttpOnTlsPort } from '../../store/topology/plaintext.js';
import { supportsSharedClientPort } from '../agents/plan/versions.js';
import { type DnsProblem, dnsProblems, resolvedAddresses } from './check-dns.js';
import { type PreflightFinding, type PreflightReport, preflightFinding } from './findings.js';

export function checkDns(
  { nodeAddress, dns: own }: PreflightReport,
  all: readonly PreflightReport[],
): PreflightFinding[] {
  if (own === undefined) return [];
  const problems = dnsProblemsOn(nodeAddress.name, all);
  return problems.length === 0
    ? [preflightFinding(nodeAddress, 'dns', 'ok', 'every name resolves to its host')]
    : problems.map((problem) => preflightFinding(nodeAddress, 'dns', 'fail', problem.message, problem));
}

/** The source address is compared with the node's resolved name, so a wrong record would fail both checks. */
export function hasOwnNameProblem(
  { nodeAddress }: PreflightReport,
  all: readonly PreflightReport[],
): boolean {
  return dnsProblemsOn(nodeAddress.name, all).some(({ name }) => dnsNamesOf([nodeAddress]).includes(name));
}

function dnsProblemsOn(node: string, all: readonly PreflightReport[]): DnsProblem[] {
  const hosts = all.flatMap(({ nodeAddress, dns }) =>
    dns === undefined ? [] : { nodeAddress, report: dns.report },
  );
  return dnsProblems(hosts).filter((problem) => problem.node === node);
}

export function checkAddress({ nodeAddress, facts }: PreflightReport): PreflightFinding {
  const here = facts.addresses.map(canonicalAddress);
  const [missing] = [
    bindAddress(nodeAddress.address),
    ...[nodeAddress.listenPeerURL, ...nodeAddress.listenClientURLs, ...(nodeAddress.plaintextURLs ?? [])].map(
      urlHost,
    ),
  ].filter((each) => !here.includes(canonicalAddress(each)) && !isOnEvery(each, facts));
  return missing === undefined
    ? preflightFinding(nodeAddress, 'address', 'ok', nodeAddress.address)
    : preflightFinding(
        nodeAddress,
        'address',
        'fail',
        `${missing} is not assigned to this host, whose addresses are ${facts.addresses.join(', ')}`,
        addressNotAssignedAdvice(),
      );
}

// Returns true if the address is one that any host can listen on: a wildcard address, or an address in 127.0.0.0/8.
// That entire range is usable even though the loopback interface lists only 127.0.0.1.
function isOnEvery(checkAddress: string, { addresses }: PreflightFacts): boolean {
  return isWildcard(checkAddress) || (checkAddress.startsWith('127.') && addresses.includes('127.0.0.1'));
}

export function checkPort(
  { nodeAddress, facts }: PreflightReport,
  listener: 'client' | 'peer',
): PreflightFinding {
  const state = facts.ports[listener];
  const number = listener === 'client' ? nodeAddress.clientPort : nodeAddress.peerPort;
  const host = listener === 'client' ? nodeAddress.address : nodeAddress.peerAddress;
  const at = `${host} port ${number}`;
  const check = `port-${listener}` as const;
  switch (state.kind) {
    case 'listening':
      return preflightFinding(nodeAddress, check, 'ok', `${at} is free`);
    case 'ownEtcd':
      return preflightFinding(nodeAddress, check, 'ok', `${at} belongs to this node's etcd`);
    case 'inUse':
      return preflightFinding(
        nodeAddress,
        check,
        'fail',
        `${at} is in use by another process`,
        refusalAdvice.portInUse({ node: nodeAddress.name, port: number }),
      );
    case 'notLocal':
      return preflightFinding(
        nodeAddress,
        check,
        'fail',
        `${host} is not assigned to this host`,
        addressNotAssignedAdvice(),
      );
    case 'failed':
      return preflightFinding(nodeAddress, check, 'fail', `${at}: ${state.why}`, {
        next: `${changeThenApplyAdvice('correct the port in your topology file')}; or find out why etcd-agent cannot listen on that port`,
      });
  }
}

export function checkPlaintextPorts({ nodeAddress, facts: { etcd } }: PreflightReport): PreflightFinding[] {
  if (etcd.kind === 'found' && servesHttpOnTlsPort(nodeAddress) && !supportsSharedClientPort(etcd.version)) {
    const message = `etcd ${etcd.version} cannot reliably serve http and https on port ${nodeAddress.clientPort}`;
    return [preflightFinding(nodeAddress, 'plaintext', 'fail', message, refusalAdvice.sharedClientPort())];
  }
  const urls = [...(nodeAddress.plaintextURLs ?? []), nodeAddress.peerURL].filter(isHttp);
  const message = `anyone who can connect to ${urls.join(' or ')} can read and change data without a certificate`;
  return urls.length === 0
    ? []
    : [
        preflightFinding(nodeAddress, 'plaintext', 'warn', message, {
          next: 'to close these URLs, follow docs/guides/harden.md',
        }),
      ];
}

export function checkReachability(
  report: PreflightReport,
  all: readonly PreflightReport[],
): PreflightFinding[] {
  const { nodeAddress } = report;
  const probes = report.probes.filter((probe) => !isRefusedByStoppedMember(probe, all));
  return (['agent', 'client', 'peer'] as const).map((listener) => {
    const failed = probes.flatMap(({ target, outcome, ms }) =>
      target.door === listener && outcome.kind === 'failed'
        ? [
            {
              text: `${target.node} (${target.endpoint.host} port ${target.endpoint.port}): ${outcome.why}`,
              next: failedProbeAdvice(nodeAddress.name, target, ms, all),
            },
          ]
        : [],
    );
    const count = probes.filter(({ target }) => target.door === listener).length;
    return failed.length === 0
      ? preflightFinding(
          nodeAddress,
          `reach-${listener}`,
          'ok',
          report.probes.length === 0 ? 'no other nodes' : `reaches ${count} node${count === 1 ? '' : 's'}`,
        )
      : preflightFinding(
          nodeAddress,
          `reach-${listener}`,
          'fail',
          `cannot reach ${failed.map(({ text }) => text).join('; ')}`,
          {
            next: [...new Set(failed.map(({ next }) => next))].join('\n'),
          },
        );
  });
}

/** Nothing listens on a stopped member's ports, so a refused connection says nothing about a firewall. */
function isRefusedByStoppedMember(
  { target, outcome }: PreflightReport['probes'][number],
  all: readonly PreflightReport[],
): boolean {
  if (target.door === 'agent' || outcome.kind !== 'failed' || !outcome.why.includes('ECONNREFUSED'))
    return false;
  const facts = all.find(({ nodeAddress }) => nodeAddress.name === target.node)?.facts;
  return facts?.ports[target.door].kind === 'ownEtcd' && facts.service.state.kind !== 'active';
}

function failedProbeAdvice(
  from: string,
  { node, door, endpoint }: ProbeTarget,
  tookMs: number,
  all: readonly PreflightReport[],
): string {
  // A probe waits for the full handshake timeout only if the port has accepted the connection.
  if (door === 'agent' && tookMs >= rpcLimits.handshakeMsMax)
    return `on ${from}, ${checkMtuAdvice(endpoint.host)}`;
  const isOpen = all
    .flatMap(({ probes }) => probes)
    .some(({ target, outcome }) => target.node === node && target.door === door && outcome.kind !== 'failed');
  return isOpen
    ? `another node reaches that port; ${checkLinkAdvice(from, node)}`
    : 'open the port in the firewalls between the hosts, and check their routes';
}

// Checks that the node's certificate lists the source address of its peer connections. If the address is missing, etcd
// rejects those connections.
export function checkSourceAddress({
  nodeAddress,
  probes,
  dns,
}: Pick<PreflightReport, 'nodeAddress' | 'probes' | 'dns'>): PreflightFinding {
  const listed = [...new Set([nodeAddress.address, nodeAddress.peerAddress, ...nodeAddress.ips])];
  const certified = listed.flatMap((each) => resolvedAddresses(each, dns?.report));
  const observed = probes.flatMap(({ target, outcome }) =>
    outcome.kind === 'reached' && !certified.includes(canonicalAddress(outcome.sourceAddress))
      ? [`${target.node} sees this node's connections coming from ${outcome.sourceAddress}`]
      : [],
  );
  return observed.length === 0
    ? preflightFinding(nodeAddress, 'source-address', 'ok', 'connects to peers from its own address')
    : preflightFinding(
        nodeAddress,
        'source-address',
        'fail',
        `${[...new Set(observed)].join('; ')}, but the node's certificate only covers ${listed.join(', ')}`,
        {
          next: changeThenApplyAdvice(
            "set the node's address (or peerAddress, on a separate peer network) to the reported source address, or add that address to the node's ips list in the topology",
          ),
        },
      );
}

function addressNotAssignedAdvice(): Remedy {
  return {
    next: changeThenApplyAdvice(
      'correct the address in your topology file (behind NAT, use the private one)',
    ),
  };
}
