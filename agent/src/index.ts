/**
 * Public API for running a local agent as a separate process. Used by the playground, which runs a cluster on one
 * machine.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { ProcessIdentity } from '@etcd-agent/platform';

/** Lazily loads the agent core, so that the simulation can run it with its own implementation of `AgentHost`. */
export const loadAgentCore = () => import('./core.js');
export type * from './core.js';

/** Lazily loads the code that groups key changes, for the property test of the undo. */
export const loadChangeListing = async () => ({
  ...(await import('./backup/history/changes/plan/authors.js')),
  ...(await import('./backup/history/changes/plan/change-list.js')),
  ...(await import('./backup/history/changes/plan/leased-deletes.js')),
});

/** Lazily loads the log archive, for its simulation. */
export const loadArchiveCore = () => import('./backup/history/core.js');
export type * from './backup/history/core.js';

/** Lazily loads the backup loops, for the simulated decade. */
export const loadBackupCore = () => import('./backup/core.js');

/** Lazily loads the code that salvages and tests data on a machine without an agent. */
export const loadOfflineCore = () => import('./backup/offline.js');
export type { RestoreTool, SalvageResult } from './backup/offline.js';

/** Path of the executable in the etcd-agent package. */
const installedBinary = '/usr/bin/etcd-agent';

/**
 * Returns the command that starts an agent. Uses the executable in this source tree if there is one, and the installed
 * package otherwise. Returns undefined if neither exists.
 */
export function agentCommand(): readonly [string, ...string[]] | undefined {
  // The same relative path works from this source file and from the coordinator bundle.
  const own = fileURLToPath(new URL('../../agent/bin/etcd-agent.js', import.meta.url));
  if (existsSync(own)) return [process.execPath, own];
  return existsSync(installedBinary) ? [installedBinary] : undefined;
}

/** A local agent, identified by its configuration file. */
export interface LocalAgent {
  /** Starts `etcd-agent run` in its own session, logging to `logFile`. */
  start(logFile: string): ChildProcess;
  /** Installs a join token, like `etcd-agent enrol`. */
  enrol(token: string): Promise<void>;
  /** Returns this agent's etcd process, or undefined if etcd is not running. */
  etcd(): Promise<ProcessIdentity | undefined>;
  /**
   * Stops this agent's etcd gracefully. Sends SIGKILL if etcd is still running after `deadlineMs`. The agent must
   * already have exited.
   */
  stopEtcd(deadlineMs: number): Promise<void>;
}

/** Returns a handle for the agent configured in `configFile`, whether or not it is running. */
export function localAgent(configFile: string): LocalAgent {
  return {
    start(logFile) {
      const program = agentCommand();
      if (program === undefined) throw new Error(`${installedBinary} does not exist`);
      const log = openSync(logFile, 'a', 0o600);
      try {
        const [command, ...words] = program;
        return spawn(command, [...words, 'run', '--config', configFile], {
          detached: true,
          stdio: ['ignore', log, log],
          // The agent must not inherit settings from the caller's environment, or send notifications to the caller's
          // systemd unit.
          env: Object.fromEntries(
            Object.entries(process.env).filter(([name]) => !/^(ETCD_|NOTIFY_SOCKET$|WATCHDOG_)/.test(name)),
          ),
        });
      } finally {
        closeSync(log);
      }
    },
    async enrol(token) {
      const { openAgentStore } = await import('./host/state/local-state.js');
      const store = openAgentStore(configFile);
      await store.prepare();
      await store.saveJoinToken(token);
    },
    async etcd() {
      const { supervisedEtcd } = await import('./host/state/local-state.js');
      return supervisedEtcd(configFile);
    },
    async stopEtcd(deadlineMs) {
      const { stopSupervisedEtcd } = await import('./host/state/local-state.js');
      await stopSupervisedEtcd(configFile, deadlineMs);
    },
  };
}
