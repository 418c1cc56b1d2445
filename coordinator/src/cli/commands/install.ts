/** `coordinator install [NODE...]`: the agent onto its hosts, over the operator's own ssh. */
import { createHash } from 'node:crypto';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import {
  type Cluster,
  credentialsOf,
  openCluster,
  readClusterRecord,
} from '../../cluster/core/open-cluster.js';
import type { InstallContext, Target } from '../../operations/install/context.js';
import { inParallel } from '../../operations/install/in-parallel.js';
import { type HostOutcome, installOnHost, observeHost } from '../../operations/install/install-host.js';
import { manualText } from '../../operations/install/manual.js';
import { readPackageFiles } from '../../operations/install/package-files.js';
import type { DesiredState } from '../../operations/install/plan/plan.js';
import { checkedSshOptions, targetsOf } from '../../operations/install/targets.js';
import { beginOperation } from '../../store/audit/operation.js';
import { readAuthority } from '../../store/ca/signing-authority.js';
import { type InstallResult, installPlanView, installView } from '../output/install.js';

export interface InstallFlags {
  readonly packages: readonly string[];
  readonly repository: boolean;
  readonly hosts: readonly string[];
  readonly user: string | undefined;
  readonly sshOptions: readonly string[];
  readonly sshConfig: string | undefined;
  readonly parallel: number;
  readonly dryRun: boolean;
  readonly manual: boolean;
}

export async function install(
  { stateDir, progress }: CommandContext,
  names: readonly string[],
  flags: InstallFlags,
): Promise<View> {
  const cluster = await openCluster(stateDir);
  const targets = targetsOf(cluster.nodeAddresses, names, flags.hosts);
  const options = checkedSshOptions(flags.sshOptions);
  const source = await sourceOf(flags);
  if (flags.manual) return manual(targets, source);
  const settings = { options, configFile: flags.sshConfig, user: flags.user };
  const interruption = new AbortController();
  // A second one ends the process as usual.
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => interruption.abort());
  const hostCount = targets.length === 1 ? 'one host' : `${targets.length} hosts`;
  const context = await contextOf(cluster, { settings, source, signal: interruption.signal });
  if (flags.dryRun) {
    const looks = await progress.phase(`Look at ${hostCount}`, (report) =>
      inParallel(targets, flags.parallel, async (target) => {
        report.note(`${target.nodeAddress.name}: looking`);
        return { target, look: await observeHost(target, context).catch(asFailure) };
      }),
    );
    return installPlanView(looks, context);
  }
  return cluster.state.whileLocked('coordinator install', async () => {
    const results = await progress.phase(`Install etcd-agent on ${hostCount}`, (report) => {
      let over = 0;
      const tell: InstallContext['report'] = ({ name }, doing) =>
        report.note(`${name}: ${doing} (${over} of ${targets.length} done)`);
      return inParallel(targets, flags.parallel, async (target): Promise<InstallResult> => {
        const outcome = await recordedInstall(cluster, target, { ...context, report: tell });
        over += 1;
        tell(target.nodeAddress, outcome.failure === undefined ? 'done' : 'failed');
        return { target, outcome };
      });
    });
    return installView(results, context);
  });
}

async function sourceOf({ packages, repository }: InstallFlags): Promise<DesiredState['source']> {
  if (repository === packages.length > 0) {
    throw new Failure({
      exit: 'usage',
      what: repository ? '--package and --repo exclude each other' : 'there is nothing to install',
      ...refusals.noPackages(),
    });
  }
  return repository ? { kind: 'repository' } : { kind: 'files', files: await readPackageFiles(packages) };
}

function manual(targets: readonly Target[], source: DesiredState['source']): View {
  const text = manualText(
    targets.map(({ nodeAddress }) => nodeAddress),
    source,
  );
  return {
    document: {
      kind: 'InstallManual',
      nodes: targets.map(({ nodeAddress }) => nodeAddress.name),
      commands: text,
    },
    table: text,
    notes: [`next: run these on the hosts, then here: ${coordinator()} check`],
  };
}

async function contextOf(
  cluster: Cluster,
  given: Pick<InstallContext, 'settings' | 'source' | 'signal'>,
): Promise<InstallContext> {
  const { state, topology } = cluster;
  const [credentials, authority, record] = await Promise.all([
    credentialsOf(cluster),
    readAuthority(state, 'agent', new Date()),
    readClusterRecord(state),
  ]);
  return {
    ...given,
    cluster,
    tag: createHash('sha256').update(authority.certificate).digest('hex').slice(0, 12),
    bootstrapped: record?.completedAt !== undefined && record.resetting === undefined,
    reach: { state, cluster: topology.name, credentials, mayEnrol: true },
    report: () => {},
  };
}

/** Each host is an operation of its own: one host's failure does not stop the others. */
async function recordedInstall(
  { state }: Cluster,
  target: Target,
  context: InstallContext,
): Promise<HostOutcome> {
  const operation = await beginOperation(state, {
    action: 'install',
    nodes: [target.nodeAddress.name],
    resume: `${coordinator()} install again, with the same options`,
  });
  const outcome = await installOnHost(target, context);
  const { version, before, done, failure } = outcome;
  const after = { host: target.host, version, before, done };
  if (failure === undefined) await operation.finish('ok', after);
  else await operation.fail(failure, after);
  return outcome;
}

function asFailure(error: unknown): Failure {
  if (error instanceof Failure) return error;
  return new Failure(
    { exit: 'failed', what: error instanceof Error ? error.message : String(error) },
    { cause: error },
  );
}
