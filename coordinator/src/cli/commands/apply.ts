/**
 * `coordinator apply -f FILE`: an edited topology. Before the cluster runs it takes whatever was wrong in it. In a running
 * cluster it tells every agent. Where settings of etcd, or the places of nodes, have changed, it restarts members for that, one at a time.
 */
import { isDeepStrictEqual } from 'node:util';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import { shellWord } from '../../base/advice/shell-word.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { ofWanted, withAgents } from '../../cluster/core/ask-agents.js';
import { keepRecord } from '../../cluster/core/cluster-record.js';
import { keepTopology } from '../../cluster/core/keep-topology.js';
import { type Cluster, nodeAddressOf } from '../../cluster/core/open-cluster.js';
import { openMaintenance } from '../../cluster/core/open-maintenance.js';
import { pendingRestarts, waitForSettings } from '../../cluster/core/pending-restarts.js';
import { withNodes, withoutNodes } from '../../cluster/core/plan/record-nodes.js';
import { publish } from '../../cluster/core/publish-specs.js';
import { moveNodes, withoutMoving } from '../../operations/apply/move-nodes.js';
import { keepEtcdFile } from '../../operations/etcd-install/etcd-file.js';
import { refuseOptions } from '../../operations/rehearsal/try-options.js';
import { refuseRestarts } from '../../operations/rolling/refuse-restarts.js';
import { type Canary, restartMembers } from '../../operations/rolling/restart-members.js';
import { runAudited } from '../../store/audit/operation.js';
import { changeLine, type Difference } from '../../store/topology/differences.js';
import { needsRestart } from '../../store/topology/may-apply.js';
import { movesEtcd } from '../../store/topology/moves.js';
import { nodeAddressesOf } from '../../store/topology/node-addresses.js';
import { addedNodes, droppedNodes } from '../../store/topology/node-changes.js';
import { readTopology, type TopologyReading } from '../../store/topology/read.js';
import { appliedView, keptView, plannedView, quorumNotes } from '../output/apply.js';
import { agree, canAsk, refuseChanged } from './ask.js';
import { type Judged, judge, notesForClients, questionOf, votersOf } from './judge-topology.js';
import { partWithNodes } from './leaving-nodes.js';

export interface ApplyFlags {
  readonly file: string;
  readonly dryRun: boolean;
  /** With `dryRun`: the exit code says whether there is anything to do. */
  readonly exitCode: boolean;
  readonly yes: boolean;
  /** Restarted first for other settings; then the cluster is watched. */
  readonly canary: string | undefined;
  readonly soakMs: number;
  /** Nodes that leave the cluster: the file is without them. */
  readonly remove: readonly string[];
  /** Changes the settings and restarts no member. */
  readonly noRestart: boolean;
}

export async function apply(context: CommandContext, flags: ApplyFlags): Promise<View> {
  const { stateDir } = context;
  const { file, dryRun, exitCode, yes, noRestart } = flags;
  const given = readTopology(file);
  const { reading, leaving, refused, notes } = await partWithNodes(context, given, flags, (without) =>
    judge(stateDir, given.topology, file, without, false),
  );
  if (refused !== undefined) return refused;
  const warnings = given.warnings.map(({ where, path, message }) => `warning: ${where}: ${path} ${message}`);
  const judged = (asksAgents: boolean) => judge(stateDir, reading.topology, file, leaving, asksAgents);
  const asked = await judged(true);
  if (flags.canary !== undefined) nodeAddressOf(asked.cluster, flags.canary, 'apply');
  const canary = flags.canary === undefined ? undefined : { node: flags.canary, soakMs: flags.soakMs };
  const applications = await notesForClients(asked, reading.topology);
  const isOtherCa = asked.changes.some(({ path }) => /^pki\.(etcdCa|peerCa|own)\b/.test(path));
  const ca = isOtherCa
    ? [
        `the CA of the topology signs after: ${coordinator()} certs rotate-ca`,
        `where its root is the one that members trust already: ${coordinator()} certs renew`,
      ]
    : [];
  const remarks = [...warnings, ...notes, ...ca, ...applications];
  if (dryRun)
    return plannedView(
      asked.changes,
      asked.waiting,
      [...remarks, ...asked.reasons, ...quorumNotes(votersOf(asked, reading.topology), asked.waiting)],
      exitCode,
    );
  const isMoving = asked.moves.some(movesEtcd);
  // Members may still wait for what an earlier run has changed: a script that only changes a policy is not stopped by a question about it.
  const restarts =
    asked.waiting.length > 0 &&
    !noRestart &&
    // No member is restarted while another one is to join.
    addedNodes(asked.changes).length === 0 &&
    (asked.changes.some(needsRestart) || isMoving || yes || canAsk());
  if (isMoving && noRestart)
    throw new Failure({
      exit: 'usage',
      what: 'a member does not get another place without a restart',
      ...refusals.movesRestart({ file }),
    });
  if (restarts) {
    const maintenance = await openMaintenance(stateDir);
    await refuseRestarts(maintenance, withoutMoving(await maintenance.observe(), asked.moves), {
      nodes: asked.waiting,
      quotaBytes: reading.topology.etcd.quotaBackendBytes,
      what: 'settings are not changed now: members would be restarted',
      whenUnhealthy: refusals.settingsWait({ file }),
    });
    await agree([...applications, questionOf(asked)].join('\n'), yes);
  }
  return asked.cluster.state.whileLocked('coordinator apply', async () => {
    // Read again: whoever had the lock may have changed both.
    const now = await judged(restarts);
    if (restarts && !yes) refuseChanged(questionOf(asked), questionOf(now));
    return now.record?.completedAt === undefined
      ? keep(now, { reading, remarks, file })
      : carryOut(context, now, { reading, remarks, file, restarts, canary });
  });
}

