/** Advice for faults of the network between hosts that are running. */
import type { AdviceEntry, AdviceStep } from '../advice-entry.js';
import { coordinator } from '../suggested-commands.js';

export function checkMtuAdvice(address: string): string {
  // The payload fills a 1,500-byte packet, and the IPv6 header is 20 bytes longer.
  const payloadBytes = address.includes(':') ? 1452 : 1472;
  return `check the MTU: large packets are dropped if ping -c 3 ${address} works but ping -c 3 -M do -s ${payloadBytes} ${address} does not`;
}

export function checkPortsAdvice(): AdviceStep {
  return { text: `to find a blocked port: ${coordinator()} check`, pointsTo: 'check' };
}

export function checkLinkAdvice(from: string, to: string): string {
  return `check the routes and firewalls between ${from} and ${to}, in both directions`;
}

export const linkDownAdvice: AdviceEntry = {
  cause: 'the network between two hosts is failing; both are running, and another agent reaches them',
  next: ({ node, evidence, nodeAddresses }) => {
    const peers = `${evidence?.nodes ?? 'its peers'}`;
    const peer = nodeAddresses?.find(({ name }) => peers.split(',').includes(name));
    return [
      checkLinkAdvice(node, peers),
      checkPortsAdvice(),
      ...(peer === undefined ? [] : [`on ${node}, ${checkMtuAdvice(peer.address)}`]),
    ];
  },
};

export const raftBlockedAdvice: AdviceEntry = {
  cause:
    'etcd responds but does not follow the other members; a firewall or the MTU may be blocking its peer traffic',
  next: ({ node, nodeAddresses }) => {
    const own = nodeAddresses?.find(({ name }) => name === node);
    return [
      checkPortsAdvice(),
      ...(own === undefined ? [] : [`on the leader's host, ${checkMtuAdvice(own.peerAddress)}`]),
    ];
  },
};

export const repeatedOutagesAdvice: AdviceEntry = {
  cause: 'a host keeps disconnecting, because its link is flapping or it freezes or reboots',
  next: ({ node, evidence }) => [
    `check the link and the kernel log on ${evidence?.nodes ?? node}: ip -s link; uptime; journalctl -k --since -1h`,
    `to list the outages: ${coordinator()} events --since 1h`,
  ],
};
