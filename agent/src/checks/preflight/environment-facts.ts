/**
 * Finds environment variables that will have no effect on etcd:
 * - proxy settings, which etcd never uses
 * - variables that are set in an operator's drop-in (`systemctl edit etcd`) but overridden by etcd.conf
 */
import { parseEnvFile, parseUnit, requiredConfVariables } from '@etcd-agent/etcd';
import {
  conflictingVariables,
  fallBackTo,
  type LoadedUnitConfig,
  proxyVariablesIn,
} from '@etcd-agent/platform';
import type { PreflightFacts } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { confHeader } from '../../member/config/etcd-files.js';

type EnvironmentFacts = NonNullable<PreflightFacts['environment']>;

/**
 * Finds proxy environment variables, and any settings in systemd drop-ins that are overridden. `environment` is the
 * agent's own environment, which includes the variables that systemd passes to every service.
 */
export async function environmentFacts(
  { files, paths, log }: Pick<AgentHost, 'files' | 'paths' | 'log'>,
  unit: LoadedUnitConfig | undefined,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<EnvironmentFacts> {
  const dropIns = unit?.kind === 'loaded' ? unit.dropInPaths.filter((path) => !isManaged(path)) : [];
  const read = (path: string) => files.readText(path).catch(fallBackTo('', log, `cannot read ${path}`));
  const conf = await read(paths.etcdConf);
  const decided = new Set([
    ...conflictingVariables,
    ...(conf.startsWith(confHeader) ? parseEnvFile(conf).values.keys() : requiredConfVariables),
  ]);
  const overridden = await Promise.all(
    dropIns.map(async (file) => {
      const found = parseUnit(await read(file));
      const proxies = proxyVariablesIn(found.environment);
      return [
        ...Object.keys(found.environment).filter((name) => decided.has(name) || proxies.includes(name)),
        ...found.environmentFiles.map(({ path }) => `EnvironmentFile=${path}`),
      ].map((name) => ({ name, file }));
    }),
  );
  return { proxies: proxyVariablesIn(environment), overridden: overridden.flat() };
}

function isManaged(path: string): boolean {
  return /\/(zz-etcd-agent|00-etcd-agent-sandbox)\.conf$/.test(path);
}
