/** Decides whether a node's keys can be replaced, and which access the previous keys retain. */
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { AdoptedCertificates } from '../../../../store/ca/adopted.js';
import { nextRotationAction, rotationStageOf } from '../../../../store/ca/plan/rotation-stages.js';
import type { LedgerRecord, RotationRecord } from '../../../../store/state/records.js';

export interface NodeRevocationFacts {
  readonly isReachable: boolean;
  readonly rotation: RotationRecord | undefined;
  readonly ledger: LedgerRecord;
  readonly adopted: AdoptedCertificates;
}

/** Returns the serial numbers to revoke. Throws Failure if the keys cannot be replaced now. */
export function planNodeRevocation(
  node: string,
  { isReachable, rotation, ledger: { certificates, revoked }, adopted }: NodeRevocationFacts,
): string[] {
  if (!isReachable)
    throw new Failure({
      exit: 'unreachable',
      what: `cannot replace the keys of ${node}: its agent is unreachable`,
      next: `start the agent, then: ${rerunCommand()}\nif the host is lost, remove its member, which revokes its certificates: ${coordinator()} member remove ${node}`,
    });
  if (rotation !== undefined && rotationStageOf(rotation) !== 'overlapping')
    throw new Failure({
      exit: 'refused',
      what: `cannot replace the keys of ${node}: a CA rotation is unfinished`,
      ...refusalAdvice.advanceRotation({ action: nextRotationAction(rotation) }),
    });
  const valid = certificates.filter(
    (entry) => entry.node === node && !revoked[entry.list].includes(entry.serial),
  );
  return [...new Set(valid.map(({ serial }) => serial))].filter(
    (serial) => !adopted.serials.includes(serial),
  );
}
