/** The changes to the state directory with which each stage of a rotation begins. The state is always a draft, and a stage can be entered again. */
import type { Authority, Subject } from '@etcd-agent/pki';
import { createAuthority, crossCertify, readCertificate, splitCertificates } from '@etcd-agent/pki';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { recordAbandoned } from '../../store/ca/abandoned.js';
import { linkKey } from '../../store/ca/authority.js';
import { agentCaExpiry } from '../../store/ca/issue.js';
import { revokeCertificate, revokePreviousOperatorKeys } from '../../store/ca/ledger.js';
import { haveOneRoot, isOwnCa, readOwnCa } from '../../store/ca/own-ca.js';
import type { AuthorityName } from '../../store/ca/plan/renewal.js';
import type { RotationStage } from '../../store/ca/plan/rotation-stages.js';
import { atStage, authoritiesOf } from '../../store/ca/plan/rotation-stages.js';
import { keepRotation, keepStandby, readStandby } from '../../store/ca/rotation-record.js';
import type { SigningAuthority } from '../../store/ca/signing-authority.js';
import {
  keepAuthority,
  keepKnown,
  keyId,
  readAuthority,
  rootOf,
  storedForm,
} from '../../store/ca/signing-authority.js';
import type { RotationRecord } from '../../store/state/records.js';
import type { StateDraft } from '../../store/state/state-dir.js';
import { followAuthorities, replaceLinkKey, replaceOperatorKey } from '../certificates/renew-own.js';

type Draft = Pick<Cluster, 'topology'> & { readonly state: StateDraft };

/** Changes the CAs and the record. `reissueOwn` completes it. */
export async function enterStage(draft: Draft, record: RotationRecord, stage: RotationStage): Promise<void> {
  const { state } = draft;
  const standby = await readStandby(state);
  for (const name of authoritiesOf(record)) {
    const current = await readAuthority(state, name, new Date(), true);
    const isPrevious = keyId(current.certificate) === record.former[name];
    if (stage === 'finishing') await dropOthers(state, name, record);
    else if (stage === 'aborting') {
      if (isPrevious) continue;
      if (name !== 'agent') await recordAbandoned(state, name, current);
      await promote(state, name, standby[name]!, current, '');
    } else if (stage === 'trusting') {
      // Agents need no restart, and accept only a cross-signed CA.
      if (name === 'agent') continue;
      standby[name] ??= await successorOf(draft, name, current);
      await keepKnown(state, name, current.known + rootOf(standby[name].certificate));
    } else if (isPrevious) {
      const trusted = standby[name];
      const next = trusted ?? (await successorOf(draft, name, current));
      // The root, because OpenSSL tries only one issuer for each certificate and prefers a trusted one.
      const cross = trusted
        ? ''
        : (await crossCertify(current, rootOf(next.certificate), new Date())) + current.chain;
      await promote(state, name, next, current, cross);
      if (record.stolen) delete standby[name];
      else standby[name] = storedForm(current);
    }
  }
  await keepStandby(state, standby);
  await keepRotation(state, atStage(record, stage));
}

/** Updates the operator's and the coordinator's certificates. Their keys were stored next to a stolen CA key, so `newKeys` replaces them. */
export async function reissueOwn(draft: Draft, newKeys: boolean): Promise<void> {
  if (!newKeys) return followAuthorities(draft);
  await replaceLinkKey(draft);
  await replaceOperatorKey(draft);
  await revokePreviousOperatorKeys(draft.state);
}

/** Leaves only the signing CA and its issuers. */
export async function dropOthers(
  state: StateDraft,
  name: AuthorityName,
  { stolen, former }: RotationRecord,
): Promise<void> {
  const current = await readAuthority(state, name, new Date());
  const previous = splitCertificates(current.known).find((each) => keyId(each) === former[name]);
  if (
    stolen &&
    name !== 'agent' &&
    previous !== undefined &&
    haveOneRoot(previous + current.known, current.known)
  )
    await revokeCertificate(state, name, previous);
  await keepAuthority(state, name, storedForm(current), '');
}

async function promote(
  state: StateDraft,
  name: AuthorityName,
  next: Authority,
  current: SigningAuthority,
  cross: string,
): Promise<void> {
  await keepAuthority(state, name, { key: next.key, certificate: next.certificate + current.known }, cross);
  // A join token names the agent CA.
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
  // A generated CA must not pass for the company's.
  const isOwn = await isOwnCa(state, current.certificate);
  const subject = isOwn
    ? { ...ca.subject, CN: ca.subject.CN + (name === 'peer' ? '-peer' : '') }
    : readCertificate(current.certificate).subject;
  const settings = name === 'agent' ? { key: linkKey, expiry: agentCaExpiry } : ca;
  return createAuthority({ ...settings, subject: nextSubject(subject), now: new Date() });
}

/** People see two CAs side by side for a while: `etcd-root-ca` is followed by `etcd-root-ca G2`. */
export function nextSubject({ CN, names }: Subject): Subject {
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
