/**
 * Collects host facts for the coordinator's preflight checks. Also opens temporary listeners on both etcd ports, so
 * that other nodes can test connectivity before etcd starts.
 */
import { realpath } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { dirname } from 'node:path';
import { classifyUnit } from '@etcd-agent/etcd';
import {
  firstForbiddenDirectory,
  type LinkChannel,
  type LoadedUnitConfig,
  localAddresses,
  memoryFacts,
  type SystemdServiceManager,
  withoutIpv4Prefix,
} from '@etcd-agent/platform';
import type {
  AgentMethods,
  EndpointAddress,
  PortState,
  PreflightFacts,
  RpcParams,
} from '@etcd-agent/protocol';
import { snapshotFacts } from '../../backup/snapshots/requirements.js';
import { type AgentHost, etcdAccount } from '../../host/agent-host.js';
import { readOptionalText } from '../../host/read-optional-text.js';
import { retiredMember } from '../../host/state/retirement.js';
import { etcdBinaryPath, inspectActiveBinary } from '../../member/binary/etcd-binary.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { classifyDataDir } from '../../member/data/data-dir.js';
import { summarizeService } from '../../member/service/summarize-service.js';
import { memberPortState } from '../rehearsal/check-host.js';
import { diskFacts } from './disk-facts.js';
import { environmentFacts } from './environment-facts.js';

/**
 * Temporary preflight listeners are closed after this time if the coordinator has not closed them. The connectivity
 * test itself takes only seconds.
 */
const listenersMsMax = 60_000;

/** The response that a temporary preflight listener sends to a connectivity probe, as one line of JSON. */
export interface ProbeGreeting {
  readonly nonce: string;
  readonly sourceAddress: string;
}

/** Preflight state for one coordinator connection. */
export class Preflight {
  private servers: Server[] = [];
  private expiry: NodeJS.Timeout | undefined;
  /** Set when the coordinator disconnects, after which no listeners may be opened. */
  private over = false;

  constructor(
    private readonly host: AgentHost,
    channel: LinkChannel,
  ) {
    channel.onClose(() => {
      this.over = true;
      void this.end();
    });
  }

  async begin(params: RpcParams<AgentMethods, 'preflight.begin'>): Promise<PreflightFacts> {
    await this.end();
    const { host } = this;
    const { store, files, services } = host;
    const [record, spec, state] = await Promise.all([
      store.dataDirRecord(),
      // Use the spec with local overrides applied, because a repair may have changed the member ID.
      effectiveSpec(host),
      services.observe(),
    ]);
    const reading =
      services.kind === 'systemd' ? await (services as SystemdServiceManager).readUnit() : undefined;
    const etcdRuns = state.kind === 'active' || state.kind === 'activating';
    const checkPort = async (at: EndpointAddress): Promise<PortState> => {
      // The member may start at any time, so its ports are never bound.
      const member = spec && (await memberPortState(host, at));
      return member ?? this.listen(at, params.nonce, etcdRuns);
    };
    const [client, peer] = await Promise.all([checkPort(params.client), checkPort(params.peer)]);
    const retirement = await store.retirement();
    const owner = retirement === undefined ? spec : retiredMember(retirement);
    const dataDir = await classifyDataDir(files, params, { record, spec: owner });
    // The disk check writes a temporary file. If the data directory might not belong to this agent, write the file to
    // the parent directory instead.
    const mayWrite = dataDir.kind !== 'foreign' && dataDir.kind !== 'unknown';
    const [etcd, unit, environment, disk, memory, account, snapshots] = await Promise.all([
      inspectActiveBinary(host),
      unitFacts(host, reading),
      environmentFacts(host, reading, process.env),
      diskFacts(host, mayWrite ? params.dataDir : dirname(params.dataDir)),
      memoryFacts(),
      accountFacts(host, params.dataDir),
      params.snapshots === undefined ? undefined : snapshotFacts(host, params.snapshots.dir),
    ]);
    return {
      now: host.clock.now().toISOString(),
      etcd,
      service: { manager: services.kind, state: summarizeService(state), unit },
      environment,
      addresses: localAddresses().map(({ address }) => address),
      dataDir,
      disk,
      memory,
      account,
      ports: { client, peer },
      ...(snapshots === undefined ? {} : { snapshots }),
    };
  }

  async end(): Promise<void> {
    clearTimeout(this.expiry);
    const servers = this.servers;
    this.servers = [];
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }

