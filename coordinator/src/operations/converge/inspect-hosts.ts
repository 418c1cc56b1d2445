/** Inspects the hosts over ssh. Changes nothing, and works without a state directory. */

import { acceptsConnections } from '@etcd-agent/platform';
import pMap from 'p-map';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { combineNodeFailures } from '../../cluster/link/connect.js';
import { readNodeRecord } from '../../cluster/link/node-records.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { InstallTarget } from '../setup/install-agent/context.js';
import { desiredHostStateFor } from '../setup/install-agent/desired-state.js';
import { hostFailure, probeHost, probeStorage } from '../setup/install-agent/install-host.js';
import { agentResponds, observeLostMember } from './lost-host.js';
import { type HostFacts, type HostSetupPlan, planHostReplacement, planHostSetup } from './plan/plan-host.js';
import {
  enrolledHostFailure,
  hostBlocker,
  memberBlocker,
  unconfirmedBlocker,
} from './plan/plan-replacement.js';
import type { ConvergeRequest, SshAccess } from './request.js';

const connectMsMax = 2_000;

interface HostsRequest extends SshAccess {
  readonly file: string | undefined;
  readonly reading: Pick<Cluster, 'topology'>;
  /** If set, lost hosts are detected, and removed nodes are inspected only for that purpose. */
  readonly replacement?: ConvergeRequest['replacement'];
}

export interface StoredCluster {
  readonly cluster: Cluster;
  readonly record: ClusterRecord | undefined;
}

/** Returns the work for each host that needs ssh. Throws a Failure that lists every host that cannot be used. */
export async function inspectHosts(
  { progress, cancellation }: CommandContext,
  request: HostsRequest,
  targets: readonly InstallTarget[],
  stored: StoredCluster | undefined,
): Promise<HostSetupPlan[]> {
  const results = await progress.phase('Inspect the hosts', () =>
    cancellation.abortable((signal) =>
      pMap(
        targets,
        (target) =>
          inspectHost(target, request, stored, signal).catch((error: unknown) => hostFailure(target, error)),
        { concurrency: request.parallel },
      ),
    ),
  );
  const failures = results.flatMap((failure, at) =>
    failure instanceof Failure ? [{ nodeAddress: targets[at]!.nodeAddress, failure }] : [],
  );
  if (failures.length > 0)
    throw (
      failures.find(({ failure }) => failure.parts.exit === 'interrupted')?.failure ??
      combineNodeFailures(failures)
    );
  return results.flatMap((result) => (result instanceof Failure ? [] : (result ?? [])));
}

/** Whether an operator has removed the member of a node that the stored topology still lists. */
export function isRemovedNode(stored: StoredCluster | undefined, node: string): boolean {
  return (
    stored?.record?.unwanted.includes(node) === true &&
    stored.cluster.topology.nodes.some(({ name }) => name === node)
  );
}

async function inspectHost(
  target: InstallTarget,
  request: HostsRequest,
  stored: StoredCluster | undefined,
  signal: AbortSignal,
): Promise<HostSetupPlan | undefined> {
  const { file, packages, settings, replacement } = request;
  const { topology } = request.reading;
  const { name, address, agentPort, clientPort, peerPort } = target.nodeAddress;
  const source = { kind: 'files', files: packages } as const;
  const hasPackage = packages.length > 0;
  const bootstrapped = stored?.record?.completedAt !== undefined;
  const desired =
    stored === undefined
      ? { cluster: topology.name, node: name, source, enrolled: false, tokenOut: undefined, bootstrapped }
      : await desiredHostStateFor(target, { cluster: stored.cluster, source, bootstrapped });
  const isEnrolled = stored !== undefined && (await readNodeRecord(stored.cluster.state, name)) !== undefined;
  const isSettled = isEnrolled && desired.tokenOut === undefined;
  const mayBeLost = replacement !== undefined && bootstrapped && isSettled;
  // Such a host needs ssh only if it is lost, so no problem with it may block the other changes.
  const isOptional = (isSettled && !hasPackage) || (replacement !== undefined && isRemovedNode(stored, name));
  if (isOptional && (!mayBeLost || (await agentResponds(stored!.cluster, target.nodeAddress))))
    return undefined;

  const isListening = (port: number) => acceptsConnections(address, port, connectMsMax);
  const probed = await probeHost(target, { settings, signal }).catch(async (error: unknown) => {
    if (signal.aborted || !(error instanceof Failure)) throw error;
    if (isOptional) return undefined;
    if (hasPackage) throw error;
    // The operator may have delivered the join token manually. In that case, `bootstrap` enrols the node without ssh.
    if (desired.tokenOut !== undefined && (await isListening(agentPort))) return undefined;
    const next = [
      error.parts.next ?? [],
      'to enrol hosts without ssh, follow docs/guides/manual-stages.md#without-ssh',
    ]
      .flat()
      .join('\n');
    throw new Failure({ ...error.parts, next }, { cause: error });
  });
  if (probed === undefined) return undefined;
  const ports = desired.enrolled ? [] : [clientPort, peerPort];
  const open = await Promise.all(ports.map(isListening));
  const facts = {
    ...probed,
    desired,
    hasPackage,
    installsEtcd: topology.etcd.install !== undefined,
    clusterId: stored?.record?.clusterId,
    addedBy: stored?.cluster.nodeAddresses.some((node) => node.name === name) ? undefined : file,
    busyPorts: ports.filter((_, at) => open[at]),
  };
  const { status } = probed.probe;
  const lacksIdentity =
    status.kind === 'absent' || (status.kind === 'known' && status.identity === undefined);
  if (!mayBeLost || !lacksIdentity) {
    if (!isOptional) return planHostSetup(facts);
    const notReplaced = isRemovedNode(stored, name) ? enrolledHostFailure(name, probed.probe) : undefined;
    return notReplaced && { node: name, probe: probed.probe, steps: [], notReplaced };
  }
  try {
    const plan = await inspectLostHost(target, request, stored!.cluster, facts, signal);
    return isOptional && !plan.replaces ? undefined : plan;
  } catch (error) {
    if (!isOptional || signal.aborted || !(error instanceof Failure)) throw error;
    return { node: name, probe: probed.probe, steps: [], notReplaced: error };
  }
}

/** Plans the replacement of a host that has no agent identity. If that is not safe, the usual refusals apply. */
async function inspectLostHost(
  target: InstallTarget,
  { settings, replacement }: HostsRequest,
  cluster: Cluster,
  facts: HostFacts,
  signal: AbortSignal,
): Promise<HostSetupPlan> {
  const { name, address } = target.nodeAddress;
  const plan = planHostReplacement(facts);
  const [member, storage] = await Promise.all([
    observeLostMember(cluster, name),
    probeStorage(target, { settings, signal }, facts.probe),
  ]);
  const blocker =
    memberBlocker(member, address) ??
    hostBlocker(name, { runsEtcd: facts.probe.runsEtcd === true, storage }) ??
    (replacement === 'unconfirmed' ? unconfirmedBlocker(cluster.topology.name) : undefined);
  if (blocker === undefined) return plan;
  try {
    // An agent that was only uninstalled finds its identity again, and its etcd has kept running.
    return planHostSetup(facts);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new Failure({ ...error.parts, ...blocker }, { cause: error });
  }
}
