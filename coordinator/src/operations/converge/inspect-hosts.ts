/** Inspects the hosts over ssh. Changes nothing, and works without a state directory. */
import { acceptsConnections } from '@etcd-agent/platform';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { mapInParallel } from '../../base/in-parallel.js';
import { combineNodeFailures } from '../../cluster/link/connect.js';
import { readNodeRecord } from '../../cluster/link/node-records.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { InstallTarget } from '../setup/install-agent/context.js';
import { desiredHostStateFor } from '../setup/install-agent/desired-state.js';
import { hostFailure, probeHost } from '../setup/install-agent/install-host.js';
import { type HostSetupPlan, planHostSetup } from './plan/plan-host.js';
import type { SshAccess } from './request.js';

const connectMsMax = 2_000;

interface HostsRequest extends SshAccess {
  readonly file: string | undefined;
  readonly reading: Pick<Cluster, 'topology'>;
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
      mapInParallel(targets, request.parallel, (target) =>
        inspectHost(target, request, stored, signal).catch((error: unknown) => hostFailure(target, error)),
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

async function inspectHost(
  target: InstallTarget,
  { file, packages, settings, reading: { topology } }: HostsRequest,
  stored: StoredCluster | undefined,
  signal: AbortSignal,
): Promise<HostSetupPlan | undefined> {
  const { name, address, agentPort, clientPort, peerPort } = target.nodeAddress;
  const source = { kind: 'files', files: packages } as const;
  const hasPackage = packages.length > 0;
  const bootstrapped = stored?.record?.completedAt !== undefined;
  const desired =
    stored === undefined
      ? { cluster: topology.name, node: name, source, enrolled: false, tokenOut: undefined, bootstrapped }
      : await desiredHostStateFor(target, { cluster: stored.cluster, source, bootstrapped });
  const isEnrolled = stored !== undefined && (await readNodeRecord(stored.cluster.state, name)) !== undefined;
  if (!hasPackage && isEnrolled && desired.tokenOut === undefined) return undefined;

  const isListening = (port: number) => acceptsConnections(address, port, connectMsMax);
  const probed = await probeHost(target, { settings, signal }).catch(async (error: unknown) => {
    if (hasPackage || signal.aborted || !(error instanceof Failure)) throw error;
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
  return planHostSetup({
    ...probed,
    desired,
    hasPackage,
    installsEtcd: topology.etcd.install !== undefined,
    clusterId: stored?.record?.clusterId,
    addedBy: stored?.cluster.nodeAddresses.some((node) => node.name === name) ? undefined : file,
    busyPorts: ports.filter((_, at) => open[at]),
  });
}
