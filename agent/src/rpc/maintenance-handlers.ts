/**
 * What makes room in etcd and takes its member out of service for a while: a restart onto a newer spec, under the guards that
 * healing has for it, and the word that a defragmentation explains a silent etcd.
 */
import { BoltError } from '@etcd-agent/etcd';
import { connectionsTo, rebootHost } from '@etcd-agent/platform';
import { type AgentMethods, Fault, type GuardView, type Handlers } from '@etcd-agent/protocol';
import { v2Traces } from '../disk-report/members-on-disk.js';
import { membershipLock, underLock, whyNotLocked } from '../heal/cluster-lock.js';
import type { Healer } from '../heal/healer.js';
import { votersBut } from '../heal/membership-calls.js';
import { myId } from '../heal/plan/conditions.js';
import { countsWithout, failing, guardLosing } from '../heal/plan/guards.js';
import { guardPrecedence, noClaim } from '../heal/plan/precedence.js';
import { findChoice } from '../install/use-etcd.js';
import { etcdProgram } from '../member/etcd-program.js';
import { optionProblems } from '../member/option-problems.js';
import { ownEndpoint } from '../member/own-endpoint.js';
import { readDatabase } from '../member/read-database.js';
import { orderlyMsMax } from '../member/stop-deadlines.js';
import { restartEtcd } from '../reconciler/restart-etcd.js';
import type { CallContext } from './call-context.js';
import { recordRefusal } from './refusals.js';

type MaintenanceMethods = Pick<
  AgentMethods,
  | 'etcd.restart'
  | 'etcd.clients'
  | 'etcd.upgradeFacts'
  | 'etcd.storedMembers'
  | 'etcd.tryOptions'
  | 'defrag.announce'
>;

/** An answer has left by then. */
const answeredMs = 500;

export const maintenanceHandlers: Handlers<MaintenanceMethods, CallContext> = {
  'etcd.restart': ({ by, program, host: wholeHost, ...asked }, context) => {
    const { host, reconciler } = context;
    const { mutex, healer } = reconciler;
    if (wholeHost === true && host.services.kind !== 'systemd')
      throw new Fault('refused', 'this agent does not run under systemd, so it does not restart its host');
    return mutex.run(async () => {
      const version = program === undefined ? undefined : (await findChoice(host, program)).version;
      const restart = { ...asked, version };
      const first = await judge(healer, restart);
      let { guards } = first;
      let restarted = false;
      if (failing(guards).length === 0) {
        const locked = await underLock(
          membershipLock,
          host.clock,
          first.voters,
          first.spec.node,
          async (isLocked) => {
            const again = await judge(healer, restart);
            guards = isLocked ? again.guards : [...again.guards, guardPrecedence(again.observed, noClaim)];
            const isOld = () => {
              const old = healer.whyOld(again);
              if (old !== undefined) guards = [...guards, guard('fresh', false, old)];
              return old !== undefined;
            };
            if (failing(guards).length > 0 || isOld()) return;
            await healer.events.record(
              'operator',
              'restartEtcd',
              `${wholeHost === true ? 'the host restarts' : 'restarted'} for ${by}: generation ${asked.generation}${version === undefined ? '' : `, etcd ${version}`}`,
            );
            if (isOld()) return;
            // Down before the lock is released: the others see that they have to do without it.
            if (wholeHost === true) await host.services.stop(orderlyMsMax);
            else await restartEtcd(host, reconciler, again.spec, program);
            restarted = true;
          },
        );
        if (locked.kind !== 'done')
          guards = [...guards, { guard: 'lock', ok: false, reason: whyNotLocked(locked) }];
      }
      // The coordinator gets its answer first: this agent ends with the host. Healing, which would start etcd, comes after it.
      if (restarted && wholeHost === true)
        void mutex
          .run(() => host.clock.sleep(answeredMs).then(rebootHost))
          .catch((error: unknown) => host.log.error({ err: error }, 'the host was not restarted'));
      if (!restarted)
        await recordRefusal(healer.events, { rule: 'restartEtcd', what: 'not restarted', by, guards });
      return { guards: [...guards], restarted };
    });
  },

  async 'etcd.upgradeFacts'(_params, { host, reconciler: { healer } }) {
    const spec = await healer.spec();
    if (spec === undefined) throw noSpec();
    const { dataDir } = spec.etcd;
    const [freeBytes, traces] = await Promise.all([host.files.freeBytes(dataDir), v2Traces(host, dataDir)]);
    const { v2Keys = null, v2Requests = null } = traces ?? {};
    return { freeBytes, memberChangesInLog: null, v2Keys, v2Requests };
  },

  async 'etcd.storedMembers'(_params, { host, reconciler: { healer } }) {
    const spec = await healer.spec();
    if (spec === undefined) throw noSpec();
    try {
      const { members } = await readDatabase(host, spec.etcd.dataDir);
      return { members: members.map(({ id, role, peerURLs }) => ({ id, role, peerURLs: [...peerURLs] })) };
    } catch (error) {
      if (error instanceof BoltError) throw new Fault('failed', error.message);
      throw error;
    }
  },

  async 'etcd.clients'(_params, { host, reconciler: { healer } }) {
    const spec = await healer.spec();
    if (spec === undefined) throw noSpec();
    const found = await connectionsTo(Number(new URL(await ownEndpoint(host, spec)).port));
    const clients = [...found].map(([address, connections]) => ({ address, connections }));
    return { clients: clients.sort((a, b) => b.connections - a.connections).slice(0, 1_000) };
  },

  async 'etcd.tryOptions'({ options, program }, { host }) {
    const path = program === undefined ? await etcdProgram(host) : (await findChoice(host, program)).path;
    return { problems: await optionProblems(path, options) };
  },

  async 'defrag.announce'({ forMs, by }, { host, reconciler: { healer } }) {
    const spec = await healer.spec();
    if (spec === undefined) throw noSpec();
    healer.explainSilence(forMs === 0 ? undefined : { what: `the defragmentation of ${by}`, forMs });
    return { freeBytes: await host.files.freeBytes(spec.etcd.dataDir) };
  },
};

