/** `etcd-agent run` runs the daemon until it receives SIGTERM or SIGINT, or its cluster is destroyed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { preloadEtcd3 } from '@etcd-agent/etcd';
import {
  FileError,
  findTaskInDiskWait,
  ignoreErrors,
  LockedError,
  type Logger,
  notifySettings,
  systemClock,
  systemdNotify,
} from '@etcd-agent/platform';
import { exitNow } from '@etcd-agent/platform/exit';
import { type Agent, startAgent } from '../agent.js';
import type { AgentHost } from '../host/agent-host.js';
import { ConfigError, type ConfigSources, readDaemonConfig } from '../host/config.js';
import { agentUnitName } from '../host/own-failures.js';
import { finishUnenrolment } from '../host/state/unenrol.js';
import { openLinuxHost } from '../linux-host.js';
import { type SystemdNotifier, startNotifier } from '../reconciler/watchdog/notify-systemd.js';
import { version } from '../version.js';

const exitMs = 1_000;
const exitPollMs = 10;

/** Resolves when the process may exit. */
export async function runDaemon(sources: ConfigSources): Promise<void> {
  const signal = await runAgent(sources);
  setTimeout(() => forceExit(signal), exitMs);
  // Network requests are not awaited. etcd finishes a defragmentation or a compaction without the agent.
  while (hasActiveResource(/^(FSReq|CloseReq|ProcessWrap)/)) await sleep(exitPollMs);
}

/** Returns the signal that stopped the agent. */
export async function runAgent(sources: ConfigSources): Promise<string> {
  const { config, problems } = readDaemonConfig(sources);
  if (problems.length > 0) throw new ConfigError(problems);
  const host = await openLinuxHost(config).catch((error: unknown) => {
    if (!(error instanceof LockedError)) throw error;
    throw Object.assign(
      new Error(`another etcd-agent (process ${error.holderPid}) is already using ${config.stateDir}`),
      {
        next: 'etcd-agent status',
      },
    );
  });
  const { log } = host;
  const identity = await host.store.identity();
  const token = await host.store.joinToken().catch((error: unknown) => {
    log.error({ err: error }, 'the join token cannot be used');
    return undefined;
  });
  const agent = await startAgent(host, sources).catch(async (error: NodeJS.ErrnoException) => {
    // Close the service manager. Otherwise, it would keep monitoring etcd and prevent this process from exiting.
    await host.services.close();
    await host.lock.release();
    throw explainListenError(config.listen, error);
  });
  log.info(
    {
      version,
      listen: config.listen,
      serviceManager: host.services.kind,
      identity: identity === undefined ? 'none' : `${identity.cluster}/${identity.node}`,
      enrolment: token === undefined ? 'no token' : `token for ${token.node}, valid until ${token.expiresAt}`,
    },
    'listening',
  );
  prepareForRehearsal(host).catch((error: unknown) => log.debug({ err: error }, 'cannot preload etcd3'));
  const notifier = notifyServiceManager(agent, log);
  const signal = await new Promise<string | undefined>((resolve) => {
    for (const name of ['SIGTERM', 'SIGINT'] as const) process.once(name, () => resolve(name));
    void agent.unenrolled.then(() => resolve(undefined));
  });
  if (signal === undefined) log.info('exiting, to start again without an identity');
  else log.info({ signal }, 'stopping; etcd keeps running');
  await Promise.all([notifier?.stop(), agent.close()]);
  if (signal === undefined) await finishUnenrolment(host);
  // On a full or read-only disk, the lock is released only by the exit.
  await host.lock.release().catch(ignoreErrors(FileError));
  return signal ?? 'SIGTERM';
}

/** Node's shutdown waits for its file threads. A signal ends the process even if one of them is in a hung mount. */
function forceExit(signal: string): void {
  if (hasActiveResource(/^(FSReq|CloseReq)/)) process.kill(process.pid, signal);
  exitNow(0);
}

function hasActiveResource(type: RegExp): boolean {
  return process.getActiveResourcesInfo().some((name) => type.test(name));
}

/**
 * An agent without a member is waiting for a bootstrap or an adoption, whose rehearsal needs the etcd3 library. Loading
 * the library takes as long as the rehearsal itself, so the agent loads it while it is idle.
 */
async function prepareForRehearsal({ store }: Pick<AgentHost, 'store'>): Promise<void> {
  if ((await store.spec()) === undefined) await preloadEtcd3();
}

/** Starts sending status notifications to systemd. Returns undefined if systemd does not expect any. */
function notifyServiceManager(agent: Agent, log: Logger): SystemdNotifier | undefined {
  const settings = notifySettings(process.env, process.pid);
  if (settings === undefined) return undefined;
  return startNotifier({
    clock: systemClock,
    log: log.child({ part: 'systemd' }),
    notify: systemdNotify(settings, agentUnitName),
    watchdogMs: settings.watchdogMs,
    heartbeats: agent.heartbeats,
    statusLine: agent.statusLine,
    waitingForDisk: () => findTaskInDiskWait(),
  });
}

function explainListenError(listen: string, error: NodeJS.ErrnoException): unknown {
  const next = 'set "listen" in agent.yaml, or pass --listen ADDRESS:PORT';
  switch (error.code) {
    case 'EADDRINUSE':
      return Object.assign(new Error(`cannot listen on ${listen}: the port is already in use`), { next });
    case 'EADDRNOTAVAIL':
      return Object.assign(
        new Error(`cannot listen on ${listen}: the address is not assigned to this host`),
        {
          next,
        },
      );
    default:
      return error;
  }
}
