/**
 * Defines an executor for each kind of healing step. Executors only carry out the planner's decisions. Before acting,
 * they persist any state needed for crash recovery.
 */

import { join } from 'node:path';
import type { EtcdAdmin, Member, MemberId } from '@etcd-agent/etcd';
import type { MemberSpec } from '@etcd-agent/protocol';
import { restoreTlsFiles } from '../../certificates/restore-tls-files.js';
import type { AgentHost } from '../../host/agent-host.js';
import type { HealStore } from '../../host/state/heal-store.js';
import type { RepairJournal } from '../../host/state/repair-journal.js';
import { installConf } from '../../member/config/etcd-files.js';
import { prepareDataDir, readWal, recordDataDir } from '../../member/data/data-dir.js';
import { recordFileSystems, requireWalDisk } from '../../member/data/file-systems.js';
import { quarantineDataDir } from '../../member/data/quarantine-data.js';
import {
  linkExistingWal,
  linkNewWal,
  modifiableWalParentDir,
  walPathOf,
} from '../../member/data/wal-links.js';
import { etcdUnit } from '../../member/service/etcd-unit.js';
import { etcdFileOwner, launchEtcd } from '../../member/service/start-etcd.js';
import { stopDeadlineMs } from '../../member/service/stop-deadlines.js';
import { hasOtherKeys } from '../plan/guards/last-copy.js';
import { isMarkedForQuarantine } from '../plan/repair/continue-repair.js';
import type { HealStep } from '../plan/step.js';
import { compact, defragment, measurePrefixes, transferLeadershipForDefrag } from './execute-maintenance.js';
import { healthyVotersExcept, tryEachVoter, verifyWritable } from './membership-calls.js';
import { prepareJoin } from './prepare-join.js';
import { orphanedWal, pruneQuarantines } from './quarantines.js';
import type { HealStepContext } from './step-context.js';
import { transferLeadership } from './transfer-leadership.js';

export type { HealStepContext };

type Executors = {
  readonly [K in HealStep['kind']]: (
    context: HealStepContext,
    step: Extract<HealStep, { kind: K }>,
  ) => Promise<void>;
};

/**
 * Steps that change the membership or take a member out of service. Before running such a step, the agent acquires the
 * cluster lock and checks that the step is still valid.
 */
export const stepsRequiringLock: ReadonlySet<HealStep['kind']> = new Set([
  'stopVoter',
  'removeMember',
  'addMember',
  'promote',
  'takeBack',
  'removeOrphan',
  'restartEtcd',
  'disarm',
  'writeRow',
  'handOver',
  'defragment',
]);

