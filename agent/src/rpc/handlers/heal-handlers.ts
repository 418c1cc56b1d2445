/**
 * RPC handlers for healing. They accept operator requests and report status and events to the coordinator and other
 * agents. Operator requests must pass the same quorum guards as automatic repairs.
 */

import { memberId } from '@etcd-agent/etcd';
import { type AgentMethods, Fault, type RpcHandlers } from '@etcd-agent/protocol';
import { findDataDamage } from '../../backup/disk-report/data-damage.js';
import { diskReport } from '../../backup/disk-report/disk-report.js';
import { refuseDuringOperation } from '../../backup/restore/operation-spec.js';
import type { Healer } from '../../heal/healer.js';
import { disputeFile } from '../../heal/observe/checks/vote-records.js';
import { localMemberId } from '../../heal/plan/conditions.js';
import { failedGuards, repairStartGuards } from '../../heal/plan/guards/guards.js';
import { compareLogIfDue, describeLoss } from '../../heal/plan/guards/last-copy.js';
import { healStatus, peerView } from '../../heal/views.js';
import { activePause } from '../../host/state/heal-store.js';
import type { RepairJournal } from '../../host/state/repair-journal.js';
import { recordFileSystems, requireWalDisk } from '../../member/data/file-systems.js';
import { independentLocalMember } from '../../member/data/independence.js';
import { logEntryDigest } from '../../member/data/log-entry.js';
import { readRejectedClients } from '../../report/outages/rejected-clients.js';
import { unlessStalled } from '../../report/stalled-disk/unless-stalled.js';
import { waitForSafetyChecks } from '../await-guards.js';
import type { RpcCallContext } from '../call-context.js';
import { recordRefusal } from '../refusals.js';
import { removeMember } from '../remove-member.js';

type HealMethods = Pick<
  AgentMethods,
  | 'peer.view'
  | 'peer.independence'
  | 'peer.witness'
  | 'peer.logEntry'
  | 'peer.outages'
  | 'peer.reportClone'
  | 'heal.status'
  | 'heal.dispute'
  | 'heal.durations'
  | 'heal.pause'
  | 'heal.resume'
  | 'files.rewritten'
  | 'events.read'
  | 'outages.list'
  | 'outages.expect'
  | 'clients.rejected'
  | 'member.remove'
  | 'member.replace'
  | 'disk.damage'
  | 'disk.report'
  | 'disk.accept'
>;

const repairSteps = [
  'transfer leadership if this member is the leader',
  'stop etcd',
  'remove the member from the cluster',
  'move its data aside',
  'add the node as a new member',
  'start etcd with an empty data directory and the new member ID',
  'promote the member once it has caught up',
  'verify the member with a test write',
];

