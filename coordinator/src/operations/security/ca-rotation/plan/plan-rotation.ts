/** Decides which stages of a CA rotation to run. */

import { suggestedApplyCommand } from '../../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { refuseHarm, type Warning } from '../../../../base/advice/warning.js';
import type { Remedy } from '../../../../base/failure.js';
import { Failure } from '../../../../base/failure.js';
import { disconnectOverride } from '../../../../cluster/patroni/plan/conflicts.js';
import { describeRevocationRestart } from '../../../../cluster/specs/plan/pending-restart.js';
import type { AuthorityName } from '../../../../store/ca/plan/renewal.js';
import type { RotationStage } from '../../../../store/ca/plan/rotation-stages.js';
import {
  nextRotationAction,
  rotatedAuthorities,
  rotationStageOf,
  rotationStagesFrom,
} from '../../../../store/ca/plan/rotation-stages.js';
import type { RotationRecord } from '../../../../store/state/records.js';

export interface CaRotationRequest {
  readonly action: 'rotate' | 'finish' | 'abort';
  /** The CAs to rotate. An empty list selects every CA that can be rotated. */
  readonly authorities: readonly AuthorityName[];
  readonly stolen: boolean;
  /** Lets `finish` drop the previous CA although applications depend on it. */
  readonly disconnectClients?: boolean;
}

export interface CurrentAuthority {
  readonly keyId: string;
  /** True for a user-supplied CA. */
  readonly isOwn: boolean;
  readonly isRoot: boolean;
  readonly hasKey: boolean;
  /** The reason this CA cannot cross-sign its replacement, if any. */
  readonly obstacle: string | undefined;
  /**
   * How the CA specified in the topology relates to the current CA. The value is `generated` if the topology does not
   * specify a CA.
   */
  readonly target: 'generated' | 'same' | 'sameRoot' | 'otherRoot';
}

export interface CaRotationFacts {
  readonly startedAt: string;
  readonly stored: RotationRecord | undefined;
  /** The CAs whose rotation can be rolled back because the previous CA key is still stored. */
  readonly restorable: readonly string[];
  readonly authorities: Readonly<Record<AuthorityName, CurrentAuthority>>;
  /** The latest monitor certificate of each holder, if the agents accept it. */
  readonly monitors: readonly Monitor[];
}

interface Monitor {
  readonly label: string;
  readonly isOnPreviousCa: boolean;
  /** The subcommand that replaces the certificate. */
  readonly exportedBy: string;
}

export interface CaRotationPlan {
  readonly record: RotationRecord;
  readonly stages: readonly RotationStage[];
}

export function planCaRotation(request: CaRotationRequest, facts: CaRotationFacts): CaRotationPlan {
  const { stored: record } = facts;
  if (record === undefined) return begin(request, facts);
  const stage = rotationStageOf(record);
  const names = rotatedAuthorities(record);
  const advice = refusalAdvice.advanceRotation({ action: nextRotationAction(record) });
  const isAnother =
    request.authorities.some((name) => !names.includes(name)) || (request.stolen && !record.stolen);
  if (request.action === 'abort' && !isAnother) {
    const why = rotationRollbackBlocker(record, facts);
    if (why !== undefined) throw refused(`the rotation cannot be aborted: ${why}`, advice);
    return { record, stages: ['aborting'] };
  }
  if (isAnother || request.action !== nextRotationAction(record))
    throw refused(`the rotation of the CAs ${names.join(', ')} is unfinished (stage: ${stage})`, advice);
  const behind = facts.monitors.find(({ isOnPreviousCa }) => isOnPreviousCa);
  if (stage === 'overlapping' && behind !== undefined)
    throw refused(`${behind.label} still has a certificate from the previous agent CA`, {
      cause:
        'its scrapes would fail; export again and copy the files to the Prometheus host, or revoke it if it is unused',
      next: [
        `${coordinator()} ${behind.exportedBy}`,
        `or: ${coordinator()} certs revoke ${behind.label}`,
      ].join('\n'),
    });
  return { record, stages: rotationStagesFrom(record, stage === 'overlapping' ? 'finishing' : stage) };
}

/**
 * Refuses to start `--finish` while applications have only a certificate from the previous CA.
 *
 * @param reissue the commands that give them new certificates
 */
export function refuseRejectedApplications(
  { action, disconnectClients = false }: CaRotationRequest,
  { record }: CaRotationPlan,
  { names, reissue }: { readonly names: readonly string[]; readonly reissue: readonly string[] },
): Warning[] {
  if (action !== 'finish' || rotationStageOf(record) !== 'overlapping' || names.length === 0) return [];
  const harm = {
    what: `${names.join(', ')} would be rejected, because only the previous CA has issued certificates to them`,
    next: [...reissue, `deploy the new files, then: ${rerunCommand()}`].join('\n'),
  };
  return [refuseHarm(harm, disconnectOverride(disconnectClients, 'locks them out'))];
}

export function rotationRollbackBlocker(
  record: RotationRecord,
  { restorable }: Pick<CaRotationFacts, 'restorable'>,
): string | undefined {
  if (record.stolen) return 'the previous CAs are compromised';
  if (['dropping', 'finishing'].includes(rotationStageOf(record)))
    return 'nodes may no longer trust the previous CAs';
  // Formats before 4 have no `ca/standby-keys.json`.
  const isOldFormat = rotatedAuthorities(record).some((name) => !restorable.includes(name));
  return isOldFormat ? 'an earlier release started the rotation and deleted the previous CA keys' : undefined;
}