/**
 * Guards of a restart: the others do without this member, which answers and does not lead, and nothing else is under way. Where
 * there are too few to do without one, an operator may have said that the service stops for it.
 */
async function judge(
  healer: Healer,
  {
    generation,
    stopsService,
    version,
  }: {
    readonly generation: number;
    readonly stopsService?: true | undefined;
    readonly version: string | undefined;
  },
) {
  const assessment = await healer.assess();
  if (assessment === undefined) throw noSpec();
  const { observed, observation, spec, atMs } = assessment;
  const seen = { observed, spec, atMs };
  const { cluster, journal, own, fencedBy, me, data } = observed;
  const objection = version === undefined ? me.versionObjection : await healer.objectionToVersion(version);
  const guards: GuardView[] = [
    guard('generation', spec.generation === generation, `this node has generation ${spec.generation}`),
    guard(
      'noHold',
      spec.hold === undefined,
      spec.hold === undefined ? 'no operation holds this node' : `operation ${spec.hold.id} holds this node`,
    ),
    guard(
      'noRepair',
      journal === undefined,
      journal === undefined ? 'no repair is under way' : `a repair is under way (${journal.stage})`,
    ),
    guard('notFenced', fencedBy === undefined || fencedBy <= spec.generation, 'no newer cluster was seen'),
    guard(
      'answers',
      own.kind === 'answers' || version !== undefined,
      own.kind === 'answers' ? 'etcd answers' : 'etcd does not answer: healing sees to it',
    ),
    // It would be stopped, and not started again.
    guard('data', data.wal.kind === 'present', walWords[data.wal.kind]),
    guard('version', objection === undefined, objection ?? 'the installed etcd can start on this data'),
  ];
  if (cluster.kind === 'unknown')
    return { ...seen, voters: [], guards: [...guards, guard('quorum', false, cluster.why)] };
  const id = myId(observed);
  const { n, healthy } = countsWithout(cluster, undefined);
  if (stopsService === true && n < 3) {
    const all = guard('quorum', healthy === n, `${healthy} of ${n} voters healthy, all needed`);
    // A single member keeps the lock itself.
    const voters = votersBut(observation.endpoints, cluster.members, n === 1 ? undefined : id);
    return { ...seen, voters, guards: [...guards, all] };
  }
  return {
    ...seen,
    voters: votersBut(observation.endpoints, cluster.members, id),
    guards: [
      ...guards,
      guard(
        'notLeader',
        cluster.leader !== id,
        cluster.leader === id ? 'this member leads' : 'another member leads',
      ),
      guardLosing(cluster, id),
    ],
  };
}

const walWords = {
  present: 'its data is on the disk',
  none: 'its data is gone from the disk: healing replaces the member',
  unreadable: 'its data cannot be read: healing sees to it',
} as const;

function guard(name: string, ok: boolean, reason: string): GuardView {
  return { guard: name, ok, reason };
}

function noSpec(): Fault {
  return new Fault('refused', 'this node has no member spec yet', 'coordinator bootstrap');
}
