/** Collects the input for `statusDocument`. Anything that cannot be read is omitted, so that the rest is still shown. */
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { featuresOf, parseEtcdVersion } from '@etcd-agent/etcd';
import {
  bootFilePaths,
  linuxFiles,
  localAddresses,
  minimalEnvironment,
  proxyVariablesIn,
  systemdServices,
} from '@etcd-agent/platform';
import { isLocalAddress } from '@etcd-agent/protocol';
import {
  type ClientCredentials,
  clientCredentials,
  credentialFiles,
} from '../../certificates/client-certificate.js';
import { certificateViews } from '../../certificates/node-keys.js';
import type { AgentHost } from '../../host/agent-host.js';
import {
  agentPaths,
  type ConfigReadResult,
  type ConfigSources,
  formatConfigProblem,
  serviceManagerOf,
} from '../../host/config.js';
import { currentStoredDrain } from '../../host/state/drain-record.js';
import { lostSpecText } from '../../host/state/lost-spec.js';
import { findUnusableDisk } from '../../host/state/state-disk.js';
import { StateError } from '../../host/state/state-file.js';
import { hasLocalAddress } from '../../member/addresses.js';
import { etcdBinaryPath } from '../../member/binary/etcd-binary.js';
import { activityFile } from '../../reconciler/watchdog/activity-report.js';
import { observeService } from '../observe-service.js';
import { isRemoved } from './diagnose-host.js';
import type { EtcdctlFacts, StatusFacts } from './facts.js';
import { queryMembers } from './query-members.js';
import type { StoredState } from './read-state.js';

type Host = Pick<AgentHost, 'config' | 'files' | 'paths'> & {
  readonly services: Pick<AgentHost['services'], 'kind'>;
};

export async function observeStatus(
  { config, problems }: ConfigReadResult,
  state: StoredState,
  environment: ConfigSources['environment'],
): Promise<StatusFacts> {
  const { identity, token, spec, retirement, dataDir } = state;
  const files = linuxFiles;
  const paths = agentPaths(config);
  const host: Host = { config, files, paths, services: { kind: serviceManagerOf(config) } };
  const reported = await activityFile(host).read();
  const agentPid = state.agentPid ?? (await confirmAgentPid(host, reported?.pid));
  const activity = reported?.pid === agentPid ? reported : undefined;
  // A retired or removed node's certificates are revoked, so it cannot query etcd.
  const isRevoked = retirement !== undefined || isRemoved({ spec, activity });
  const credentials = isRevoked ? undefined : await clientCredentials(host).catch(() => undefined);
  const [service, probes, certificates, startBlocked, isUnverified, etcdctl] = await Promise.all([
    observeService(config),
    credentials && queryMembers(host, spec, credentials),
    certificateViews({ files, paths, store: { identity: async () => identity } }).catch(() => []),
    files.readText(join(paths.runDir, 'start-blocked')).catch(() => undefined),
    files.exists(bootFilePaths(paths.diskVerified).unverified).catch(() => false),
    credentials && observeEtcdctl(host, credentials, spec?.etcd.version, environment),
  ]);
  const drain = await currentStoredDrain(host);
  const unusableDisk = await findUnusableDisk(config);
  const addresses = localAddresses().map(({ address }) => address);
  const endpoint = probes?.find(({ isLocal }) => isLocal)?.endpoint;
  const queried = /\/\/\[?(.*?)\]?:\d+$/.exec(endpoint ?? '')?.[1] ?? '';
  return {
    hostname: hostname(),
    now: new Date(),
    stateDir: config.stateDir,
    serviceManager: host.services.kind,
    etcdLog: host.services.kind === 'process' ? paths.etcdLog : undefined,
    agentPid,
    identity,
    token,
    spec,
    retirement,
    lacksAddress: spec !== undefined && !hasLocalAddress(spec, addresses),
    lacksEndpoint: isIP(queried) !== 0 && !isLocalAddress(queried, addresses),
    dataDir,
    service,
    probes: probes ?? [],
    certificates: retirement ? [] : certificates,
    activity,
    startBlocked,
    isUnverified,
    drain,
    etcdctl,
    configProblems: problems.map(formatConfigProblem),
    stateProblems: [
      ...(unusableDisk ? [{ id: 'stateDiskUnusable' as const, ...unusableDisk }] : []),
      ...state.errors.map((error) => ({
        id: 'stateFileDamaged' as const,
        what: error.message,
        next: error instanceof StateError ? error.next : `ls -ld ${error.path}`,
      })),
      ...(state.isSpecLost
        ? [{ id: 'nodeUnconfigured' as const, what: lostSpecText, next: 'coordinator apply -f FILE' }]
        : []),
    ],
  };
}

/**
 * Returns `pid` if it is the main process of the agent's unit. In a container, the unit's sandbox can have another boot
 * ID than a login shell, so the lock of a running agent looks stale.
 */
async function confirmAgentPid({ services }: Host, pid: number | undefined): Promise<number | undefined> {
  if (services.kind !== 'systemd' || pid === undefined) return undefined;
  const unit = await systemdServices({ name: 'etcd-agent.service' }).observe();
  return 'pid' in unit && unit.pid === pid ? pid : undefined;
}

async function observeEtcdctl(
  host: Host,
  credentials: ClientCredentials,
  etcdVersion: string | undefined,
  environment: ConfigSources['environment'],
): Promise<EtcdctlFacts> {
  const directories = [dirname(await etcdBinaryPath(host)), ...minimalEnvironment.PATH!.split(':')];
  const candidates = directories.map((directory) => join(directory, 'etcdctl'));
  const exist = await Promise.all(candidates.map((path) => host.files.exists(path)));
  // Only the etcdctl in etcd's own directory is known to have etcd's version.
  const version = exist[0] ? parseEtcdVersion(etcdVersion ?? '') : undefined;
  return {
    program: candidates.find((_, at) => exist[at]),
    defaultsToV3: version !== undefined && featuresOf(version).etcdctlApiDefault === 3,
    files: await credentialFiles(host, credentials),
    hasProxy: proxyVariablesIn(environment).length > 0,
    needsSudo: environment.SUDO_USER !== undefined,
  };
}
