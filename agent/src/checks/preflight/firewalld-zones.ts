/**
 * Interprets the output of `firewall-cmd --list-all-zones`. Policies, direct rules and IP sets are not evaluated, so the
 * connectivity probes remain the authority on whether a port can be reached.
 */
import { BlockList, isIP } from 'node:net';

export interface FirewalldZone {
  readonly name: string;
  /** Settings such as `target`, `interfaces`, `sources`, `services` and `ports`, each split into words. */
  readonly settings: Map<string, string[]>;
  readonly richRules: string[];
}

/** An incoming TCP connection. An undefined `source` stands for any host that the zone admits. */
export interface InboundConnection {
  readonly source: string | undefined;
  readonly device: string | undefined;
  readonly port: number;
  /** The firewalld services that include the port. */
  readonly services: readonly string[];
}

export function parseZones(text: string): FirewalldZone[] {
  const zones: FirewalldZone[] = [];
  for (const line of text.split('\n')) {
    const setting = /^ +([\w -]+):(.*)$/.exec(line);
    if (/^\S/.test(line)) zones.push({ name: line.split(' ')[0]!, settings: new Map(), richRules: [] });
    else if (/^\s+rule /.test(line)) zones.at(-1)?.richRules.push(line.trim());
    else if (setting !== null) zones.at(-1)?.settings.set(setting[1]!, setting[2]!.match(/\S+/g) ?? []);
  }
  return zones;
}

/** A zone that is bound to the source address takes precedence over the zone of the interface. */
export function zoneForConnection(
  zones: readonly FirewalldZone[],
  defaultZone: string,
  { source, device }: InboundConnection,
): string {
  const zone =
    zones.find(
      (each) => source !== undefined && words(each, 'sources').some((net) => contains(net, source)),
    ) ?? zones.find((each) => device !== undefined && words(each, 'interfaces').includes(device));
  return zone?.name ?? defaultZone;
}

export function zoneAccepts(zone: FirewalldZone | undefined, connection: InboundConnection): boolean {
  if (zone === undefined) return false;
  return (
    words(zone, 'target').includes('ACCEPT') ||
    words(zone, 'protocols').includes('tcp') ||
    words(zone, 'ports').some(
      (each) => each.endsWith('/tcp') && isPortInRange(each.slice(0, -4), connection.port),
    ) ||
    words(zone, 'services').some((name) => connection.services.includes(name)) ||
    zone.richRules.some((rule) => ruleAccepts(rule, connection))
  );
}

/** Returns the services that a zone refers to, directly or in a rich rule. */
export function zoneServices(zone: FirewalldZone): string[] {
  const inRules = zone.richRules.flatMap((rule) => / service name="([^"]+)"/.exec(rule)?.[1] ?? []);
  return [...words(zone, 'services'), ...inRules];
}

/** `range` is a port, or two ports separated by a hyphen. */
export function isPortInRange(range: string, port: number): boolean {
  const [first, last = first] = range.split('-').map(Number);
  return first! <= port && port <= last!;
}

function ruleAccepts(rule: string, { source, port, services }: InboundConnection): boolean {
  if (!/ accept( limit .*)?$/.test(rule) || / (icmp-type|source-port) /.test(rule)) return false;
  const from = / source (NOT )?address="([^"]+)"/i.exec(rule);
  if (from !== null && source !== undefined && contains(from[2]!, source) === (from[1] !== undefined))
    return false;
  const ports = / port port="([^"]+)" protocol="(\w+)"/.exec(rule);
  if (ports !== null) return ports[2] === 'tcp' && isPortInRange(ports[1]!, port);
  const service = / service name="([^"]+)"/.exec(rule)?.[1];
  if (service !== undefined) return services.includes(service);
  return (/ protocol value="(\w+)"/.exec(rule)?.[1] ?? 'tcp') === 'tcp';
}

/** `network` is an address with an optional prefix length or IPv4 netmask. Anything else contains no address. */
function contains(network: string, address: string): boolean {
  const [base = '', mask] = network.split('/');
  if (isIP(base) === 0 || isIP(base) !== isIP(address)) return false;
  const family = isIP(base) === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  if (mask === undefined) list.addAddress(base, family);
  else list.addSubnet(base, mask.includes('.') ? prefixLength(mask) : Number(mask), family);
  return list.check(address, family);
}

function prefixLength(netmask: string): number {
  return netmask
    .split('.')
    .reduce((bits, octet) => bits + Number(octet).toString(2).replaceAll('0', '').length, 0);
}

function words(zone: FirewalldZone, setting: string): readonly string[] {
  return zone.settings.get(setting) ?? [];
}
