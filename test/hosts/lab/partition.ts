/**
 * Partitions the lab's network by filtering on the bridge's input and output ports. The coordinator and the
 * applications each have an address on the bridge itself. Packets are dropped silently, as by a failed switch.
 */
import { mustRun } from './commands.js';
import { bridgePortOf } from './network.js';
import { type HostName, labNamespace, subnet } from './paths.js';

export type PartitionEndpoint = HostName | 'coordinator' | 'application';

/** The table is in the lab's namespace, so it is deleted with it. */
const table = 'bridge cuts';

/** Drops packets from `from` to `to`, and in the other direction unless `oneWay` is set. Existing partitions remain. */
export async function partitionNetwork(
  from: readonly PartitionEndpoint[],
  to: readonly PartitionEndpoint[],
  { oneWay = false }: { readonly oneWay?: boolean } = {},
): Promise<void> {
  const pairs = from.flatMap((a) => to.filter((b) => b !== a).map((b) => [a, b] as const));
  const directions = oneWay ? pairs : pairs.flatMap(([a, b]) => [[a, b] as const, [b, a] as const]);
  await addRules(directions.map(([a, b]) => dropRule(a, b)));
}

/** Drops the packets to a port as a firewall does: all of them, or those to and from one address. */
export function blockPort(port: number, address?: string): Promise<void> {
  const matches = address === undefined ? [''] : [`ip saddr ${address} `, `ip daddr ${address} `];
  return addRules(
    ['forward', 'output'].flatMap((hook) => matches.map((match) => `${hook} ${match}tcp dport ${port} drop`)),
  );
}

async function addRules(rules: readonly string[]): Promise<void> {
  const chains = ['input', 'forward', 'output'].map(
    (hook) => `add chain ${table} ${hook} { type filter hook ${hook} priority 0 ; }`,
  );
  await nft([`add table ${table}`, ...chains, ...rules.map((rule) => `add rule ${table} ${rule}`)]);
}

/** Removes all partitions. */
export async function healPartitions(): Promise<void> {
  // Deleting a missing table fails, so it is added first.
  await nft([`add table ${table}`, `delete table ${table}`]);
}

function dropRule(from: PartitionEndpoint, to: PartitionEndpoint): string {
  if (isAtBridge(from)) return `output oifname "${bridgePortOf(to)}" ip saddr ${subnet[from]} drop`;
  if (isAtBridge(to)) return `input iifname "${bridgePortOf(from)}" ip daddr ${subnet[to]} drop`;
  return `forward iifname "${bridgePortOf(from)}" oifname "${bridgePortOf(to)}" drop`;
}

function isAtBridge(side: PartitionEndpoint): side is 'coordinator' | 'application' {
  return side === 'coordinator' || side === 'application';
}

async function nft(commands: readonly string[]): Promise<void> {
  await mustRun('ip', ['netns', 'exec', labNamespace, 'nft', '-f', '-'], {
    input: `${commands.join('\n')}\n`,
  });
}
