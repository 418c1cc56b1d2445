/**
 * Provides access to an agent's state from outside the agent process. Used by tools that run several agents on one
 * machine.
 */
import {
  findSupervisedProcess,
  linuxFiles,
  openProcessServices,
  type ProcessIdentity,
} from '@etcd-agent/platform';
import { agentPaths, loadConfig } from '../config.js';
import { AgentStore } from './store.js';

export function openAgentStore(configFile: string): AgentStore {
  return new AgentStore(linuxFiles, agentPaths(configOf(configFile)));
}

/** Stops the supervised etcd, regardless of which process started it. Does nothing if etcd is not running. */
export async function stopSupervisedEtcd(configFile: string, deadlineMs: number): Promise<void> {
  const services = await openProcessServices({ stateFile: agentPaths(configOf(configFile)).processState });
  await services.stop(deadlineMs);
  await services.close();
}

/** Returns the supervised etcd process, if it is running. Safe to call while the agent is running. */
export function supervisedEtcd(configFile: string): Promise<ProcessIdentity | undefined> {
  return findSupervisedProcess(linuxFiles, agentPaths(configOf(configFile)).processState);
}

// Loads the agent's configuration from its file alone, because this process does not share the agent's environment.
function configOf(configFile: string) {
  return loadConfig({ file: configFile, environment: {}, flags: {} });
}
