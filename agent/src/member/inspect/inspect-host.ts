/** Implements `adopt.inspect`: describes every etcd that runs on this host. Only reads, and never connects to etcd. */
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { isWalSegment, readWalMetadata, walHeadBytes } from '@etcd-agent/etcd';
import {
  connectionsTo,
  type Files,
  modifiedAt,
  type RunningProgram,
  unitSources,
  userName,
} from '@etcd-agent/platform';
import type { HostInspection, RunningEtcd } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { runningEtcdServers } from './etcd-servers.js';
import { findEtcdLaunchInfo, type LaunchSources } from './launcher.js';
import { parseConfigFile, parseFlags, resolveSettings } from './settings.js';
import { inspectPathOwnership, inspectTlsFiles } from './tls-files.js';

/** A start time is accurate to a few clock ticks, and a file is often written just before etcd starts. */
const startToleranceMs = 500;

export async function inspectHost({
  files,
  services,
}: Pick<AgentHost, 'files' | 'services'>): Promise<HostInspection> {
  const units = services.kind === 'systemd' ? unitSources : async () => undefined;
  // Agents that supervise etcd themselves can share a machine, as in the playground. Each describes only its own member.
  const own = services.kind === 'process' ? await services.observe() : undefined;
  const servers = (await runningEtcdServers()).filter(({ pid }) => own?.kind !== 'active' || pid === own.pid);
  const versionsDir = await Promise.all(
    servers.map((each) => inspectEtcd({ files, unitSources: units, modifiedAt }, each)),
  );
  return { hostname: hostname(), etcds: versionsDir };
}

interface HostSources extends LaunchSources {
  readonly files: Files;
  readonly modifiedAt: (path: string) => Promise<Date>;
}

export async function inspectEtcd(sources: HostSources, etcd: RunningProgram): Promise<RunningEtcd> {
  const { files } = sources;
  const launch = await findEtcdLaunchInfo(sources, etcd);
  const flags = parseFlags(etcd.argv.slice(1));
  const environment = etcd.environment ?? launch.environment?.variables;
  const named = flags.get('ETCD_CONFIG_FILE') || environment?.get('ETCD_CONFIG_FILE');
  const configFile = named ? launch.onHost(named) : undefined;
  const config =
    configFile === undefined ? undefined : parseConfigFile(await files.readText(configFile).catch(() => ''));
  const { settings, ignored } = resolveSettings(
    flags,
    environment ?? new Map(),
    configFile === undefined ? undefined : (config ?? new Map()),
  );
  const value = (name: string) => settings.find((each) => each.name === name)?.value || undefined;
  const isComplete =
    configFile === undefined
      ? etcd.environment !== undefined || (environment !== undefined && launch.unreadable.length === 0)
      : config !== undefined;
  const orDefault = (name: string, fallback: string) => value(name) ?? (isComplete ? fallback : undefined);

  const tlsPaths = new Map(
    settings.flatMap(({ name, value }) =>
      value && /_(CERT|KEY|CA)_FILE$/.test(name) ? [[name, launch.onHost(value)] as const] : [],
    ),
  );
  const tls = await inspectTlsFiles(files, tlsPaths);
  const data = orDefault('ETCD_DATA_DIR', `${value('ETCD_NAME') ?? 'default'}.etcd`);
  const walWritten = value('ETCD_WAL_DIR') ?? (data && join(data, 'member', 'wal'));
  const walDir = walWritten === undefined ? undefined : launch.onHost(walWritten);
  const wal = walDir === undefined ? null : await inspectWal(files, walDir);
  const startFiles = [
    ...launch.files,
    ...(configFile === undefined ? [] : [{ path: configFile, role: 'config' as const }]),
    ...[...tlsPaths]
      .filter(([name]) => name.endsWith('CA_FILE'))
      .map(([, path]) => ({ path, role: 'trustedCa' as const })),
  ];
  const isChanged = async (path: string) =>
    Number((await sources.modifiedAt(path).catch(() => undefined)) ?? 0) >
    etcd.startedAt.getTime() + startToleranceMs;
  const listeners = await Promise.all([
    inspectListeners('client', orDefault('ETCD_LISTEN_CLIENT_URLS', 'http://localhost:2379')),
    inspectListeners('client', value('ETCD_LISTEN_CLIENT_HTTP_URLS')),
    inspectListeners('peer', orDefault('ETCD_LISTEN_PEER_URLS', 'http://localhost:2380')),
    inspectListeners('metrics', value('ETCD_LISTEN_METRICS_URLS')),
  ]);
  const unreadable = [
    ...launch.unreadable,
    ...tls.unreadable,
    config === undefined ? configFile : undefined,
    wal === null ? walDir : undefined,
  ];
  return {
    pid: etcd.pid,
    program: etcd.argv[0]!,
    user: await userName(etcd.uid),
    startedAt: etcd.startedAt.toISOString(),
    launcher: launch.launcher,
    environmentFrom: etcd.environment === undefined ? (launch.environment?.from ?? 'unknown') : 'proc',
    isComplete,
    settings,
    ignored,
    files: await Promise.all(
      [...new Map(startFiles.map((each) => [each.path, each])).values()].map(async (each) => ({
        ...each,
        isChanged: await isChanged(each.path),
      })),
    ),
    dataDir: data === undefined ? null : await inspectPathOwnership(files, launch.onHost(data)),
    wal,
    certificates: tls.certificates,
    keys: tls.keys,
    listeners: listeners.flat(),
    unreadable: [...new Set(unreadable.filter((path) => path !== undefined))],
  };
}

async function inspectWal(files: Files, directory: string): Promise<RunningEtcd['wal']> {
  const segment = (await files.list(directory).catch(() => [])).filter(isWalSegment).sort().at(-1);
  const owned = await inspectPathOwnership(files, directory);
  if (segment === undefined || owned === null) return null;
  const ids = readWalMetadata(
    await files.readHead(join(directory, segment), walHeadBytes).catch(() => new Uint8Array()),
  );
  return ids.kind === 'ok' ? { ...owned, memberId: ids.nodeId, clusterId: ids.clusterId } : null;
}

function inspectListeners(
  kind: RunningEtcd['listeners'][number]['kind'],
  urls = '',
): Promise<RunningEtcd['listeners']> {
  const listed = urls
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '');
  return Promise.all(
    listed.map(async (url) => {
      const port = Number(/^https?:.*:(\d+)\/?$/.exec(url)?.[1] ?? 0);
      if (port === 0 || !URL.canParse(url)) return { url, kind, clients: [] };
      // Two listeners may share a port, such as https on the node's address and http on localhost.
      const host = new URL(url).hostname.replace(/^\[|\]$/g, '');
      const isAny = ['0.0.0.0', '::'].includes(host) || isIP(host) === 0;
      const local = host === 'localhost' ? ['127.0.0.1', '::1'] : isAny ? undefined : [host];
      const clients = [...(await connectionsTo(port, local))].map(([address, connections]) => ({
        address,
        connections,
      }));
      return { url, kind, clients };
    }),
  );
}
