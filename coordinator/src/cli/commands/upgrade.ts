/**
 * `coordinator upgrade`: members restart one at a time with the etcd that the topology names as a file, or with the one that the package
 * manager has put on their hosts. Run again it goes on with the members that are left.
 */
import { existsSync } from 'node:fs';
import { compareVersions, type EtcdVersion, isAtLeast, parseEtcdVersion } from '@etcd-agent/etcd';
import { coordinator, sameCommand } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { nodeAddressOf } from '../../cluster/core/open-cluster.js';
import { type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import type { ClusterState } from '../../cluster/core/plan/member-states.js';
import { oldestOf } from '../../cluster/core/plan/versions.js';
import { publish, publishToAll } from '../../cluster/core/publish-specs.js';
import type { Reached } from '../../cluster/link/connect.js';
import { sendForLater } from '../../operations/etcd-install/install-on.js';
import { refuseOptions } from '../../operations/rehearsal/try-options.js';
import { blockers, leaderLast } from '../../operations/rolling/plan/next-member.js';
import { outageText, restartMembers } from '../../operations/rolling/restart-members.js';
import { takeSnapshot, verifyTaken } from '../../operations/snapshots/take-snapshot.js';
import { prepareToGoBack, stayHere } from '../../operations/upgrade/go-back.js';
import { isOlderMinor, needsShorterLogs, upgradeBlockers } from '../../operations/upgrade/plan/gates.js';
import { shortenLogs } from '../../operations/upgrade/shorten-logs.js';
import { type MemberFacts, upgradeFacts } from '../../operations/upgrade/upgrade-facts.js';
import { runLocked } from '../../store/audit/operation.js';
import { table } from '../output/table.js';
import { agree, refuseChanged } from './ask.js';

export interface UpgradeFlags {
  readonly canary: string | undefined;
  readonly soakMs: number;
  /** Where the snapshot goes that is saved before; undefined: into the current directory. */
  readonly snapshot: string | undefined;
  readonly dryRun: boolean;
  /** With `dryRun`: the exit code says whether a member is left. */
  readonly exitCode: boolean;
  readonly yes: boolean;
}

interface Target {
  readonly version: EtcdVersion;
  /** The SHA-256 of the file that it is from; undefined: the hosts have it. */
  readonly sha256: string | undefined;
}

export async function upgrade(context: CommandContext, flags: UpgradeFlags): Promise<View> {
  const maintenance = await openMaintenance(context.stateDir);
  const { cluster, nodeAddresses, observe, credentials } = maintenance;
  if (flags.canary !== undefined) nodeAddressOf(cluster, flags.canary, 'upgrade');
  return withAgents(cluster, nodeAddresses, async (reached) => {
    if (reached.failures[0] !== undefined) throw reached.failures[0].failure;
    const state = await observe();
    refuseUnhealthy(state);
    const facts = await upgradeFacts(reached, state, credentials);
    const target = await targetOf(context, maintenance, reached, facts);
    const left = facts.filter(({ running }) => compareVersions(running, target.version) !== 0);
    if (left.length === 0) {
      // An earlier run may have told the cluster to go back, and was given up.
      if (!flags.dryRun) await stayHere({ maintenance, operation: { step: (_, act) => act() } });
      return {
        document: { kind: 'Upgrade', outcome: 'nothingToDo', version: target.version.text, members: [] },
        table: `all members run etcd ${target.version.text}`,
      };
    }
    refuseGates(facts, target);
    await refuseOptions(reached, cluster.topology.etcd.options, target.sha256);
    const planned = planView(left, target, state);
    if (flags.dryRun) return flags.exitCode ? { ...planned, exit: 'pending' } : planned;
    const nodes = left.map(({ node }) => node);
    await agree(
      `${outageText(nodeAddresses)}Restart ${nodes.join(', ')} of ${cluster.topology.name} with etcd ${target.version.text}, one at a time?`,
      flags.yes,
    );
    await carryOut(context, maintenance, reached, { flags, target, left });
    return {
      document: { ...planned.document, kind: 'Upgrade', outcome: 'done' },
      table: `etcd ${target.version.text}: ${nodes.join(', ')}`,
      notes: [`next: ${coordinator()} status`],
    };
  });
}

/** A file is sent to every host first, where it lies beside the etcd in use: only that etcd says its version. */
async function targetOf(
  { progress }: CommandContext,
  { cluster }: Maintenance,
  reached: Reached,
  facts: readonly MemberFacts[],
): Promise<Target> {
  const { install } = cluster.topology.etcd;
  if (install?.from === 'file') {
    const text = await progress.phase('Send etcd to the hosts', (report) =>
      sendForLater(cluster.state, reached.links, install.sha256, report),
    );
    return { version: parseEtcdVersion(text)!, sha256: install.sha256 };
  }
  const installed = facts.flatMap((each) => each.installed ?? []);
  const oldest = oldestOf(installed);
  const where = facts.map((each) => `${each.node} has ${each.installed?.text ?? 'none'}`);
  if (oldest !== undefined && installed.every((each) => compareVersions(each, oldest) === 0))
    return { version: oldest, sha256: undefined };
  throw new Failure({
    exit: 'refused',
    what: 'the hosts have different versions of etcd',
    where,
    ...refusals.etcdVersionsDiffer(),
  });
}

function refuseUnhealthy(state: ClusterState): void {
  const where = [...blockers(state), ...state.alarms.map(({ type }) => `the alarm ${type} is active`)];
  if (where.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'etcd is not upgraded now: the cluster must be healthy',
    where,
    ...refusals.onlyWhenHealthy(),
  });
}

