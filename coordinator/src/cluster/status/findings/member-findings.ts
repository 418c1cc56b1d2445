/** Selects the findings about one member, from its agent's waits and from facts that are newer than the agent's last poll. */

import {
  classifyWaits,
  degradesCluster,
  isFault,
  type MemberFinding,
  type SlowCause,
  type WaitCause,
  type WaitReason,
} from '@etcd-agent/protocol';
import type { ClusterSummary } from '../cluster-summary.js';
import { repairProgressText } from '../healing-text.js';
import { mayBeRunning, type NodeState } from '../node-states.js';
import { localEtcdState } from '../reachability.js';
import { isIsolated } from './network.js';

export function memberFindings(node: NodeState, summary: ClusterSummary): MemberFinding[] {
  const { name, dataDir, serves, isVoter, report } = node;
  if (report?.healing?.view.generation === 0) return [];
  const { healing, waitDurations: durations } = report ?? {};
  const isRestoring = summary.facts.operation !== undefined;
  const observed = isRestoring ? [] : observedFaults(node, summary);
  const reported = [...node.waits, ...impliedWaits(node, summary)].filter(
    (wait) => !isSymptom(wait, node, summary),
  );
  const state = healing?.pause ? 'paused' : healing?.policy?.mode === 'watch' ? 'watch' : 'on';
  const waits = [...reported, ...observed, ...missingBinary(node)];
  const member = {
    node: name,
    dataDir,
    ports: [node.clientPort, node.peerPort],
    waits,
    durations,
    healing: state,
    serves: serves && isVoter,
  } as const;
  return classifyWaits(member, summary.hasQuorum)
    .filter(({ group }) => !isRestoring || group === 'host' || group === 'node')
    .map((finding) => {
      // The table of conditions allows for outdated reports, which these are not.
      const isCurrent = isFault(finding) && observed.some(({ rule }) => rule === finding.wait.rule);
      const explainsAlarm =
        summary.alarms.length > 0 && (finding.group === 'conflict' || finding.id === 'dataDiffers');
      if (explainsAlarm) return { ...finding, severity: 'critical' };
      return isCurrent && finding.severity === 'note' ? { ...finding, severity: 'warning' } : finding;
    });
}

/** An agent reports no wait while it is acting, or for a hang in etcd's first minute. */
function impliedWaits({ report, serves }: NodeState, { facts }: ClusterSummary): WaitReason[] {
  const { repair, next } = report?.healing ?? {};
  if (repair)
    return [{ rule: 'resumeRepair', reason: `${repair.rule}: ${repairProgressText(repair, facts.at)}` }];
  if (
    report?.healing &&
    localEtcdState(report.healing) === 'unresponsive' &&
    report.view?.maintenance !== 'defragmenting'
  )
    return [{ rule: 'unhang', reason: '' }];
  return next?.rule.startsWith('rejoin') && !serves ? [{ rule: next.rule, reason: next.why }] : [];
}

const processRules = ['startEtcd', 'etcdCrashes', 'unhang'];

function isSymptom(wait: WaitReason, node: NodeState, summary: ClusterSummary): boolean {
  const { rule, cause } = wait;
  const { name, serves, report } = node;
  const { trust, hasQuorum, readsTimeOut, facts } = summary;
  const hasTlsFailure = trust.hidesQuorum || trust.tlsFailures.some((each) => each.node === name);
  if (hasTlsFailure && (rule === 'unhang' || cause === 'certificate')) return true;
  if (rule === 'slowMember') return report?.latency !== undefined;
  if (rule === 'rolledBack') return facts.unfinished !== undefined;
  if (serves && processRules.includes(rule) && cause !== 'dataDirUnseen')
    return !degradesCluster(wait, report?.waitDurations);
  if (rule !== 'unhang' || cause === 'certificate') return false;
  // etcd does not respond after its start until it has reached a quorum.
  const isStarting = report?.healing !== undefined && localEtcdState(report.healing) === 'starting';
  return readsTimeOut || (isStarting && (!hasQuorum || isIsolated(node, summary)));
}

const slowCauses: Readonly<Record<SlowCause, WaitCause | undefined>> = {
  disk: 'slowDisk',
  cpu: 'slowCpu',
  network: 'slowNetwork',
  load: 'slowLoad',
  unknown: undefined,
};

/** A restart can fall between the query of the agent and that of the member. */
const stoppedMsMin = 3_000;

function observedFaults(node: NodeState, { record }: ClusterSummary): WaitReason[] {
  const { report, endpoint, waits } = node;
  const faults: WaitReason[] = [];
  const slow = report?.latency?.slow;
  // A member without a leader is cut off, and not slow.
  if (slow && (slow.cause !== 'network' || endpoint?.status?.leader !== 'none'))
    faults.push({ rule: 'slowMember', cause: slowCauses[slow.cause], reason: slow.figure });
  if (report?.healing === undefined || record?.completedAt === undefined) return faults;
  const { view, repair } = report.healing;
  const { dataDir, service } = report.observation;
  if (view.generation < record.generation) faults.push(...waits.filter(({ rule }) => rule === 'operation'));
  if (repair !== null) return faults;
  const lacksWal =
    dataDir.kind === 'ours' ? dataDir.wal.kind === 'none' : ['missing', 'empty'].includes(dataDir.kind);
  const explainingRules = ['newDisk', 'filesHidden', 'fence', 'operation'];
  if (lacksWal && node.isVoter && !waits.some(({ rule }) => explainingRules.includes(rule)))
    faults.push({ rule: 'rejoinDataGone', reason: 'the WAL is missing from the data directory' });
  if (mayBeRunning(node)) return faults;
  const reason = `the etcd service is ${service.kind === 'conditionFailed' ? "waiting for the agent's permission to start" : service.kind}`;
  if (endpoint?.tlsError !== undefined && waits.some(({ cause }) => cause === 'startsFail'))
    faults.push({
      rule: 'etcdCrashes',
      cause: 'portInUse',
      reason: `${reason}, but its port accepts connections`,
    });
  const defrag = waits.find(({ rule }) => rule === 'defragment');
  if (defrag !== undefined) faults.push({ rule: 'startEtcd', cause: 'otherWork', reason: defrag.reason });
  else if (endpoint?.status === undefined) faults.push({ rule: 'startEtcd', reason });
  else if (view.etcd === 'down' && view.etcdForMs >= stoppedMsMin)
    faults.push({
      rule: 'etcdCrashes',
      cause: 'dataDirInUse',
      reason: `${reason}, but ${endpoint.endpoint} responds`,
    });
  return faults;
}

/** The agent reports a deleted binary as a changed one that has no version. */
function missingBinary({ report }: NodeState): WaitReason[] {
  const { pendingRestart, service } = report?.observation ?? {};
  const isMissing =
    service?.kind === 'missing' || (pendingRestart?.program && pendingRestart.etcd === undefined);
  return isMissing ? [{ rule: 'startEtcd', cause: 'program', reason: '' }] : [];
}