  /** Opens a temporary listener that answers connectivity probes at the given address until `end` is called. */
  async listen(at: EndpointAddress, nonce: string, etcdRuns: boolean): Promise<PortState> {
    const server = createServer((socket) => {
      const greeting: ProbeGreeting = { nonce, sourceAddress: withoutIpv4Prefix(socket.remoteAddress ?? '') };
      socket.on('error', () => socket.destroy());
      socket.setTimeout(2_000, () => socket.destroy());
      socket.end(`${JSON.stringify(greeting)}\n`);
    });
    server.maxConnections = 32;
    const outcome = await new Promise<PortState>((resolve) => {
      server.once('error', (error: NodeJS.ErrnoException) => resolve(portState(error, etcdRuns)));
      // Like etcd, treat 0.0.0.0 as covering IPv6 too. Node.js does that if the host is omitted.
      const host = at.host === '0.0.0.0' ? undefined : at.host;
      server.listen({ host, port: at.port, exclusive: true }, () => resolve({ kind: 'listening' }));
    });
    if (outcome.kind !== 'listening') return outcome;
    // If the coordinator disconnected while the listener was starting, close the listener so that etcd can use the
    // port.
    if (this.over) {
      server.close();
      return { kind: 'failed', why: 'the coordinator disconnected' };
    }
    this.servers.push(server);
    clearTimeout(this.expiry);
    this.expiry = setTimeout(() => void this.end(), listenersMsMax);
    this.expiry.unref();
    return outcome;
  }
}

function portState(error: NodeJS.ErrnoException, etcdRuns: boolean): PortState {
  switch (error.code) {
    case 'EADDRINUSE':
      return { kind: etcdRuns ? 'ownEtcd' : 'inUse' };
    case 'EADDRNOTAVAIL':
      return { kind: 'notLocal' };
    default:
      return { kind: 'failed', why: error.message };
  }
}

// Inspects the existing etcd systemd unit. Only a masked or unreadable unit blocks a bootstrap. Also reports any etcd
// flags that the unit sets, because the agent's drop-in will override them and the operator may be relying on them.
async function unitFacts(
  { files }: AgentHost,
  unit: LoadedUnitConfig | undefined,
): Promise<PreflightFacts['service']['unit']> {
  if (unit === undefined) return { style: 'none', detail: 'the agent runs etcd directly, without systemd' };
  switch (unit.kind) {
    case 'missing':
      return { style: 'none', detail: 'no etcd.service; it will be created' };
    case 'masked':
      return { style: 'unknown', detail: 'etcd.service is masked' };
    case 'unknown':
      return { style: 'unknown', detail: unit.why };
    case 'loaded': {
      if (unit.dropInPaths.some((path) => path.endsWith('/zz-etcd-agent.conf'))) {
        return { style: 'ours', detail: unit.fragmentPath };
      }
      const environment = Object.fromEntries(
        unit.environment.split(' ').flatMap((word): [string, string][] => {
          const at = word.indexOf('=');
          return at > 0 ? [[word.slice(0, at), word.slice(at + 1)]] : [];
        }),
      );
      const { style, flags } = classifyUnit(
        { execStart: [unit.execStart], environment, environmentFiles: [] },
        await environmentTexts(files, unit.environmentFiles),
      );
      const detail =
        flags.length === 0 ? unit.fragmentPath : `${unit.fragmentPath} passes --${flags.join(' --')}`;
      return { style, detail };
    }
  }
}

/**
 * Returns the combined contents of the unit's environment files. They can contain etcd flags: Debian's unit reads its
 * flags from a variable in /etc/default/etcd. `shown` is the list of files as printed by systemctl, with one `/path
 * (ignore_errors=yes)` entry per line.
 */
async function environmentTexts(files: AgentHost['files'], shown: string): Promise<string> {
  const paths = shown.split('\n').flatMap((line) => /^(\/.*) \(ignore_errors=\w+\)$/.exec(line)?.[1] ?? []);
  const texts = await Promise.all(
    // Skip unreadable files. systemd either ignores them too or reports them when it starts the unit.
    paths.map((path) => readOptionalText(files, path).catch(() => undefined)),
  );
  return texts.map((text) => text ?? '').join('\n');
}

/** Returns the path of the etcd binary with symlinks resolved. */
async function realBinaryPath(host: AgentHost): Promise<string> {
  const binary = await etcdBinaryPath(host);
  return realpath(binary).catch(() => binary);
}

async function accountFacts(host: AgentHost, dataDir: string): Promise<PreflightFacts['account']> {
  const account = await etcdAccount(host);
  switch (account.kind) {
    case 'own':
      return { kind: 'notUsed' };
    case 'missing':
      return { kind: 'missing', name: account.name };
    case 'account': {
      const { name, owner } = account;
      // Check only the parents of these paths. The data and configuration directories themselves need no check, because
      // the agent sets their permissions before starting etcd.
      const needed = [dataDir, host.paths.etcdConfigDir, await realBinaryPath(host)].map((path) =>
        dirname(path),
      );
      const closed = await firstForbiddenDirectory({ name, owner, by: host.services.kind }, needed);
      return { kind: 'present', name, ...owner, ...(closed === undefined ? {} : { closed }) };
    }
  }
}