export const healHandlers: RpcHandlers<HealMethods, RpcCallContext> = {
  'peer.view': async (_params, { self, reconciler, schedule }) => ({
    ...peerView(self.node, reconciler.healer),
    snapshotAgeMs: schedule.ageMs(),
  }),

  'peer.independence': async (_params, { host, reconciler }) => ({
    memberId: await independentLocalMember(host, await reconciler.healer.spec()),
  }),

  'peer.witness': async (_params, { reconciler: { healer } }) => ({ quorum: await healer.lastQuorum() }),

  async 'peer.logEntry'({ index }, { host }) {
    const spec = await host.store.spec();
    if (spec === undefined) return { digest: null };
    return { digest: await logEntryDigest(host.files, spec.etcd.dataDir, index) };
  },

  'peer.reportClone': async (_params, { caller, clones }) => ({
    isOriginal: clones.receiveReport(caller.name, caller.channel.remoteAddress),
  }),

  async 'heal.status'(_params, { self, host, reconciler: { healer, trial } }) {
    const status = await healStatus(self.node, host, healer);
    // A stalled disk explains why etcd does not respond, and the plan may be as old as the stall.
    const isStalled = healer.conditions.find('diskStalled') !== undefined;
    const waiting = [
      ...(await trial.waiting()),
      ...status.waiting.filter(({ rule }) => !isStalled || rule !== 'unhang'),
      ...healer.conditions.waiting(),
      ...(host.dependents?.waiting() ?? []),
    ];
    return { ...status, waiting: waiting.slice(0, 40) };
  },

  'heal.dispute': async (_params, { host }) => ({
    clusterId: (await disputeFile(host).read())?.clusterId ?? null,
  }),

  'heal.durations': async (_params, { reconciler, plannedChanges }) =>
    reconciler.healer.conditions.durations(plannedChanges.unchangedMs()),

  async 'heal.pause'(pause, { host, reconciler: { mutex, healer } }) {
    if (Date.parse(pause.until) <= host.clock.now().getTime())
      throw new Fault(
        'refused',
        `cannot pause until ${pause.until}: that time is in the past`,
        "Check this host's clock.",
      );
    // Take the mutex so that no healing step is still running when the call returns.
    await mutex.run(() => host.heal.change((memory) => ({ ...memory, pause })));
    await healer.events.record(
      'operator',
      'pause',
      `paused until ${pause.until} by ${pause.by}: ${pause.reason}`,
    );
    healer.wake();
    return {};
  },

  async 'heal.resume'({ by }, { host, reconciler: { healer } }) {
    const pause = activePause(await host.heal.read(), host.clock.now().getTime());
    await host.heal.change(({ pause: _, ...memory }) => memory);
    await healer.events.record('operator', 'resume', `resumed by ${by}`);
    healer.wake();
    return { wasPaused: pause !== undefined };
  },

  'files.rewritten': async (_params, context) => ({
    files: await unlessStalled(context, context.rewrites.report()),
  }),

  async 'events.read'({ after, limit }, { reconciler }) {
    return reconciler.healer.events.read(after, limit);
  },

  async 'outages.list'({ forMs }, { host, outages, reconciler }) {
    const damagedLines = reconciler.healer.events.damagedLines(host.clock.now().getTime() - forMs);
    return { reports: outages.list(forMs), ...(damagedLines > 0 && { damagedLines }) };
  },

  'peer.outages': async ({ forMs }, { host, outages }) => ({
    reports: outages.list(forMs),
    nowMs: host.clock.now().getTime(),
  }),

  async 'outages.expect'({ what, forMs }, { outages }) {
    outages.expect(what, forMs);
    return {};
  },

  'clients.rejected': async (_params, { host, reconciler }) => ({
    clients: await readRejectedClients(host, reconciler.healer),
  }),

  async 'member.remove'({ memberId: hex, dryRun, by }, { host, outages, reconciler: { healer } }) {
    await refuseDuringOperation(host);
    if (!dryRun) outages.expect('a member removal');
    return removeMember({ id: memberId(hex), dryRun, by }, host, healer);
  },

  async 'member.replace'({ dryRun, by }, { host, reconciler: { mutex, healer } }) {
    await refuseDuringOperation(host);
    const { observed, guards } = await waitForSafetyChecks(
      host.clock,
      () => checkReplacement(healer),
      ({ guards }) => guards,
    );
    // Record the refusal even for a dry run. Otherwise, it would never be logged, because the coordinator sends the
    // real request only if the dry run passes.
    const what = dryRun ? 'would not be replaced' : 'not replaced';
    if (failedGuards(guards).length > 0)
      await recordRefusal(healer.events, { rule: 'replaceMember', what, by, guards });
    const accepted = !dryRun && failedGuards(guards).length === 0;
    if (accepted) {
      const at = host.clock.now().toISOString();
      // Check again for an active repair while holding the mutex. If one has just started, saving this request would
      // cause the member to be replaced twice.
      await mutex.run(async () => {
        const startedRepair = await host.heal.journal();
        if (startedRepair?.bootstrapId === observed.localNode.bootstrapId)
          throw repairInProgressFault(startedRepair);
        await host.heal.change((memory) => ({ ...memory, order: { by, at } }));
      });
      await healer.events.record('operator', 'replaceMember', `requested by ${by}`);
      healer.wake();
    }
    const loss = describeLoss(observed);
    const notices = loss === undefined ? [] : [{ guard: 'discardsWrites', ok: true, reason: loss }];
    return { guards: [...guards, ...notices], steps: repairSteps, accepted };
  },

  'disk.damage': (_params, { host, reconciler }) => findDataDamage(host, reconciler.healer),

  'disk.report': (_params, { self, host, reconciler }) => diskReport(self.node, host, reconciler.healer),

  async 'disk.accept'({ by }, { host, reconciler: { healer } }) {
    const spec = await healer.spec();
    if (spec === undefined)
      throw new Fault('refused', 'this node has not been configured yet', 'coordinator bootstrap');
    await requireWalDisk(host, spec);
    const { dataDir, id, wal } = await recordFileSystems(host, spec.etcd);
    const ofWal = wal === undefined ? '' : `, and ${wal.id} as the location of the WAL`;
    await healer.events.record(
      'operator',
      'acceptDisk',
      `${by} accepted file system ${id} as the location of data directory ${dataDir}${ofWal}`,
    );
    healer.wake();
    return { fileSystem: wal === undefined ? id : `${id} and ${wal.id}` };
  },
};

async function checkReplacement(healer: Healer) {
  let assessment = await healer.assess();
  if (assessment !== undefined && compareLogIfDue('replaceMember', assessment.observed, false)) {
    await healer.compareLog(assessment);
    assessment = await healer.assess();
  }
  if (assessment === undefined)
    throw new Fault('refused', 'this node has not been configured yet', 'coordinator bootstrap');
  const { observed } = assessment;
  if (observed.journal !== undefined) throw repairInProgressFault(observed.journal);
  const replacement = { rule: 'replaceMember', oldId: localMemberId(observed), alarmed: false } as const;
  return { observed, guards: repairStartGuards(observed, replacement) };
}

function repairInProgressFault({ stage }: RepairJournal): Fault {
  return new Fault('refused', `a repair is already in progress (${stage})`, 'coordinator heal status');
}