export function stageRestartsMembers(record: RotationRecord, stage: RotationStage): boolean {
  return (
    ['trusting', 'restarting', 'dropping'].includes(stage) &&
    rotatedAuthorities(record).some((name) => name !== 'agent')
  );
}

/**
 * Whether the stages withdraw a credential that etcd accepts, and no stage restarts the members afterward. With
 * `--stolen`, the operator's key is replaced even if only the agent CA is.
 */
export function needsFinalRestart({ record, stages }: CaRotationPlan): boolean {
  if (rotatedAuthorities(record).every((name) => name === 'agent')) return record.stolen === true;
  return stages.includes('aborting') || nextRotationAction(record) === 'finish';
}

/** Returns the monitor certificates that the agents accept now, but will reject after the planned stages. */
export function rejectedMonitorCertificates(
  { record, stages }: CaRotationPlan,
  monitors: readonly Monitor[],
): Monitor[] {
  if (record.former.agent === undefined || stages.includes('overlapping')) return [];
  return monitors.filter(
    ({ isOnPreviousCa }) => stages.includes('issuing') || isOnPreviousCa !== stages.includes('aborting'),
  );
}

/** Returns a one-sentence description of each planned rotation stage. */
export function describeRotationSteps(
  { record, stages }: CaRotationPlan,
  nodes: readonly string[],
): string[] {
  const names = rotatedAuthorities(record).join(', ');
  const all = nodes.join(', ');
  const restart = `restart ${all}, one at a time, to trust`;
  const keys = record.stolen
    ? "; replace the nodes', the coordinator's and the operator's keys, and revoke the previous certificates"
    : '';
  const sentences: Record<RotationStage, string> = {
    trusting: `${restart} both the previous and the new CAs`,
    issuing: `switch to new CAs (${names}), and install their certificates on ${all}, one at a time${keys}`,
    restarting: `${restart} both the previous and the new CAs`,
    overlapping: 'keep the previous CAs trusted until you run certs rotate-ca --finish',
    dropping: `${stageRestartsMembers(record, 'dropping') ? restart : 'make the agents trust'} only the new CAs (irreversible)`,
    finishing: `remove the previous CAs (${names}) from ${all}, and delete their keys (irreversible)`,
    aborting: `roll back to the previous CAs (${names}) on ${all}, one at a time, and delete the new ones`,
  };
  return [
    ...stages.map((stage) => sentences[stage]),
    ...describeRevocationRestart(needsFinalRestart({ record, stages }) ? nodes : []),
  ];
}

function begin(
  request: CaRotationRequest,
  { authorities, startedAt, monitors }: CaRotationFacts,
): CaRotationPlan {
  if (request.action !== 'rotate')
    throw refused('no CA rotation is in progress', { next: `${coordinator()} certs check` });
  const requested =
    request.authorities.length > 0 ? request.authorities : (['etcd', 'peer', 'agent'] as const);
  const names = requested.filter((name) => isRotated(name, authorities[name], request));
  const record: RotationRecord = {
    startedAt,
    former: Object.fromEntries(names.map((name) => [name, authorities[name].keyId])),
    stolen: request.stolen || undefined,
    monitored: (monitors.length > 0 && names.includes('agent') && !names.includes('etcd')) || undefined,
  };
  // When a compromised CA is replaced, the cross-signed chain is not tested against the running members. Rely on that
  // chain only if the coordinator generates both the old and the new CA. If either is user-supplied, start with the
  // `trusting` stage instead, in which the members restart to trust the new CA.
  const involvesOwn = names.some(
    (name) => authorities[name].isOwn || authorities[name].target !== 'generated',
  );
  return {
    record,
    stages: rotationStagesFrom(record, request.stolen && involvesOwn ? 'trusting' : 'issuing'),
  };
}

function isRotated(
  name: AuthorityName,
  { target, isRoot, hasKey, obstacle }: CurrentAuthority,
  { stolen, authorities }: CaRotationRequest,
): boolean {
  // The new CA may have the same root as the current CA only if the current CA is a compromised intermediate. Keeping
  // the root is safe in that case, because an intermediate, unlike a root, can be revoked.
  const hasSuccessor = target === 'sameRoot' ? stolen && !isRoot : target !== 'same';
  if (!hasSuccessor) {
    if (authorities.length === 0 && !(stolen && hasKey)) return false;
    throw refused(
      `the ${name} CA is user-supplied, and the topology does not specify a new ${stolen && !isRoot ? 'CA' : 'root CA'}`,
      {
        next: `configure the new CA under pki in the topology, then: ${suggestedApplyCommand()}; ${rerunCommand()}`,
      },
    );
  }
  if (!stolen && obstacle !== undefined)
    throw refused(`the ${name} CA cannot cross-sign its successor: ${obstacle}`, cannotCrossSignAdvice());
  return true;
}

function refused(what: string, advice: Remedy): Failure {
  return new Failure({ exit: 'refused', what, ...advice });
}

export function cannotCrossSignAdvice(): Remedy {
  return {
    cause: 'applications keep working during a rotation only if the current CA can cross-sign the new root',
    next: 'restore the previous topology file and apply it, or rotate with --stolen, which disconnects applications until they have new certificates',
  };
}
