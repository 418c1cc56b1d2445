/**
 * Executes the steps of a plan and contains no decision logic. Adding a step kind without an executor causes a compile
 * error.
 */

import type { AgentHost } from '../host/agent-host.js';
import { effectiveSpec } from './config/effective-spec.js';
import { setClusterStateExisting } from './config/etcd-files.js';
import { recordDataDir } from './data/data-dir.js';
import type { ReconcileStep } from './plan/plan.js';

type Executors = {
  readonly [K in ReconcileStep['kind']]: (
    host: AgentHost,
    step: Extract<ReconcileStep, { kind: K }>,
  ) => Promise<void>;
};

const executors: Executors = {
  async recordBegun(host) {
    const spec = await effectiveSpec(host);
    if (spec !== undefined) await recordDataDir(host, spec, 'begun');
  },
  flipConf: (host) => setClusterStateExisting(host),
  removePermit: ({ files, paths }) => files.remove(paths.firstStartPermit),
};

export async function executeReconcileStep(host: AgentHost, step: ReconcileStep): Promise<void> {
  const run = executors[step.kind] as (host: AgentHost, step: ReconcileStep) => Promise<void>;
  await run(host, step);
}
