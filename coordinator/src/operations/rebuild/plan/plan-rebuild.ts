/** Picks the stages of `rebuild --recovery-file` that remain. The state directory and the hosts are the only progress record. */

import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { StateBackup } from '../../backup/bucket/download-state.js';
import { describeBootstrapEffects } from '../../converge/plan/effects.js';
import type { HostSetupPlan } from '../../converge/plan/plan-host.js';
import { buildApplyStage, buildInstallStage, type PlannedApply } from '../../converge/plan/plan-stages.js';
import type { VerifiedEtcdFile } from '../../install-etcd/etcd-file.js';
import type { ChangeStage, StagedPlan } from '../../runner/run-stages.js';
import type { InstallTarget } from '../../setup/install-agent/context.js';

/** The `recoveryPoint` field in JSON output. */
export interface RecoveryPoint {
  /** As `--from` accepts it: `s3:NAME`. */
  readonly snapshot: string;
  readonly replaysLog: boolean;
  readonly revision: string;
  /** A time at which the revision was current. Null if a revision was requested. */
  readonly at: string | null;
}

/** A file that the topology names, and that was lost with the previous coordinator host. */
export interface ReplacementFile {
  readonly path: string;
  readonly description: string;
  /** A function, so that serializing the plan cannot disclose a secret. */
  text(): string;
}

export interface LostClusterFacts {
  readonly kind: 'lost';
  readonly cluster: string;
  /** Undefined if the state directory exists. */
  readonly backup: StateBackup | undefined;
  /** Undefined if the previous hosts are already forgotten. */
  readonly forget: { readonly clusterId: string; readonly steps: readonly string[] } | undefined;
  readonly apply: PlannedApply | undefined;
  readonly files: readonly ReplacementFile[];
  /** Undefined unless the state directory lacks the etcd archive. */
  readonly etcdFile: VerifiedEtcdFile | undefined;
  readonly targets: readonly InstallTarget[];
  readonly hosts: readonly HostSetupPlan[];
  readonly point: RecoveryPoint;
  readonly warnings: readonly string[];
  /** The in-memory cluster for which `point` was resolved. */
  readonly preview: Cluster;
}

export type RebuildFacts =
  LostClusterFacts | { readonly kind: 'restoring' | 'rebuilt'; readonly cluster: string };

export type RebuildStage = ChangeStage & {
  readonly nodes: readonly string[];
  readonly steps: readonly string[];
} & (
    | { readonly name: 'import-state'; readonly backup: StateBackup }
    | { readonly name: 'apply'; readonly apply: PlannedApply }
    | ({ readonly name: 'copy-files' } & Pick<LostClusterFacts, 'files' | 'etcdFile'>)
    | { readonly name: 'install'; readonly targets: readonly InstallTarget[] }
    | ({ readonly name: 'restore' } & Pick<LostClusterFacts, 'point' | 'preview'>)
    | { readonly name: 'forget-hosts' | 'bootstrap' | 'resume-restore' }
  );

export interface RebuildPlan extends StagedPlan<RebuildStage> {
  readonly cluster: string;
  /** Undefined once the restore has begun. */
  readonly point: RecoveryPoint | undefined;
  readonly warnings: readonly string[];
}

export function planRebuild(facts: RebuildFacts, { exact }: { readonly exact: boolean }): RebuildPlan {
  const { cluster } = facts;
  const confirmation = {
    question: `Continue only if every previous host of ${cluster} is permanently lost or shut down.`,
    name: cluster,
  };
  if (facts.kind === 'lost') {
    const stages = [...coordinatorStages(facts), ...hostStages(facts, exact)];
    return { cluster, confirmation, stages, point: facts.point, warnings: facts.warnings };
  }
  const steps = ['finish the interrupted restore with the data that it began with'];
  const stages: RebuildStage[] =
    facts.kind === 'restoring' ? [{ name: 'resume-restore', nodes: [], steps, effects: [] }] : [];
  return { cluster, confirmation, stages, point: undefined, warnings: [] };
}

export function describeForgetHostsEffect(clusterId: string): string {
  return `forget the hosts of cluster ${clusterId}`;
}

function coordinatorStages({ backup, forget, apply, files, etcdFile }: LostClusterFacts): RebuildStage[] {
  const stages: RebuildStage[] = [];
  if (backup !== undefined) {
    const steps = [`create the state directory from ${backup.name}`];
    stages.push({ name: 'import-state', backup, nodes: [], steps, effects: [] });
  }
  if (forget !== undefined) {
    const effects = [describeForgetHostsEffect(forget.clusterId)];
    stages.push({ name: 'forget-hosts', nodes: [], steps: forget.steps, effects });
  }
  if (apply !== undefined) stages.push({ ...buildApplyStage('apply', apply), name: 'apply', apply });
  const steps = [
    ...files.map(({ path, description }) => `create ${path} from ${description}`),
    ...(etcdFile === undefined ? [] : [`store ${etcdFile.path} in the state directory`]),
  ];
  if (steps.length > 0) stages.push({ name: 'copy-files', files, etcdFile, nodes: [], steps, effects: [] });
  return stages;
}

function hostStages({ targets, hosts, point, preview }: LostClusterFacts, exact: boolean): RebuildStage[] {
  const addresses = targets.map(({ nodeAddress }) => nodeAddress);
  const nodes = addresses.map(({ name }) => name);
  const work = hosts.filter(({ steps }) => steps.length > 0);
  return [
    ...(work.length === 0 ? [] : [{ ...buildInstallStage(work), name: 'install', targets } as const]),
    {
      name: 'bootstrap',
      nodes,
      steps: ['check and configure the hosts, and issue their certificates, without starting etcd'],
      effects: describeBootstrapEffects(addresses, { leaving: [], isReset: false }),
    },
    {
      name: 'restore',
      point,
      preview,
      nodes,
      steps: restoreSteps(addresses, point, exact),
      effects: [],
    },
  ];
}

function restoreSteps(addresses: readonly NodeAddress[], point: RecoveryPoint, exact: boolean): string[] {
  const members = addresses.map(({ name, clientURL }) => `${name} (${clientURL})`).join(', ');
  return [
    `restore revision ${point.revision} on ${members}`,
    'leased keys cannot be compared with the lost cluster, so a lock may return to an earlier holder',
    exact
      ? "restore Patroni's keys unchanged, if there are any; an outdated leader key can promote a replica"
      : 'restore any Patroni cluster paused and without its leader key (--exact restores its keys unchanged)',
    'start all members, test a write through each and compare their keys',
  ];
}
