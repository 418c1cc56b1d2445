/** Reads the state of the etcd service for a command that runs alongside the agent. */
import { findSupervisedProcess, linuxFiles, systemdServices } from '@etcd-agent/platform';
import type { ServiceStateView } from '@etcd-agent/protocol';
import { type AgentConfig, agentPaths, serviceManagerOf } from '../host/config.js';
import { summarizeService } from '../member/service/summarize-service.js';

/** Does not open the process supervisor, which would restart etcd. */
export async function observeService(config: AgentConfig): Promise<ServiceStateView> {
  if (serviceManagerOf(config) === 'systemd') return summarizeService(await systemdServices().observe());
  return findSupervisedProcess(linuxFiles, agentPaths(config).processState).then(
    (child) => (child === undefined ? { kind: 'inactive' } : { kind: 'active', pid: child.pid }),
    (error: Error) => ({ kind: 'unknown', detail: error.message }),
  );
}