export const healExecutors: Executors = {
  async beginRepair({ host, heal, spec, observed, decision }, { oldId }) {
    const { dataDir } = spec.etcd;
    const { dir, isHidden } = observed.data;
    // The operator has chosen to rebuild the member on the disk that hides its files.
    if (isHidden) await recordFileSystems(host, spec.etcd);
    await heal.saveJournal({
      schema: 1,
      id: host.chance.uuid(),
      rule: decision.rule,
      why: decision.why.slice(0, 500),
      startedAt: host.clock.now().toISOString(),
      stage: 'begun',
      bootstrapId: spec.cluster.bootstrapId,
      clusterId: spec.cluster.clusterId,
      oldId,
      condemned: dir === undefined ? null : { path: dataDir, ...dir },
      quarantines: await orphanedWal(host.files, heal, dataDir),
      ...(hasOtherKeys(observed) && { keepsData: true }),
      joining: false,
      attempts: 0,
    });
    await heal.change(({ order: _, ...memory }) => memory);
  },

  async abandonRepair({ heal }) {
    await heal.closeJournal();
  },

  async moveLeader(context, { to }) {
    await journal(context, { stage: 'movingLeader' });
    const own = context.observation.endpoints.find(({ node }) => node === context.spec.node)?.admin;
    await own?.moveLeader(to);
  },

  async stopEtcd(context) {
    const { decision, heal } = context;
    const fencedBy = decision.rule === 'fence' ? decision.evidence.generation : undefined;
    // When fencing this node, save the newer cluster generation before stopping etcd. The peer that reported that
    // generation may be unreachable later.
    if (typeof fencedBy === 'number') await heal.change((memory) => ({ ...memory, fencedBy }));
    if (context.observed.journal !== undefined) await journal(context, { stage: 'stopping' });
    context.stillFresh();
    await context.host.services.stop(stopDeadlineMs(context.observation.endpoints, context.spec.node));
    await context.host.files.remove(context.host.paths.firstStartPermit);
  },

  async stopVoter(context) {
    await journal(context, { stage: 'stopping' });
    context.stillFresh();
    await context.host.services.stop(stopDeadlineMs(context.observation.endpoints, context.spec.node));
    await context.host.files.remove(context.host.paths.firstStartPermit);
  },

  async removeMember(context, { id }) {
    await journal(context, { stage: 'removing' });
    await throughVoter(context, id, (admin) => admin.memberRemove(id));
  },

  async quarantineData(context, { keep }) {
    const { host, spec, observed } = context;
    const known = observed.journal!;
    // Before moving the data directory, check that it has not been replaced since the repair began. Skip the check if
    // the repair itself created the data.
    if (!known.joining && !isMarkedForQuarantine(observed, known))
      throw new Error(
        `refusing to move ${spec.etcd.dataDir} aside: it is not the same directory as when the repair began`,
      );
    await journal(context, { stage: 'quarantining' });
    await recordDataDir(host, spec, 'retired');
    const to = await quarantineDataDir(host, spec.etcd.dataDir, known.id, async (path) => {
      if (!keep) await journal(context, { quarantines: listed([...known.quarantines, path]) });
      context.stillFresh();
    });
    if (to === null) return;
    if (keep) {
      const message = `${to} may have writes that the cluster lacks, and is kept until you delete it`;
      await context.events.record('done', 'resumeRepair', message);
    }
    // If the repair has already added a member, preserve the `joining` flag. This flag ensures that etcd starts with an
    // empty data directory at most once per member ID.
    await journal(context, { joining: known.newId === undefined ? false : known.joining });
  },

  async addMember(context, { role }) {
    await journal(context, { stage: 'adding' });
    const peerURLs = context.spec.etcd.initialAdvertisePeerURLs;
    const added = await throughVoter(context, undefined, (admin) => admin.memberAdd(peerURLs, role));
    await journal(context, { stage: 'added', newId: added.id, joining: false });
  },

  async adoptEntry(context, { id }) {
    await journal(context, { stage: 'added', newId: id, joining: false });
  },

  async startJoin(context, { id, permit }) {
    const { host, spec, observed } = context;
    const { files, paths, services } = host;
    if (observed.cluster.kind === 'unknown') return;
    await requireWalDisk(host, spec);
    await prepareJoin(host, context.events, context.observation);
    await restoreTlsFiles(host);
    const owner = await etcdFileOwner(host);
    await prepareDataDir(files, spec.etcd.dataDir, owner);
    await recordDataDir(host, spec, 'claimed');
    await linkNewWal(host, spec.etcd, owner);
    if (spec.etcd.walDir !== undefined || (await context.heal.read()).fileSystem?.wal !== undefined)
      await recordFileSystems(host, spec.etcd);
    await installConf(
      host,
      { ...spec, initialCluster: initialCluster(spec, observed.cluster.members) },
      'existing',
    );
    await services.install(await etcdUnit(host, spec));
    await services.enable();
    await files.makeDirectory(paths.runDir, { mode: 0o755 });
    context.stillFresh();
    await journal(context, { stage: 'joining', joining: true });
    await files.writeAtomic(paths.firstStartPermit, `${id}\n`, { mode: 0o644 });
    await launchEtcd(host, permit);
    context.onStart();
  },

  async takeBack(context, { id }) {
    await throughVoter(context, id, (admin) => admin.memberRemove(id));
    await forget(context);
  },

  async forgetEntry(context) {
    await forget(context);
  },

  async removeReceived(context, { id }) {
    const { host, spec } = context;
    const { files } = host;
    const member = join(spec.etcd.dataDir, 'member');
    const wal = await readWal(files, join(member, 'wal'));
    if (wal.kind !== 'present' || wal.memberId !== id)
      throw new Error(`refusing to delete ${member}: it does not contain the WAL of the new member ${id}`);
    // Record the repair stage before deleting anything. Otherwise, after a power failure, etcd could start with
    // partially deleted data.
    await journal(context, { stage: 'stopping' });
    context.stillFresh();
    // Delete the WAL last, because it identifies the member that owns the data.
    await files.removeTree(join(member, 'snap'));
    const walHome = await modifiableWalParentDir(files, walPathOf(spec.etcd.dataDir));
    if (walHome !== undefined) await files.removeTree(walHome);
    await files.removeTree(member);
  },

  async promote(context, { id }) {
    if (context.observed.journal !== undefined) await journal(context, { stage: 'promoting' });
    await throughVoter(context, id, (admin) => admin.memberPromote(id));
  },

  async finishRepair(context, { id }) {
    const { host, heal, spec, observation } = context;
    const own = observation.endpoints.find(({ node }) => node === spec.node)?.admin;
    if (own === undefined) return;
    await verifyWritable(own, spec.node);
    await journal(context, { stage: 'finishing' });
    const done = context.observed.journal!;
    const endedAt = host.clock.now().toISOString();
    await heal.change(({ order: _order, relapsedAt: _relapsedAt, ...memory }) => ({
      ...memory,
      member: { bootstrapId: spec.cluster.bootstrapId, memberId: id },
      history: [
        ...memory.history.filter(({ newMemberId }) => newMemberId !== id),
        {
          rule: done.rule,
          startedAt: done.startedAt,
          endedAt,
          oldMemberId: done.oldId,
          newMemberId: id,
          quarantines: done.quarantines,
        },
      ],
      counters: counted(memory.counters, `repairs_total{rule="${done.rule}"}`),
    }));
    await heal.closeJournal();
    await pruneQuarantines(host, heal, spec);
  },

  async adoptMember({ heal, spec, host }, { id }) {
    await heal.change((memory) => ({
      ...memory,
      member: { bootstrapId: spec.cluster.bootstrapId, memberId: id },
    }));
    await recordDataDir(host, spec, 'begun');
  },

  async checkDisk({ checkDisk }) {
    await checkDisk();
  },

  compareLog: ({ compareLog }) => compareLog(),

  async startEtcd({ host, spec, onStart, observed, heal, stillFresh }, { permit }) {
    if (observed.files.kind === 'damaged') await restoreTlsFiles(host);
    await linkExistingWal(host.files, spec.etcd);
    await host.services.install(await etcdUnit(host, spec));
    stillFresh();
    await launchEtcd(host, permit);
    onStart();
    if (observed.journal === undefined) await incrementCounter(host, heal, 'etcd_starts_total');
  },

  async restartEtcd({ host, heal, stillFresh }) {
    stillFresh();
    await host.services.restart();
    await incrementCounter(host, heal, 'etcd_restarts_total');
  },

  async restoreFiles({ host, spec }) {
    if (!(await restoreTlsFiles(host))) return;
    await installConf(host, spec, 'existing');
    await host.services.install(await etcdUnit(host, spec));
  },

  async disarm(context, { alarms }) {
    const [admin] = voters(context, undefined);
    if (admin === undefined) return;
    for (const alarm of alarms) await admin.disarm(alarm);
    if (context.decision.rule === 'disarmNoSpace')
      context.maintenance.lastDisarmMs = context.host.clock.monotonicMs();
    await verifyWritable(admin, context.spec.node);
  },

  async removeOrphan(context, { id }) {
    await throughVoter(context, id, (admin) => admin.memberRemove(id));
  },

  async writeRow(context, { id }) {
    const { cluster } = context.observed;
    const entry = cluster.kind === 'known' ? cluster.members.find((member) => member.id === id) : undefined;
    // Update only voters. In most etcd versions, updating a learner would turn it into a voter in the member list.
    if (entry?.role !== 'voter') return;
    await throughVoter(context, undefined, (admin) => admin.memberUpdate(id, entry.peerURLs));
  },

  compact: (context, { revision }) => compact(context, revision),

  handOver: (context, { to, peer }) => transferLeadershipForDefrag(context, to, peer),
  defragment: (context, { peer }) => defragment(context, peer),
  measurePrefixes,
  transferLeadership,
};

