/** Turns the waits of agents into problems. This module has no side effects. */

import { conditionOf, degradesCluster } from '../conditions/lookup.js';
import type { WaitReason } from '../schemas/member/healing.js';
import { shellQuote } from '../text/shell-quote.js';
import type { Actions } from './action.js';
import { type CatalogId, catalogIds, type ProblemGroup, problemCatalog, problemIdOf } from './catalog.js';
import type { ClusterContext, HealingState } from './catalog-entry.js';
import { type Problem, problemOf, type Severity, severities, sortBySeverity } from './problem.js';

export interface MemberReport {
  readonly node: string;
  readonly dataDir: string;
  /** etcd's client and peer ports. */
  readonly ports?: readonly number[];
  readonly waits: readonly WaitReason[];
  /** The agent's result for `heal.durations`. */
  readonly durations?: Readonly<Record<string, number>> | undefined;
  readonly healing: HealingState;
  /** Whether the member has just served a linearizable read. */
  readonly serves: boolean;
}

export interface MemberFinding {
  readonly id: CatalogId;
  readonly group: ProblemGroup;
  readonly severity: Severity;
  readonly member: MemberReport;
  readonly wait: WaitReason;
}

/** Returns the problems that one host can know, most important first. */
export function diagnoseMember(member: MemberReport, cluster: ClusterContext): Problem<CatalogId>[] {
  return sortBySeverity(describeFindings(classifyWaits(member, cluster.hasQuorum), cluster));
}

/** Returns a finding for each wait that is not a symptom of another, in the order of the catalog. */
export function classifyWaits(member: MemberReport, hasQuorum: boolean): MemberFinding[] {
  const all = [...member.waits, ...impliedHostFaults(member, hasQuorum)];
  const findings = catalogIds.flatMap((id): MemberFinding[] => {
    const waits = all.filter((wait) => problemIdOf(wait, hasQuorum) === id);
    const [wait] = waits.toSorted((a, b) => Number(namesBlocker(b)) - Number(namesBlocker(a)));
    if (wait === undefined) return [];
    const { group } = problemCatalog[id];
    const severity = highest(waits.map((each) => severityOf(each, group, member, hasQuorum)));
    const evidence = Object.assign({}, ...waits.map((each) => each.evidence));
    return [{ id, group, severity, member, wait: { ...wait, evidence } }];
  });
  const reported = member.waits.map((wait) => problemIdOf(wait, hasQuorum));
  // An implied fault may be unrelated to a crash, so it must not hide etcd's log line.
  const hides = (cause: MemberFinding, finding: MemberFinding) =>
    explains(cause, finding) && (finding.id !== 'etcdCrashing' || reported.includes(cause.id));
  return findings.filter((finding, at) => !findings.slice(0, at).some((cause) => hides(cause, finding)));
}

/** A full or failing disk can make sound data look damaged, so it is listed before that symptom. */
function impliedHostFaults({ waits, serves }: MemberReport, hasQuorum: boolean): WaitReason[] {
  const ids = waits.map((wait) => problemIdOf(wait, hasQuorum));
  if (serves || !ids.some((id) => id === 'dataDamaged' || id === 'etcdCrashing')) return [];
  return waits.flatMap((wait) => {
    const fault = { ...wait, rule: 'etcdCrashes', reason: wait.reason.replace(/; .*/s, '') };
    if (wait.evidence?.hasBadBlock) return { ...fault, cause: 'diskFails' };
    const isFull = wait.rule === 'lowDiskSpace' && !ids.includes('noSpaceForRepair');
    return isFull ? { ...fault, cause: wait.cause ?? 'diskFull' } : [];
  });
}

function namesBlocker({ rule, cause }: WaitReason): boolean {
  return cause !== undefined && rule !== 'etcdCrashes';
}

/** Whether a finding can be the reason that a member does not serve. */
export function isFault({ group }: Pick<MemberFinding, 'group'>): boolean {
  return group !== 'cluster' && group !== 'node';
}

/** The agent's files are often on the data disk. */
const diskProblems: readonly CatalogId[] = [
  'diskReadOnly',
  'diskFull',
  'noSpaceForRepair',
  'stateDiskFull',
  'lowDiskSpace',
];

