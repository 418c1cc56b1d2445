/** Installs the agent on several hosts over ssh. A failure on one host does not stop the others. */

import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import pMap from 'p-map';
import type { CommandContext } from '../../../base/context.js';
import type { Failure } from '../../../base/failure.js';
import { showNotice } from '../../../base/notices.js';
import { phaseWithResults } from '../../../base/progress.js';
import {
  type Cluster,
  clusterLinkCredentials,
  openCluster,
  readClusterRecord,
} from '../../../cluster/record/open-cluster.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import type { AuditedSteps, Change } from '../../runner/change.js';
import type { AgentInstallContext, InstallTarget } from './context.js';
import type { HostObservation } from './install-host.js';
import { type HostInstallOutcome, hostFailure, installAgentOnHost, observeHost } from './install-host.js';

interface InstallRequest
  extends Pick<AgentInstallContext, 'settings' | 'source' | 'replacesCoordinator' | 'signal'> {
  readonly targets: readonly InstallTarget[];
  readonly parallel: number;
  readonly resume: string;
}

export interface HostInstallPlan {
  readonly target: InstallTarget;
  readonly observation: HostObservation | Failure;
}

export interface AgentInstallResult {
  readonly target: InstallTarget;
  readonly outcome: HostInstallOutcome;
}

interface Observed extends AgentInstallContext {
  readonly hosts: readonly HostInstallPlan[];
}

export function installAgentsChange(
  { stateDir, progress }: CommandContext,
  { targets, parallel, resume, ...given }: InstallRequest,
): Change<Observed, readonly HostInstallPlan[], AgentInstallResult[]> {
  const hostCount = targets.length === 1 ? 'one host' : `${targets.length} hosts`;
  return {
    action: loggedActions.install,
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'allowed',
    async observe() {
      const context = await contextOf(await openCluster(stateDir), given);
      const hosts = await progress.phase(`Inspect ${hostCount}`, () =>
        pMap(
          targets,
          async (target) => ({
            target,
            observation: await observeHost(target, context).catch((error: unknown) =>
              hostFailure(target, error),
            ),
          }),
          { concurrency: parallel },
        ),
      );
      return { ...context, hosts };
    },
    plan: ({ hosts }) => hosts,
    outline: () => ({
      nodes: targets.map(({ nodeAddress }) => nodeAddress.name),
      steps: targets.map(stepOf),
      resume,
    }),
    execute: (hosts, context, operation) =>
      phaseWithResults(progress, `Install etcd-agent on ${hostCount}`, hasFailed, ({ note }) => {
        let finished = 0;
        const report: AgentInstallContext['report'] = ({ name }, activity) =>
          note(`${name}: ${activity} (${finished} of ${hosts.length} done)`);
        return pMap(
          hosts,
          async (host) => {
            const outcome = await installAsStep(host, { ...context, report }, operation);
            finished += 1;
            const { nodeAddress } = host.target;
            if (outcome.failure !== undefined && context.signal.aborted)
              showNotice(`${nodeAddress.name}: interrupted; a running package manager continues`);
            else report(nodeAddress, outcome.failure === undefined ? 'done' : 'failed');
            return { target: host.target, outcome };
          },
          { concurrency: parallel },
        );
      }),
    audit: (results) => ({
      outcome: results.every(({ outcome }) => outcome.failure === undefined) ? 'ok' : 'failed',
      after: {
        hosts: results.map(({ target, outcome: { version, before, done } }) => ({
          host: target.host,
          version,
          before,
          done,
        })),
      },
    }),
  };
}

const hasFailed = ({ outcome }: AgentInstallResult): boolean => outcome.failure !== undefined;

const stepOf = ({ nodeAddress }: InstallTarget) => `install on ${nodeAddress.name}`;

/**
 * Installs the agent on one host and records the step in the audit log. Failures are thrown inside the step so that
 * they are logged, then caught and returned so that installation continues on the other hosts.
 */
async function installAsStep(
  { target, observation }: HostInstallPlan,
  context: AgentInstallContext,
  operation: AuditedSteps,
): Promise<HostInstallOutcome> {
  let outcome: HostInstallOutcome | undefined;
  try {
    return await operation.step(stepOf(target), async () => {
      outcome = await installAgentOnHost(target, context, observation);
      if (outcome.failure !== undefined) throw outcome.failure;
      return outcome;
    });
  } catch (error) {
    if (outcome?.failure === undefined) throw error;
    return outcome;
  }
}

async function contextOf(
  cluster: Cluster,
  given: Pick<AgentInstallContext, 'settings' | 'source' | 'signal'>,
): Promise<AgentInstallContext> {
  const { state, topology } = cluster;
  const [credentials, authority, record] = await Promise.all([
    clusterLinkCredentials(cluster),
    readAuthority(state, 'agent', new Date()),
    readClusterRecord(state),
  ]);
  return {
    ...given,
    cluster,
    tag: createHash('sha256')
      .update(`${authority.certificate}${hostname()}:${state.path}`)
      .digest('hex')
      .slice(0, 12),
    bootstrapped: record?.completedAt !== undefined && record.resetting === undefined,
    reach: { state, cluster: topology.name, credentials, mayEnrol: true },
    report: () => {},
  };
}