function refuseGates(facts: readonly MemberFacts[], { version }: Target): void {
  const against = upgradeBlockers(facts, version);
  if (against.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `the cluster is not upgraded to etcd ${version.text}`,
    where: against.map(({ node, why }) => `${node}: ${why}`),
    ...refusals.upgradeGate(),
  });
}

async function carryOut(
  context: CommandContext,
  asked: Maintenance,
  reached: Reached,
  { flags, target, left }: { flags: UpgradeFlags; target: Target; left: readonly MemberFacts[] },
): Promise<void> {
  const { stateDir, progress } = context;
  const { canary, soakMs } = flags;
  const nodes = left.map(({ node }) => node);
  const resume = `${coordinator()} upgrade${flags.yes ? ' --yes' : ''}`;
  await runLocked(
    asked.cluster.state,
    {
      action: 'upgrade',
      nodes,
      plan: [
        'save a snapshot and test it',
        `restart one member at a time with etcd ${target.version.text}, the leader last`,
      ],
      before: Object.fromEntries(left.map(({ node, running }) => [node, running.text])),
      resume,
    },
    async (operation) => {
      // Read again: another command may have had the lock.
      const maintenance = await openMaintenance(stateDir);
      refuseChanged(asked.nodeAddresses, maintenance.nodeAddresses);
      const isBack = left.some(({ running }) => isOlderMinor(target.version, running));
      // First, so that the snapshot is one that both versions can restore: the hosts may have the older one alone.
      if (isBack) await prepareToGoBack(context, { maintenance, operation, version: target.version, resume });
      else await stayHere({ maintenance, operation });
      // A member that runs the new version already may have crashed onto it: only a file that was named shows that there is one.
      if (left.length === reached.links.length || !existsSync(flags.snapshot ?? ''))
        await operation.step('save a snapshot and test it', async () => {
          const what = { file: flags.snapshot, directory: process.cwd(), from: undefined };
          const taken = await takeSnapshot(maintenance.cluster, what, progress);
          await verifyTaken(maintenance.cluster, taken, progress);
        });
      const { generation } = await publishToAll(maintenance.cluster, maintenance.record, reached);
      if (needsShorterLogs(left, target.version)) {
        await shortenLogs(context, { maintenance, reached, operation, resume });
        refuseGates(
          await upgradeFacts(reached, await maintenance.observe(), maintenance.credentials),
          target,
        );
      }
      await restartMembers(context, {
        ...{ maintenance, reached, generation, nodes, operation },
        canary: canary === undefined ? undefined : { node: canary, soakMs },
        resume: () => resume,
        program: target.sha256 === undefined ? undefined : { sha256: target.sha256, former: formerOf(left) },
      });
      const after = await openMaintenance(stateDir);
      await publish(after.cluster, after.record, reached);
    },
  );
}

function formerOf(left: readonly MemberFacts[]): ReadonlyMap<string, string> {
  return new Map(left.map(({ node, program }) => [node, program]));
}

function planView(left: readonly MemberFacts[], { version }: Target, { members }: ClusterState): View {
  const order = leaderLast(
    members,
    left.map(({ node }) => node),
  );
  return {
    document: {
      kind: 'Upgrade',
      outcome: 'planned',
      version: version.text,
      members: order.map(({ node, version: from }) => ({ node, from })),
    },
    table: table(
      ['NODE', 'FROM', 'TO', 'LEADER'],
      order.map(({ node, version: from = '', isLeader }) => [
        node,
        from,
        version.text,
        isLeader === true && members.length > 1 ? 'hands over before' : '',
      ]),
    ),
    notes: [
      'a snapshot is saved and tested before the first member restarts',
      // Later versions go back while they run.
      ...(!isAtLeast(version, '3.6.0') && left.some(({ running }) => isOlderMinor(running, version))
        ? ['there is a way back until the last member has restarted; then only a restore of the snapshot']
        : []),
      'nothing was changed',
      `next: ${sameCommand()}`,
    ],
  };
}
