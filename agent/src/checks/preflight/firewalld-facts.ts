/** Determines whether firewalld admits the other nodes and the coordinator to this node's ports. */
import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { describeProgramResult, type Files, runProgram } from '@etcd-agent/platform';
import type { FirewallPort, HostSecurityFacts, HostSecurityQuery } from '@etcd-agent/protocol';
import { readOptionalText } from '../../host/read-optional-text.js';
import {
  isPortInRange,
  parseZones,
  zoneAccepts,
  zoneForConnection,
  zoneServices,
} from './firewalld-zones.js';

const callMsMax = 60_000;
/** The exit code of firewall-cmd if the daemon is not running. */
const notRunning = 252;

/** Returns undefined if firewalld is not running. `coordinator` is the address that the request came from. */
export async function firewalldFacts(
  files: Files,
  { listeners }: HostSecurityQuery,
  coordinator: string,
  run = runProgram,
): Promise<HostSecurityFacts['firewalld']> {
  const query = async (...args: string[]): Promise<string | undefined> => {
    const result = await run('firewall-cmd', args, { timeoutMs: callMsMax });
    if (result.kind === 'notStarted' || (result.kind === 'exited' && result.code === notRunning))
      return undefined;
    if (result.kind === 'exited' && result.code === 0) return result.stdout;
    throw new Error(describeProgramResult('firewall-cmd', result));
  };
  const defaultZone = (await query('--get-default-zone'))?.trim();
  if (defaultZone === undefined) return undefined;
  const texts = await Promise.all([query('--list-all-zones'), query('--permanent', '--list-all-zones')]);
  const [runtime = [], permanent = []] = texts.map((text) => parseZones(text ?? ''));
  const names = [...new Set([...runtime, ...permanent].flatMap(zoneServices))];
  const ranges = await Promise.all(names.map((name) => serviceRanges(files, name)));

  const ports: FirewallPort[] = [];
  for (const { door, host, port, sources } of listeners) {
    const device = deviceOf((await addressesOf([host]))[0]);
    // firewalld accepts all loopback traffic.
    if (device === 'lo') continue;
    const services = names.filter((_, at) => ranges[at]!.some((range) => isPortInRange(range, port)));
    const remote = (await addressesOf(door === 'peer' ? sources : [...sources, coordinator])).filter(
      (address) => deviceOf(address) === undefined,
    );
    const states = new Map<string, FirewallPort['state']>();
    for (const source of remote.length === 0 ? [undefined] : remote) {
      const connection = { source, device, port, services };
      const zone = zoneForConnection(runtime, defaultZone, connection);
      const [now, later] = [runtime, permanent].map((zones) =>
        zoneAccepts(
          zones.find(({ name }) => name === zone),
          connection,
        ),
      );
      // A zone reports the worst result among its sources.
      if (!now) states.set(zone, 'closed');
      else if ((states.get(zone) ?? 'open') === 'open') states.set(zone, later ? 'open' : 'runtimeOnly');
    }
    for (const [zone, state] of states) ports.push({ door, port, zone, state });
  }
  return ports.length === 0 ? undefined : { ports };
}

/** Reads a service's TCP ports from its definition, because each firewall-cmd call starts a Python interpreter. */
async function serviceRanges(files: Files, name: string, parents: readonly string[] = []): Promise<string[]> {
  if (parents.includes(name)) return [];
  const xml =
    (await readOptionalText(files, `/etc/firewalld/services/${name}.xml`)) ??
    (await readOptionalText(files, `/usr/lib/firewalld/services/${name}.xml`)) ??
    '';
  const own = (xml.match(/<port\s[^>]*>/g) ?? [])
    .filter((tag) => /protocol=["']tcp["']/.test(tag))
    .flatMap((tag) => /\sport=["']([\d-]+)/.exec(tag)?.[1] ?? []);
  const included = [...xml.matchAll(/<include\s+service=["']([^"']+)/g)].map(([, other]) =>
    serviceRanges(files, other!, [...parents, name]),
  );
  return [...own, ...(await Promise.all(included)).flat()];
}

/** Skips names that do not resolve, because the address checks report them. */
async function addressesOf(hosts: readonly string[]): Promise<string[]> {
  const results = await Promise.all(hosts.map((host) => lookup(host).catch(() => undefined)));
  return results.flatMap((result) => result?.address ?? []);
}

/** Returns the interface that has the address, without an alias suffix such as `:1`. */
function deviceOf(address: string | undefined): string | undefined {
  if (address?.startsWith('127.')) return 'lo';
  const entries = Object.entries(networkInterfaces());
  return entries.find(([, all]) => all?.some((each) => each.address === address))?.[0].split(':')[0];
}