interface Edited {
  readonly reading: TopologyReading;
  readonly remarks: readonly string[];
  readonly file: string;
}

/** Before the end of the bootstrap, which sends what is in the topology then. */
async function keep(
  { cluster, record, changes, named }: Judged,
  { reading, remarks, file }: Edited,
): Promise<View> {
  await runAudited(cluster.state, planOf(changes, file), async ({ step }) => {
    if (named !== undefined) await step('keep the file with etcd', () => keepEtcdFile(cluster.state, named));
    await step('tell the agents', () => store(cluster, changes, reading));
  });
  return keptView(changes, record, remarks);
}

async function carryOut(
  context: CommandContext,
  { cluster: before, record: recorded, changes, named, moves, joining, absent, leaving }: Judged,
  {
    reading,
    remarks,
    file,
    restarts,
    canary,
  }: Edited & { readonly restarts: boolean; readonly canary: Canary | undefined },
): Promise<View> {
  const { state } = before;
  const dropped = droppedNodes(changes);
  const { topology } = reading;
  const plan = planOf(changes, file);
  const applied = await runAudited(
    state,
    plan,
    async (operation) => {
      if (named !== undefined)
        await operation.step('keep the file with etcd', () => keepEtcdFile(state, named));
      const moved = { topology, operation, canary, resume: plan.resume };
      // Before a member restarts at its new place.
      if (moves.length > 0 && changes.some(needsRestart))
        await withAgents(before, nodeAddressesOf(topology), (reached) =>
          refuseOptions(ofWanted(reached, recorded!), topology.etcd.options),
        );
      if (moves.length > 0) await moveNodes(context, await openMaintenance(context.stateDir), moves, moved);
      // Nodes that have moved are stored where they are now.
      const { cluster, record } = await openMaintenance(context.stateDir);
      const nodeAddresses = cluster.nodeAddresses.filter(
        ({ name }) => !dropped.includes(name) && !absent.includes(name),
      );
      return withAgents(cluster, nodeAddresses, async (reached) => {
        if (changes.some(needsRestart)) {
          const wanted = ofWanted(reached, record);
          if (wanted.failures[0] !== undefined) throw wanted.failures[0].failure;
          await refuseOptions(wanted, topology.etcd.options);
        }
        const next = { ...cluster, topology, nodeAddresses: nodeAddressesOf(topology) };
        const { leaving: _, ...staying } = record;
        const withAdded = withNodes(
          leaving.length === 0 ? staying : { ...staying, leaving: [...leaving] },
          next.nodeAddresses,
          joining,
        );
        const published = await operation.step('tell the agents', () =>
          publish(next, withoutNodes(withAdded, dropped), reached, async () => {
            // The record first: it has a place for every node of either topology.
            if (joining.length > 0 || !isDeepStrictEqual(leaving, record.leaving ?? []))
              await keepRecord(state, withAdded, 'next');
            await store(cluster, changes, reading);
          }),
        );
        // No member restarts with settings that another one could not be told of.
        const missed = published.missed.find(
          ({ nodeAddress }) => !record.unwanted.includes(nodeAddress.name),
        );
        if (restarts && changes.some(needsRestart) && missed !== undefined) throw missed.failure;
        const changed = changes.some(needsRestart) ? published.updated : [];
        const waiting = waitForSettings(await pendingRestarts(reached), changed);
        if (!restarts) return { changes, published, restarted: [], waiting };
        await restartMembers(context, {
          ...{ reached, operation, nodes: waiting, generation: published.record.generation },
          maintenance: await openMaintenance(context.stateDir),
          canary: canary !== undefined && waiting.includes(canary.node) ? canary : undefined,
          resume: () => plan.resume,
        });
        return { changes, published, restarted: waiting, waiting: [] };
      });
    },
    ({ published }) => ({ generation: published.record.generation, told: published.updated }),
  );
  return appliedView(applied, remarks, file);
}

function planOf(changes: readonly Difference[], file: string) {
  return {
    action: 'apply',
    plan: changes.map(changeLine),
    resume: `${coordinator()} apply -f ${shellWord(file)}`,
  };
}

async function store(
  { state }: Cluster,
  changes: readonly Difference[],
  reading: TopologyReading,
): Promise<void> {
  if (changes.length > 0) await keepTopology(state, reading);
}
