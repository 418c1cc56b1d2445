/** Advice that error messages share with the diagnosis of `status`. */
import {
  actionTexts,
  type CatalogId,
  diagnoseMember,
  type Problem,
  type WaitName,
  type WaitReason,
} from '@etcd-agent/protocol';
import { suggestedApplyCommand, suggestedInstallCommand } from './apply-commands.js';
import { coordinator } from './suggested-commands.js';

export interface AdviceContext {
  readonly node: string;
  /** Defaults to /var/lib/etcd. */
  readonly dataDir?: string | undefined;
}

/** Returns the catalog's entry for an agent's wait, as it applies to a cluster with a quorum. */
export function problemOfWait(
  wait: Pick<WaitReason, 'rule'> & Partial<WaitReason>,
  about?: AdviceContext,
): Problem<CatalogId> {
  const { node = '', dataDir = '/var/lib/etcd' } = about ?? {};
  const [problem] = diagnoseMember(
    { node, dataDir, waits: [{ reason: '', ...wait }], healing: 'on', serves: true },
    { coordinator: coordinator(), apply: suggestedApplyCommand(), hasQuorum: true, outage: '' },
  );
  if (problem === undefined) throw new Error(`the catalog has no problem for ${wait.rule}`);
  return { ...problem, nodes: about === undefined ? [] : [node] };
}

/** Returns the steps for a wait, one per line. */
export function waitAdvice(name: WaitName, about: AdviceContext): string {
  const [rule = name, cause] = name.split('/');
  return actionTexts(problemOfWait({ rule, cause }, about)).join('\n');
}

export function hostReinstalledAdvice(node: string): string {
  return `if the host was reinstalled or replaced: ${suggestedInstallCommand()}\nwithout ssh: ${coordinator()} token ${node} --replace, enrol the host with that token, then ${coordinator()} bootstrap`;
}

export function readdressAdvice(): string {
  return `if the hosts have new addresses, update the topology file, then run: ${suggestedApplyCommand()}`;
}

export function damageOverrideAdvice(node: string, command: string): string {
  return `to start etcd anyway, possibly with wrong or missing keys, copy the data directory, then on ${node}: ${command}`;
}

export function checkMtuAdvice(address: string): string {
  // The payload fills a 1,500-byte packet, and the IPv6 header is 20 bytes longer.
  const payloadBytes = address.includes(':') ? 1452 : 1472;
  return `check the MTU: large packets are dropped if ping -c 3 ${address} works but ping -c 3 -M do -s ${payloadBytes} ${address} does not`;
}

export function checkLinkAdvice(from: string, to: string): string {
  return `check the routes and firewalls between ${from} and ${to}, in both directions`;
}