function explains(cause: MemberFinding, { id, group, member }: MemberFinding): boolean {
  if (id === 'lowDiskSpace') return cause.id === 'diskFull' || cause.id === 'noSpaceForRepair';
  if (id === 'stateDiskUnusable') return diskProblems.includes(cause.id);
  // Its step would write below the absent mount.
  if (id === 'snapshotsLeftBehind') return cause.id === 'snapshotDirUnavailable';
  if (id === 'quorumLost') return cause.id === 'missedRestore';
  if (id === 'maintenancePending') return !member.serves;
  if (id === 'damageNotRepaired') return cause.group === 'data';
  if (group === 'slowness') return cause.id === 'diskStalled' || !member.serves;
  return group === 'member' ? !member.serves : group === 'data' && cause.group === 'data';
}

function severityOf(
  wait: WaitReason,
  group: ProblemGroup,
  member: MemberReport,
  hasQuorum: boolean,
): Severity {
  if (group === 'conflict' && !member.serves && problemIdOf(wait) !== 'logForked') return 'critical';
  if (isFault({ group }) && !member.serves) return hasQuorum ? 'warning' : 'critical';
  return degradesCluster(wait, member.durations) ? conditionOf(wait).severity : 'note';
}

function highest(found: readonly Severity[]): Severity {
  return severities.find((severity) => found.includes(severity)) ?? 'note';
}

/** Returns one problem for each ID, with all its nodes. */
export function describeFindings(
  findings: readonly MemberFinding[],
  cluster: ClusterContext,
): Problem<CatalogId>[] {
  return catalogIds.flatMap((id) => {
    const same = findings.filter((finding) => finding.id === id);
    // A step that recovers a previous disk loses nothing, so it precedes those of the other nodes.
    const first = same.find(({ wait }) => wait.evidence?.previousDisk !== undefined) ?? same[0];
    if (first === undefined) return [];
    const { cause, consequence = 'The member still serves, but may not survive a restart' } =
      problemCatalog[id];
    const nodes = same.map(({ member }) => member.node);
    return problemOf(id, {
      nodes,
      severity: highest(same.map(({ severity }) => severity)),
      cause,
      detail: detailOf(same),
      consequence:
        isFault(first) && first.group !== 'slowness' && !first.member.serves ? cluster.outage : consequence,
      actions: actionsOf(first, same, cluster),
    });
  });
}

/** A node whose paths differ from the first node's gets its own line. */
function actionsOf(first: MemberFinding, all: readonly MemberFinding[], cluster: ClusterContext): Actions {
  const actionsFor = (finding: MemberFinding) =>
    problemCatalog[finding.id].actions({
      ...cluster,
      nodes: all.map(({ member }) => member.node),
      hosts: all.filter((each) => pathsOf(each) === pathsOf(finding)).map(({ member }) => member.node),
      path: finding.member.dataDir,
      dataDir: shellQuote(finding.member.dataDir),
      dataDirs: all.map(({ member }) => member.dataDir),
      ports: finding.member.ports ?? [],
      evidence: finding.wait.evidence ?? {},
      blocker: finding.wait.cause,
      healing: finding.member.healing,
    });
  const [action, ...alternatives] = actionsFor(first);
  const others = all.flatMap((finding) => {
    const [own] = actionsFor(finding);
    return finding !== first && own.hosts[0] === finding.member.node ? own.text : [];
  });
  return [{ ...action, text: [action.text, ...others].join('\n') }, ...alternatives];
}

function pathsOf({ member, wait: { evidence = {} } }: MemberFinding): string {
  const { disk, log, mountPoint, override, remedy, etcdUser, previousDisk } = evidence;
  const hasPreviousDisk = previousDisk !== undefined;
  return [member.dataDir, disk, log, mountPoint, override, remedy, etcdUser, hasPreviousDisk].join();
}

function detailOf(findings: readonly MemberFinding[]): string {
  const reasons = findings.map(reasonOf);
  if (new Set(reasons).size === 1) return reasons[0] ?? '';
  return findings
    .flatMap(({ member }, at) => (reasons[at] ? `${member.node}: ${reasons[at]}` : []))
    .join('\n');
}

function reasonOf({ id, member, wait }: MemberFinding): string {
  // These reasons announce a restart, which does not happen if healing is off.
  const isStartPending = wait.cause === 'askingOthers' || wait.evidence?.check === 'unit';
  const announcesRestart = id === 'etcdHung' || (id === 'etcdStopped' && !isStartPending);
  if (member.healing !== 'on' && announcesRestart) return '';
  return problemCatalog[id].isBrief ? wait.reason.replace(/; .*/s, '') : wait.reason;
}
