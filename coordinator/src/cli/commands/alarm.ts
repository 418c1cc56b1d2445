/** `coordinator alarm list` and `alarm disarm`: what refuses writes, what to do, and the end of it. */
import { type Alarm, connectEtcd, EtcdError, ownKeyPrefix } from '@etcd-agent/etcd';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { etcdFailure } from '../../cluster/core/etcd-failure.js';
import { healthyMember, type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import type { ClusterState } from '../../cluster/core/plan/member-states.js';
import { hashMembers } from '../../operations/rolling/hash-members.js';
import { newestRevision } from '../../operations/rolling/newest-revision.js';
import { corruptReasons, noSpaceReasons } from '../../operations/rolling/plan/disarm-rules.js';
import { runLocked } from '../../store/audit/operation.js';
import {
  alarmLines,
  alarmLineTable,
  corruptSteps,
  memberSizes,
  memberSizeTable,
  noSpaceSteps,
} from '../output/maintenance.js';

const callMsMax = 10_000;

export async function alarmList({ stateDir }: CommandContext): Promise<View> {
  const { observe } = await openMaintenance(stateDir);
  const seen = await observe();
  healthyMember(seen);
  const lines = alarmLines(seen.alarms, seen.members);
  const has = (type: string) => lines.some((line) => line.type === type);
  return {
    document: { kind: 'Alarms', alarms: lines, members: memberSizes(seen.members) },
    table:
      lines.length === 0
        ? 'no alarm is active'
        : `${alarmLineTable(lines)}\n\n${memberSizeTable(seen.members)}`,
    exit: lines.length === 0 ? 'ok' : 'degraded',
    notes: [...(has('NOSPACE') ? noSpaceSteps() : []), ...(has('CORRUPT') ? corruptSteps() : [])],
  };
}

/** Disarms the alarms that are seen now, of that type, once their cause is gone; then writes through every member. */
export async function alarmDisarm({ stateDir }: CommandContext, type: string | undefined): Promise<View> {
  const maintenance = await openMaintenance(stateDir);
  const { cluster, observe, credentials } = maintenance;
  const seen = await observe();
  const through = healthyMember(seen);
  const wanted = chosen(seen.alarms, type?.toUpperCase());
  if (wanted.length === 0) return noActiveAlarm(type);
  const kind = wanted[0]!.type;
  try {
    await runLocked(
      cluster.state,
      {
        action: 'alarm disarm',
        plan: [`see that the cause of ${kind} is gone`, 'disarm it', 'write through every member'],
        before: { alarms: alarmLines(seen.alarms, seen.members), members: memberSizes(seen.members) },
        resume: `${coordinator()} alarm disarm ${kind}`,
      },
      async (operation) => {
        await operation.step(`see that the cause of ${kind} is gone`, () =>
          refuseWhileSo(kind, maintenance, seen),
        );
        const admin = await connectEtcd({
          endpoint: through.endpoint,
          ...credentials,
          deadlineMs: callMsMax,
        });
        try {
          for (const alarm of wanted)
            await operation.step(`disarm ${kind} of ${alarm.memberId}`, () => admin.disarm(alarm));
        } finally {
          admin.close();
        }
        await operation.step('write through every member', () => writeThroughAll(maintenance, seen));
      },
    );
  } catch (error) {
    if (error instanceof EtcdError)
      throw etcdFailure(error, `${kind} was not disarmed to the end`, refusals.alarmActive());
    throw error;
  }
  const left = (await observe()).alarms;
  const lines = alarmLines(wanted, seen.members);
  return {
    document: {
      kind: 'AlarmDisarm',
      outcome: 'disarmed',
      alarms: lines,
      left: alarmLines(left, seen.members),
    },
    table: `${kind} is disarmed, and every member has taken a write`,
    exit: left.length === 0 ? 'ok' : 'degraded',
    notes:
      left.length === 0
        ? []
        : [`${left.map((alarm) => alarm.type).join(', ')} is active still: ${refusals.alarmActive().next}`],
  };
}

/** Of one type at a time: what one is gone for says nothing of another. */
function chosen(alarms: readonly Alarm[], type: string | undefined): readonly Alarm[] {
  const types = [...new Set(alarms.map((alarm) => alarm.type))];
  if (type !== undefined) return alarms.filter((alarm) => alarm.type === type);
  if (types.length <= 1) return alarms;
  throw new Failure({
    exit: 'usage',
    what: `more than one type of alarm is active: ${types.join(', ')}`,
    ...refusals.severalAlarms({ types }),
  });
}

async function refuseWhileSo(kind: string, maintenance: Maintenance, seen: ClusterState): Promise<void> {
  const reasons = await reasonsOf(kind, maintenance, seen);
  if (reasons.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `${kind} is not disarmed: its cause is still there`,
    where: reasons,
    ...(kind === 'NOSPACE' ? refusals.databaseFull() : refusals.alarmOf({ type: kind })),
  });
}

async function reasonsOf(
  kind: string,
  { cluster, credentials }: Maintenance,
  seen: ClusterState,
): Promise<string[]> {
  if (kind === 'NOSPACE') return noSpaceReasons(seen.members, cluster.topology.etcd.quotaBackendBytes);
  if (kind !== 'CORRUPT') return [`what ends ${kind} is not known to this version`];
  const revision = String(await newestRevision(healthyMember(seen).endpoint, credentials));
  return corruptReasons(await hashMembers(seen.members, revision, credentials));
}

/** A key of this product's own through each member, read back there and deleted. */
async function writeThroughAll({ credentials }: Maintenance, { members }: ClusterState): Promise<void> {
  for (const { node, endpoint } of members) {
    const admin = await connectEtcd({ endpoint, ...credentials, deadlineMs: callMsMax });
    const key = `${ownKeyPrefix}disarm/${node}`;
    try {
      await admin.put(key, node);
      const read = await admin.get(key);
      if (read.kind !== 'found' || read.value !== node) throw notReadBack(node);
      await admin.delete(key);
    } finally {
      admin.close();
    }
  }
}

function notReadBack(node: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `what was written through ${node} was not read back`,
    ...refusals.clusterUnhealthy(),
  });
}

function noActiveAlarm(type: string | undefined): View {
  return {
    document: { kind: 'AlarmDisarm', outcome: 'nothing', alarms: [], left: [] },
    table: type === undefined ? 'no alarm is active' : `no alarm ${type.toUpperCase()} is active`,
  };
}