export async function executeHeal(executors: Executors, context: HealStepContext): Promise<void> {
  const { step } = context.decision;
  const run = executors[step.kind] as (stepContext: HealStepContext, step: HealStep) => Promise<void>;
  await run(context, step);
}

/**
 * Sends a request to each voter in turn until one accepts it. Before each attempt, checks that the observed cluster
 * state is still fresh, in case the agent process was suspended in the meantime.
 */
function throughVoter<T>(
  context: HealStepContext,
  but: MemberId | undefined,
  call: (admin: EtcdAdmin) => Promise<T>,
): Promise<T> {
  return tryEachVoter(voters(context, but), async (admin) => {
    context.stillFresh();
    return call(admin);
  });
}

function voters({ observation, observed }: HealStepContext, but: MemberId | undefined) {
  return observed.cluster.kind === 'unknown'
    ? []
    : healthyVotersExcept(observation.endpoints, observed.cluster.members, but);
}

async function journal({ heal }: HealStepContext, change: Partial<RepairJournal>): Promise<void> {
  const known = await heal.journal();
  if (known === undefined) throw new Error('no repair is in progress');
  await heal.saveJournal({ ...known, ...change });
}

/**
 * Trims the list of quarantine paths to fit in the repair journal. Keeps the first path (the original data) and the
 * most recent paths.
 */
