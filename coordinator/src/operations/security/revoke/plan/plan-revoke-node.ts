/** Decides whether a node's keys can be replaced, and which access the previous keys retain. */
import { suggestedApplyCommand } from '../../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { requireCapability } from '../../../../cluster/agents/plan/require-agents.js';
import { nextRotationAction, rotationStageOf } from '../../../../store/ca/plan/rotation-stages.js';
import type { LedgerRecord, RotationRecord } from '../../../../store/state/records.js';

export interface NodeRevocationFacts {
  /** The agent's feature level, or undefined if it is unreachable. */
  readonly level: number | undefined;
  readonly rotation: RotationRecord | undefined;
  readonly ledger: LedgerRecord;
  /** The certificates that the node had when it was adopted. They never enter the client revocation list. */
  readonly adoptedSerials: readonly string[];
  /** Whether the topology sets `pki.adopted.keepCertificates`. */
  readonly keepsAdopted: boolean;
}

/** Returns the serial numbers to revoke. Throws Failure if the keys cannot be replaced now. */
export function planNodeRevocation(
  node: string,
  { level, rotation, ledger: { certificates, revoked }, adoptedSerials }: NodeRevocationFacts,
): string[] {
  if (level === undefined)
    throw new Failure({
      exit: 'unreachable',
      what: `cannot replace the keys of ${node}: its agent is unreachable`,
      next: `start the agent, then: ${rerunCommand()}\nif the host is lost, remove it from the topology, which revokes its certificates: ${suggestedApplyCommand()} --remove ${node}`,
    });
  requireCapability(new Map([[node, level]]), 'keyReplacement', "replacing a node's keys");
  if (rotation !== undefined && rotationStageOf(rotation) !== 'overlapping')
    throw new Failure({
      exit: 'refused',
      what: `cannot replace the keys of ${node}: a CA rotation is unfinished`,
      ...refusalAdvice.advanceRotation({ action: nextRotationAction(rotation) }),
    });
  const valid = certificates.filter(
    (entry) => entry.node === node && !revoked[entry.list].includes(entry.serial),
  );
  return [...new Set(valid.map(({ serial }) => serial))].filter((serial) => !adoptedSerials.includes(serial));
}

export interface RemainingAccess {
  /** True if a previous key is known to work still. */
  readonly keepsAccess: boolean;
  readonly warnings: readonly string[];
}

/** @param skipped the certificates that were not revoked because their serial number is in use */
export function remainingAccess(
  node: string,
  { adoptedSerials, keepsAdopted }: Pick<NodeRevocationFacts, 'adoptedSerials' | 'keepsAdopted'>,
  skipped: readonly { readonly serial: string }[],
): RemainingAccess {
  const shared = skipped.filter(({ serial }) => !adoptedSerials.includes(serial));
  const isAdopted = adoptedSerials.length > 0;
  const rotate = `${coordinator()} certs rotate-ca --stolen`;
  const warnings = shared.map(
    ({ serial }) =>
      `warning: certificate ${serial} of ${node} stays valid, because another certificate has the same serial number; to invalidate it: ${rotate}`,
  );
  if (isAdopted)
    warnings.push(
      `warning: the certificates that ${node} had before its adoption stay valid while etcd trusts their CA; to invalidate them, remove any pki.adopted settings, then: ${rotate}`,
    );
  return { keepsAccess: shared.length > 0 || (isAdopted && keepsAdopted), warnings };
}
