/**
 * What the agent answers about healing: its view for peers, its status and events for people, and what an operator may ask
 * for. What is asked goes through the same guards as what the agent does by itself.
 */
import { memberId } from '@etcd-agent/etcd';
import { type AgentMethods, Fault, type Handlers } from '@etcd-agent/protocol';
import { diskReport } from '../disk-report/disk-report.js';
import { myId } from '../heal/plan/conditions.js';
import { failing, guardsToBegin } from '../heal/plan/guards.js';
import { healStatus, peerView } from '../heal/views.js';
import type { Journal } from '../host/journal.js';
import { refuseDuringOperation } from '../operation/operation-spec.js';
import type { CallContext } from './call-context.js';
import { recordRefusal } from './refusals.js';
import { removeMember } from './remove-member.js';

type HealMethods = Pick<
  AgentMethods,
  | 'peer.view'
  | 'heal.status'
  | 'heal.pause'
  | 'heal.resume'
  | 'events.read'
  | 'member.remove'
  | 'member.replace'
  | 'disk.report'
  | 'disk.accept'
>;

const repairSteps = [
  'hand the leadership over, where this member leads',
  'stop etcd',
  'remove its entry from the member list',
  'move its data aside',
  'add a new entry',
  'start etcd on an empty data dir under the new id',
  'promote it when it has caught up',
  'verify with a write through it',
];

export const healHandlers: Handlers<HealMethods, CallContext> = {
  'peer.view': async (_params, { self, reconciler, schedule }) => ({
    ...peerView(self.node, reconciler.healer),
    snapshotAgeMs: schedule.ageMs(),
  }),

  async 'heal.status'(_params, { self, host, reconciler: { healer, trial } }) {
    const status = await healStatus(self.node, host, healer);
    return { ...status, waiting: [...(await trial.waiting()), ...status.waiting].slice(0, 40) };
  },

  async 'heal.pause'(pause, { host, reconciler: { mutex, healer } }) {
    if (Date.parse(pause.until) <= host.clock.now().getTime())
      throw new Fault(
        'refused',
        `a pause until ${pause.until} is over already`,
        "Compare this host's clock.",
      );
    // In turn: when it is answered, no step of before is still being done.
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
    const { pause } = await host.heal.read();
    await host.heal.change(({ pause: _, ...memory }) => memory);
    await healer.events.record('operator', 'resume', `resumed by ${by}`);
    healer.wake();
    return { wasPaused: pause !== undefined };
  },

  async 'events.read'({ after, limit }, { reconciler }) {
    return reconciler.healer.events.read(after, limit);
  },

  async 'member.remove'({ memberId: hex, dryRun, by }, { host, reconciler: { healer } }) {
    await refuseDuringOperation(host);
    return removeMember({ id: memberId(hex), dryRun, by }, host, healer);
  },

  async 'member.replace'({ dryRun, by }, { host, reconciler: { mutex, healer } }) {
    await refuseDuringOperation(host);
    const seen = await healer.assess();
    if (seen === undefined)
      throw new Fault('refused', 'this node has no member spec yet', 'coordinator bootstrap');
    const { observed } = seen;
    if (observed.journal !== undefined) throw underWay(observed.journal);
    const guards = [...guardsToBegin(observed, myId(observed), false)];
    // Of a dry run too: the command looks by one first, and a guard that says no then is all that this agent hears.
    const what = dryRun ? 'would not be replaced' : 'not replaced';
    if (failing(guards).length > 0)
      await recordRefusal(healer.events, { rule: 'replaceMember', what, by, guards });
    const accepted = !dryRun && failing(guards).length === 0;
    if (accepted) {
      const at = host.clock.now().toISOString();
      // In turn: an order that came after the begin of a repair would have the member replaced a second time.
      await mutex.run(async () => {
        const begun = await host.heal.journal();
        if (begun?.bootstrapId === observed.me.bootstrapId) throw underWay(begun);
        await host.heal.change((memory) => ({ ...memory, order: { by, at } }));
      });
      await healer.events.record('operator', 'replaceMember', `asked for by ${by}`);
      healer.wake();
    }
    return { guards, steps: repairSteps, accepted };
  },

  'disk.report': (_params, { self, host, reconciler }) => diskReport(self.node, host, reconciler.healer),

  async 'disk.accept'({ by }, { host, reconciler: { healer } }) {
    const spec = await healer.spec();
    if (spec === undefined)
      throw new Fault('refused', 'this node has no member spec yet', 'coordinator bootstrap');
    const { dataDir } = spec.etcd;
    const { id } = await host.machine.fileSystemOf(dataDir);
    await host.heal.change((memory) => ({ ...memory, fileSystem: { dataDir, id } }));
    await healer.events.record('operator', 'acceptDisk', `${id} accepted for ${dataDir} by ${by}`);
    healer.wake();
    return { fileSystem: id };
  },
};

function underWay({ stage }: Journal): Fault {
  return new Fault('refused', `a repair is under way already (${stage})`, 'coordinator heal status');
}