function listed(quarantines: readonly string[]): string[] {
  return quarantines.length <= 20 ? [...quarantines] : [quarantines[0]!, ...quarantines.slice(-19)];
}

async function forget(context: HealStepContext): Promise<void> {
  const { newId: _, ...known } = (await context.heal.journal())!;
  await context.heal.saveJournal({ ...known, stage: 'adding', joining: true, attempts: known.attempts + 1 });
}

/**
 * Builds etcd's `initial-cluster` setting from the live member list, which may differ from the topology. The list must
 * already include the new member.
 */
export function initialCluster(spec: MemberSpec, members: readonly Member[]): MemberSpec['initialCluster'] {
  return members.map(({ id, name, peerURLs }) => ({
    // Fall back to a placeholder, because an unstarted member has no name and `initial-cluster` requires one.
    name: nameOf(spec, peerURLs) ?? (name || `member-${id}`),
    memberId: id,
    peerURLs: [...peerURLs],
  }));
}

function nameOf(spec: MemberSpec, peerURLs: readonly string[]): string | undefined {
  return spec.initialCluster.find((each) => each.peerURLs.some((url) => peerURLs.includes(url)))?.name;
}

/**
 * Increments a counter. Write errors are logged rather than thrown. A full agent disk must not prevent etcd from
 * starting, since etcd's data may be on a different disk.
 */
export async function incrementCounter(
  { log }: Pick<AgentHost, 'log'>,
  heal: HealStore,
  name: string,
): Promise<void> {
  await heal
    .change((memory) => ({ ...memory, counters: counted(memory.counters, name) }))
    .catch((error: unknown) => log.warn({ err: error }, `cannot increment counter ${name}`));
}

function counted(counters: Readonly<Record<string, number>>, name: string): Record<string, number> {
  return { ...counters, [name]: (counters[name] ?? 0) + 1 };
}
