/**
 * Updates the state directory at the start of each CA rotation stage. Changes are buffered in an in-memory draft, and
 * it is safe to enter the same stage twice.
 */
import type { Authority, Subject } from '@etcd-agent/pki';
import { createAuthority, crossCertify, readCertificate, splitCertificates } from '@etcd-agent/pki';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { linkKeyRequest } from '../../../store/ca/authority.js';
import { agentCaExpiry } from '../../../store/ca/issue.js';
import { recordAbandonedCrossCertificates } from '../../../store/ca/ledger/abandoned.js';
import { revokeCertificate, revokePreviousOperatorKeys } from '../../../store/ca/ledger/ledger.js';
import { haveSameRoot, isOwnCa, readOwnCa } from '../../../store/ca/own-ca.js';
import type { AuthorityName } from '../../../store/ca/plan/renewal.js';
import type { RotationStage } from '../../../store/ca/plan/rotation-stages.js';
import { rotatedAuthorities, withRotationStage } from '../../../store/ca/plan/rotation-stages.js';
import {
  readRotation,
  readStandbyCas,
  saveRotation,
  saveStandbyCas,
} from '../../../store/ca/rotation-record.js';
import type { SigningAuthority } from '../../../store/ca/signing-authority.js';
import {
  caKeyId,
  readAuthority,
  rootCertificateOf,
  saveAuthority,
  saveCaBundle,
  toStoredAuthority,
} from '../../../store/ca/signing-authority.js';
import type { RotationRecord } from '../../../store/state/records.js';
import type { StateDraft } from '../../../store/state/state-dir.js';
import {
  replaceCoordinatorKey,
  replaceOperatorKey,
  syncLocalCertificates,
} from '../certificates/renew-local.js';

type Draft = Pick<Cluster, 'topology'> & { readonly state: StateDraft };

/** Updates the CAs and the rotation record. Call `reissueLocalCertificates` afterward. */
export async function enterRotationStage(
  draft: Draft,
  record: RotationRecord,
  stage: RotationStage,
): Promise<void> {
  const { state } = draft;
  const standby = await readStandbyCas(state);
  for (const name of rotatedAuthorities(record)) {
    const current = await readAuthority(state, name, new Date(), true);
    const isPrevious = caKeyId(current.certificate) === record.former[name];
    // The revocation must precede the restarts, which close the open connections.
    if (stage === 'dropping' && !isPrevious) await revokeStolenIntermediate(state, name, record);
    if (stage === 'finishing') await dropInactiveAuthorities(state, name, record);
    else if (stage === 'aborting') {
      if (isPrevious) continue;
      if (name !== 'agent') await recordAbandonedCrossCertificates(state, name, current);
      await promote(state, name, standby[name]!, current, '');
    } else if (stage === 'trusting') {
      // The agent CA skips the `trusting` stage. A new agent CA is always cross-signed and is loaded without a restart,
      // so agents do not need to trust it in advance.
      if (name === 'agent') continue;
      standby[name] ??= await successorOf(draft, name, current);
      await saveCaBundle(state, name, current.known + rootCertificateOf(standby[name].certificate));
    } else if (isPrevious) {
      const trusted = standby[name];
      const next = trusted ?? (await successorOf(draft, name, current));
      // Cross-sign the root of the new CA hierarchy rather than an intermediate. OpenSSL might ignore a cross-signed
      // intermediate: when building a chain, it tries only one issuer per certificate and prefers an issuer that it
      // already trusts.
      const cross = trusted
        ? ''
        : (await crossCertify(current, rootCertificateOf(next.certificate), new Date())) + current.chain;
      await promote(state, name, next, current, cross);
      if (record.stolen) delete standby[name];
      else standby[name] = toStoredAuthority(current);
    }
  }
  await saveStandbyCas(state, standby);
  const rekeyed = (await readRotation(state))?.rekeyed;
  await saveRotation(state, { ...withRotationStage(record, stage), rekeyed });
}

/**
 * Reissues the operator and coordinator certificates. Set `newKeys` to replace their private keys too, which is
 * necessary if the old keys were stored alongside a compromised CA key.
 */
export async function reissueLocalCertificates(draft: Draft, newKeys: boolean): Promise<void> {
  if (!newKeys) return syncLocalCertificates(draft);
  await replaceCoordinatorKey(draft);
  await replaceOperatorKey(draft);
  await revokePreviousOperatorKeys(draft.state);
}

/** Removes all CAs except the one that currently signs certificates and the CAs above it in its chain. */
export async function dropInactiveAuthorities(
  state: StateDraft,
  name: AuthorityName,
  record: RotationRecord,
): Promise<void> {
  await revokeStolenIntermediate(state, name, record);
  await saveAuthority(state, name, toStoredAuthority(await readAuthority(state, name, new Date())), '');
}

async function revokeStolenIntermediate(
  state: StateDraft,
  name: AuthorityName,
  { stolen, former }: RotationRecord,
): Promise<void> {
  const current = await readAuthority(state, name, new Date());
  const previous = splitCertificates(current.known).find((each) => caKeyId(each) === former[name]);
  if (
    stolen &&
    name !== 'agent' &&
    previous !== undefined &&
    haveSameRoot(previous + current.known, current.known)
  )
    await revokeCertificate(state, name, previous);
}

async function promote(
  state: StateDraft,
  name: AuthorityName,
  next: Authority,
  current: SigningAuthority,
  cross: string,
): Promise<void> {
  await saveAuthority(state, name, { key: next.key, certificate: next.certificate + current.known }, cross);
  // Delete the outstanding join tokens, because they pin the agent CA that was just replaced.
  if (name === 'agent') for (const file of await state.names('tokens')) await state.remove('tokens', file);
}

async function successorOf(
  { state, topology }: Draft,
  name: AuthorityName,
  current: SigningAuthority,
): Promise<Authority> {
  const { own, ca } = topology.pkiSettings;
  const named = name === 'agent' ? undefined : own?.[name];
  if (named !== undefined) return readOwnCa(state, named);
  // A generated CA must not reuse the subject of a user-supplied CA.
  const isOwn = await isOwnCa(state, current.certificate);
  const subject = isOwn
    ? { ...ca.subject, CN: ca.subject.CN + (name === 'peer' ? '-peer' : '') }
    : readCertificate(current.certificate).subject;
  const settings = name === 'agent' ? { key: linkKeyRequest, expiry: agentCaExpiry } : ca;
  return createAuthority({ ...settings, subject: nextCaSubject(subject), now: new Date() });
}

/**
 * Returns the subject for a new CA. To distinguish the new CA from the previous one, a generation number is appended:
 * `etcd-root-ca` becomes `etcd-root-ca G2`.
 */
export function nextCaSubject({ CN, names }: Subject): Subject {
  const [, base = CN, number = '1'] = /^(.*) G(\d+)$/s.exec(CN) ?? [];
  const end = ` G${Number(number) + 1}`;
  return {
    CN:
      Array.from(base)
        .slice(0, 64 - end.length)
        .join('') + end,
    names,
  };
}
