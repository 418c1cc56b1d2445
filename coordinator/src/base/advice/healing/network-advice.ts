/** Advice for faults of the network between hosts that are running. */
import type { AdviceEntry } from '../advice-entry.js';
import { coordinator } from '../suggested-commands.js';

/** 1,472 bytes of payload fill a 1,500-byte packet. */
export function checkMtuAdvice(address = 'ADDRESS'): string {
  return `check the MTU: large packets are dropped if ping -c 3 ${address} works but ping -c 3 -M do -s 1472 ${address} does not`;
}

export function checkPortsAdvice(): string {
  return `to find a blocked port: ${coordinator()} check`;
}

export function checkLinkAdvice(from: string, to: string): string {
  return `check the routes and firewalls between ${from} and ${to}, in both directions`;
}

export const linkDownAdvice: AdviceEntry = {
  cause: 'the network between two hosts is failing; both are running, and another agent reaches them',
  next: ({ node, evidence }) => [
    checkLinkAdvice(node, `${evidence?.nodes ?? 'its peers'}`),
    checkPortsAdvice(),
    checkMtuAdvice(),
  ],
};

export const repeatedOutagesAdvice: AdviceEntry = {
  cause: 'a host keeps disconnecting, because its link is flapping or it freezes or reboots',
  next: ({ node, evidence }) => [
    `check the link and the kernel log on ${evidence?.nodes ?? node}: ip -s link; uptime; journalctl -k --since -1h`,
    `to list the outages: ${coordinator()} events --since 1h`,
  ],
};
