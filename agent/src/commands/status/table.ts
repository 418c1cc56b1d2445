/** Renders `etcd-agent status` for a terminal. The diagnosis comes first, and the rows are its evidence. */
import { problemLines } from '@etcd-agent/protocol';
import { retirementText } from '../../host/state/retirement.js';
import type { StatusDocument } from './document.js';
import { withLocalEtcdctl } from './etcdctl-command.js';
import type { ClusterHealth, MemberHealth } from './health.js';

const labelWidth = 12;

export function statusTable(document: StatusDocument): string {
  const { running, identity, joinToken, spec, dataDir, member, cluster, startBlocked } = document;
  const rows: [string, readonly string[]][] = [
    ['agent', [running === null ? 'not running' : `running, process ${running}`]],
    [
      'identity',
      [identity === null ? 'none (join token required)' : `${identity.node} of ${identity.cluster}`],
    ],
    ['retired', document.retired === null ? [] : [retirementText(document.retired)]],
    ['etcd', serviceLines(document)],
    [
      startBlocked?.remedy.length === 0 ? 'start' : 'last refusal',
      startBlocked === null ? [] : [startBlocked.reason, ...startBlocked.remedy],
    ],
    ['member', member === null ? [] : [memberText(member)]],
    ['cluster', cluster === null ? [] : clusterLines(cluster)],
    ['healing', healingLines(document)],
    [
      'drain',
      document.drain === null ? [] : [`${document.drain.node} is drained until ${document.drain.until}`],
    ],
    ['waiting for', document.retired === null ? waitingLines(document) : []],
    ['certificates', certificateLines(document)],
    [
      'join token',
      [joinToken === null ? 'none' : `for ${joinToken.node}, valid until ${joinToken.expiresAt}`],
    ],
    [
      'config',
      [
        spec === null
          ? 'none'
          : `generation ${spec.generation}, member ${spec.memberId}, cluster ${spec.clusterId}`,
      ],
    ],
    ['data dir', [dataDir === null ? 'not known' : `${dataDir.path}: ${dataDir.state}`]],
    ['state', [document.stateDir]],
    ['etcdctl', etcdctlLines(document)],
  ];
  const problems = document.diagnosis.map((problem) => `${problemLines(problem).join('\n')}\n\n`);
  const table = rows.flatMap(([label, lines]) =>
    lines.map((line, at) => `${(at === 0 ? label : '').padEnd(labelWidth)} ${line}\n`),
  );
  const text = [...problems, ...table].join('');
  return document.etcdctl?.installed ? withLocalEtcdctl(text, document.etcdctl.prefix) : text;
}

function serviceLines({ service: { kind, pid, detail }, unverifiedStart }: StatusDocument): string[] {
  const state = `${kind}${detail === undefined ? '' : ` (${detail})`}${pid === undefined ? '' : `, process ${pid}`}`;
  const unverified = 'started without the agent: the disk has not been verified since the host booted';
  return unverifiedStart ? [state, unverified] : [state];
}

function memberText({ health, role, version, reason }: MemberHealth): string {
  const facts = [health, role, version && `etcd ${version}`].filter((part) => part !== null).join(', ');
  return reason === null ? facts : `${facts}: ${reason}`;
}

const verdicts: Readonly<Record<ClusterHealth['health'], string>> = {
  healthy: 'healthy',
  degraded: 'degraded',
  readsTimeOut: 'reads time out, although there is a leader',
  noQuorum: 'NO QUORUM, or this host is cut off from it',
  unreachable: 'DOWN, or unreachable from this host',
  tlsFailure: 'unknown, because the TLS handshake fails',
};

function clusterLines({ health, healthy, voters, alarms, members }: ClusterHealth): string[] {
  return [
    `${verdicts[health]}: ${healthy} of ${voters} voters serve reads`,
    ...alarms.map((alarm) => `the ${alarm} alarm is active, so etcd rejects writes`),
    ...members.map((each) => `${each.node} ${each.endpoint} ${memberText(each)}`),
  ];
}

function healingLines({ action, pausedUntil }: StatusDocument): string[] {
  return [
    ...(action === null ? [] : [action]),
    ...(pausedUntil === null ? [] : [`paused until ${pausedUntil}`]),
  ];
}

function waitingLines({ running, waiting, spec, identity, joinToken, problems }: StatusDocument): string[] {
  if (running === null) return [];
  if (identity === null && joinToken === null) return ['a join token: etcd-agent enrol --token-file FILE'];
  if (spec === null)
    return [problems.length === 0 ? 'the coordinator to configure this node' : 'its configuration'];
  if (waiting === null) return ['unknown: the agent has not reported it'];
  return waiting.length === 0 ? ['nothing'] : waiting.map(({ rule, reason }) => `${reason} (${rule})`);
}

function certificateLines({ certificates }: StatusDocument): string[] {
  const [first] = certificates;
  if (first === undefined) return [];
  if (certificates.every(({ status }) => status === 'good'))
    return [`valid; the first expires at ${first.notAfter} (${first.name})`];
  return certificates
    .filter(({ status }) => status !== 'good')
    .map(
      ({ name, notAfter, status }) =>
        `${name}: ${status === 'expired' ? 'EXPIRED' : 'expires soon,'} at ${notAfter}`,
    );
}

function etcdctlLines({ etcdctl }: StatusDocument): string[] {
  if (etcdctl === null) return [];
  return etcdctl.installed
    ? [etcdctl.command]
    : ['etcdctl is not installed; install it, then run:', etcdctl.command];
}
