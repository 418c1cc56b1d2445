/**
 * Rewrites the etcd unit at agent startup. The existing unit may have been written by a different agent version. Its
 * drop-in may also lack the agent's start conditions, which are removed when the agent package is uninstalled.
 */
import { recordStart } from '@etcd-agent/platform';
import type { AgentHost } from '../host/agent-host.js';
import { etcdUnit } from './etcd-unit.js';

/**
 * Rewrites the etcd unit if this host has a spec. Failures are only logged, because healing installs the unit again
 * before starting etcd.
 */
export async function refreshUnit(host: AgentHost): Promise<void> {
  const { services, store, files, paths, log } = host;
  const spec = await store.spec();
  if (spec === undefined) return;
  try {
    const unit = await etcdUnit(host, spec);
    const { changed } = await services.install(unit);
    if (changed) log.info('updated the etcd unit without restarting etcd');
    // Create the start record if etcd was started by an older agent that did not write one. Those agents restarted etcd
    // on every settings change, so the current settings are in effect.
    const state = await services.observe();
    if (state.kind === 'active' && state.startedAt !== undefined && !(await files.exists(paths.startedWith)))
      await recordStart(files, unit, state.startedAt);
  } catch (error) {
    log.warn({ err: error }, 'cannot write the etcd unit');
  }
}
