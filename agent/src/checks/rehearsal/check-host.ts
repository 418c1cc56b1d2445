/**
 * Checks the real member's listen addresses and database. A test on a throwaway etcd instance cannot cover these,
 * because that instance has its own ports and data. The member does not have to be running.
 */
import { allocatedBytes, parseEnvFile } from '@etcd-agent/etcd';
import { acceptsConnections, fallBackTo, probeListen, readStartupConfig } from '@etcd-agent/platform';
import type { EndpointAddress, HostCheckResult, PortState, RehearsedSettings } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { readOptionalText } from '../../host/read-optional-text.js';
import { databasePath } from '../../member/data/read-database.js';
import {
  endpointsOverlap,
  isUnixSocket,
  isWildcardAddress,
  metricsOption,
  parseEndpoint,
  splitURLs,
} from './plan/listeners.js';

const connectMsMax = 1_000;
/**
 * Number of times a port must be found in use before a conflict is reported. A single check could give a false
 * positive, because a crash-looping etcd briefly holds its own ports.
 */
const confirmations = 3;
const confirmIntervalMs = 50;

/**
 * Checks that etcd could listen on the proposed addresses, and reads the size of its database.
 * @param listen opens a temporary listener, which the caller closes
 */
export async function checkHost(
  host: AgentHost,
  settings: RehearsedSettings,
  listen: (endpoint: EndpointAddress) => Promise<PortState>,
): Promise<HostCheckResult> {
  const own = await ownEndpoints(host);
  const metrics = new Set(splitURLs(settings.options?.[metricsOption]).filter((url) => !isUnixSocket(url)));
  const checked: EndpointAddress[] = [];
  const stateOf = async (endpoint: EndpointAddress | undefined): Promise<PortState> => {
    if (endpoint === undefined) return { kind: 'failed', why: 'expected http://IP:PORT or https://IP:PORT' };
    if (checked.some((other) => endpointsOverlap(other, endpoint)))
      return { kind: 'failed', why: 'another URL of this member uses the same port' };
    checked.push(endpoint);
    return (await memberPortState(host, endpoint)) ?? listen(endpoint);
  };
  const problems: string[] = [];
  let awaitsProbe = false;
  // etcd opens a single socket for an http and an https client URL with the same address and port.
  const clientURLs = settings.listenClientURLs.filter(
    (url, _, all) => !(url.startsWith('http:') && all.includes(url.replace('http:', 'https:'))),
  );
  for (const url of [...settings.listenPeerURLs, ...clientURLs, ...metrics]) {
    const endpoint = parseEndpoint(url);
    const state = await stateOf(endpoint);
    if (state.kind === 'listening' || state.kind === 'ownEtcd')
      awaitsProbe ||=
        settings.listenPeerURLs.includes(url) &&
        (state.kind === 'listening' || (narrowsWildcard(own, endpoint!) && (await isRunning(host))));
    else
      problems.push(`cannot listen on ${url}: ${state.kind === 'failed' ? state.why : reasons[state.kind]}`);
  }
  const database = databasePath(settings.dataDir);
  const databaseBytes = await allocatedBytes((offset, length) =>
    host.files.readRange(database, offset, length),
  ).catch(fallBackTo(null, host.log, 'cannot read the database size'));
  return { problems, awaitsProbe, databaseBytes };
}

/** Checks a port of the local member without binding it. Returns undefined for any other port. */
export async function memberPortState(
  host: AgentHost,
  endpoint: EndpointAddress,
): Promise<PortState | undefined> {
  const own = await ownEndpoints(host);
  return own.some((other) => endpointsOverlap(other, endpoint)) ? ownPortState(host, endpoint) : undefined;
}

/** Whether `endpoint` replaces a wildcard listener. In that case, the running etcd already answers at the new address. */
function narrowsWildcard(own: readonly EndpointAddress[], endpoint: EndpointAddress): boolean {
  return (
    !isWildcardAddress(endpoint) &&
    own.some((other) => isWildcardAddress(other) && other.port === endpoint.port)
  );
}

const reasons = {
  inUse: 'the port is in use by another program',
  notLocal: 'the address is not on this host',
};

/**
 * Returns the addresses that the local etcd is listening on. If etcd is not running, returns the addresses in
 * etcd.conf.
 */
async function ownEndpoints(host: AgentHost): Promise<EndpointAddress[]> {
  const { files, paths } = host;
  const running = (await isRunning(host)) ? await readStartupConfig(files, paths.startedWith) : undefined;
  const { values } = parseEnvFile(running?.settings ?? (await readOptionalText(files, paths.etcdConf)) ?? '');
  return ['ETCD_LISTEN_PEER_URLS', 'ETCD_LISTEN_CLIENT_URLS', metricsOption]
    .flatMap((name) => splitURLs(values.get(name)))
    .flatMap((url) => parseEndpoint(url) ?? []);
}

/**
 * Checks whether another program is using one of this member's ports. Connects to the port instead of binding it, so
 * that etcd does not fail if it happens to start during the check.
 */
async function ownPortState(host: AgentHost, endpoint: EndpointAddress): Promise<PortState> {
  if ((await probeListen(endpoint.host, 0)).kind === 'notLocal') return { kind: 'notLocal' };
  const address = isWildcardAddress(endpoint) ? '127.0.0.1' : endpoint.host;
  for (let count = 0; count < confirmations; count++) {
    if ((await isRunning(host)) || !(await acceptsConnections(address, endpoint.port, connectMsMax)))
      return { kind: 'ownEtcd' };
    await host.clock.sleep(confirmIntervalMs);
  }
  return { kind: 'inUse' };
}

async function isRunning({ services }: AgentHost): Promise<boolean> {
  return ['active', 'activating', 'deactivating', 'unknown'].includes((await services.observeCached()).kind);
}
