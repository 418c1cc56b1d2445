/** `coordinator certs rotate-ca`. */
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { isForApplications } from '../../operations/ca-rotation/distribute-authorities.js';
import { retireOldAuthority } from '../../operations/ca-rotation/retire-authority.js';
import type { RotationRequest } from '../../operations/ca-rotation/rotate-authorities.js';
import { rotateAuthorities } from '../../operations/ca-rotation/rotate-authorities.js';
import { unchanged } from '../../operations/runner/run-change.js';
import type { AuthorityName } from '../../store/ca/plan/renewal.js';

export async function rotateCa(context: CommandContext, request: RotationRequest): Promise<View> {
  const result = await rotateAuthorities(context, request);
  if (result.kind === 'rotated') return resultOf(result.names, result.isStolen, result.applications);
  const { names, plan } = result;
  return {
    document: { kind: 'RotateCa', outcome: 'planned', authorities: names, steps: plan },
    table: plan.map((step, at) => `${at + 1}. ${step}`).join('\n'),
    notes: [unchanged],
  };
}

export async function finishRotation(context: CommandContext, yes: boolean): Promise<View> {
  const { names, applications } = await retireOldAuthority(context, yes);
  return {
    document: { kind: 'RotateCa', outcome: 'done', authorities: names, applications },
    table: 'the former etcd CA is not handed out any more',
    notes: [
      'clients that know it only fail at their next connection; those with a certificate of it, when their member has restarted',
      `to restart them now: ${refusals.restartPending().next}`,
      `exports of the state hold the former CAs: ${coordinator()} state export FILE`,
    ],
  };
}

function resultOf(names: readonly AuthorityName[], isStolen: boolean, applications: readonly string[]): View {
  const goesOn = isForApplications(names, isStolen);
  const renew = applications.map((name) => `${coordinator()} certs client ${name}`);
  return {
    document: { kind: 'RotateCa', outcome: goesOn ? 'exchanged' : 'done', authorities: names, applications },
    table: `exchanged: the CAs ${names.join(', ')}`,
    notes: [
      ...(applications.length === 0
        ? []
        : [
            `applications with certificates of the former CA${isStolen ? ', which no member takes any more' : ''}: ${applications.join(', ')}`,
            `next: ${renew.join('; ')}`,
          ]),
      ...(goesOn
        ? [
            `when every application has the new CA and a new certificate: ${coordinator()} certs rotate-ca --finish`,
          ]
        : []),
      `exports of the state hold the former CAs: ${coordinator()} state export FILE`,
    ],
  };
}
