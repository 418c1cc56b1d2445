/** Checks the configuration on disk, which the running agent would otherwise read only at its next start. */
import type { AgentMethods, RpcResult } from '@etcd-agent/protocol';
import {
  type AgentConfig,
  type ConfigSources,
  configKeys,
  formatConfigProblem,
  readDaemonConfig,
} from '../../host/config.js';

export function configFacts(
  running: AgentConfig,
  sources: ConfigSources,
): RpcResult<AgentMethods, 'preflight.config'> {
  const { config, problems } = readDaemonConfig(sources);
  if (problems.length > 0) return { problems: problems.map(formatConfigProblem), changed: [] };
  // Another log level cannot surprise anyone at the next start.
  return {
    problems: [],
    changed: configKeys.filter((key) => key !== 'logLevel' && config[key] !== running[key]),
  };
}
