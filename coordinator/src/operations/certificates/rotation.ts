/**
 * The coordinator's part of an exchange of CAs: which ones, kept in a record until the end, and the next CAs themselves. Each step can be
 * repeated.
 */
import { createAuthority, crossCertify, pathToRoot, readCertificate, type Subject } from '@etcd-agent/pki';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { agentCaExpiry } from '../../store/ca/issue.js';
import { haveOneRoot, readOwnCa } from '../../store/ca/own-ca.js';
import type { AuthorityName } from '../../store/ca/plan/renewal.js';
import { keepRotation } from '../../store/ca/rotation-record.js';
import {
  dropChain,
  exchange,
  keepKnown,
  readAuthority,
  type SigningAuthority,
  settleKey,
} from '../../store/ca/signing-authority.js';
import type { RotationRecord } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { renewOwn } from './renew-own.js';

type Parts = Pick<Cluster, 'state' | 'topology'>;

export function authoritiesOf({ former }: RotationRecord): AuthorityName[] {
  return (['etcd', 'peer', 'agent'] as const).filter((name) => former[name] !== undefined);
}

/**
 * The CAs that can be exchanged now: not those of the user's that sign already, unless another one is in the topology by now. Throws Failure where one
 * cannot be that was `asked` for, or whose key is `stolen`.
 */
export async function exchangeable(
  { state, topology }: Parts,
  asked: readonly AuthorityName[],
  isStolen: boolean,
): Promise<AuthorityName[]> {
  const found: AuthorityName[] = [];
  for (const name of asked.length === 0 ? (['etcd', 'peer', 'agent'] as const) : asked) {
    const { certificate, known, signer } = await readAuthority(state, name, new Date());
    const own = name === 'agent' ? undefined : topology.pkiSettings.own?.[name];
    const isSame = own !== undefined && haveOneRoot(own.certificates, known);
    if (isSame && asked.length === 0 && !isStolen) continue;
    if (isSame)
      throw cannotExchange(
        `the ${name} CA is your own, and the topology names no other one`,
        refusals.nameAnotherCa(),
      );
    if (signer !== undefined || readCertificate(certificate).pathLength === 0)
      throw cannotExchange(
        signer === undefined
          ? `the ${name} CA allows no other CA below it`
          : `the key of the ${name} CA is elsewhere`,
        refusals.cannotCertify(),
      );
    if (own !== undefined) await readOwnCa(state, own);
    found.push(name);
  }
  return found;
}

function cannotExchange(what: string, advice: { readonly next: string }): Failure {
  return new Failure({ exit: 'refused', what, ...advice });
}

export async function beginRotation(
  state: StateDir,
  names: readonly AuthorityName[],
  isStolen: boolean,
): Promise<RotationRecord> {
  const now = new Date();
  const former = await Promise.all(
    names.map(async (name) => [name, keyOf((await readAuthority(state, name, now)).certificate)] as const),
  );
  const record: RotationRecord = {
    startedAt: now.toISOString(),
    former: Object.fromEntries(former),
    ...(isStolen ? { stolen: true } : {}),
  };
  await keepRotation(state, record);
  return record;
}

/** From now on the next CAs sign, also what the coordinator and its operator show. */
export async function exchangeAuthorities(cluster: Parts, record: RotationRecord): Promise<void> {
  const { state } = cluster;
  const now = new Date();
  for (const name of authoritiesOf(record)) {
    await settleKey(state, name);
    const former = await readAuthority(state, name, now);
    if (keyOf(former.certificate) === record.former[name])
      await exchange(state, name, await nextOf(cluster, name, former));
  }
  await renewOwnOf(cluster, record);
}

async function nextOf(
  { state, topology }: Parts,
  name: AuthorityName,
  former: SigningAuthority,
): Promise<Pick<SigningAuthority, 'key' | 'known' | 'chain'>> {
  const now = new Date();
  const { own, ca } = topology.pkiSettings;
  const given = name === 'agent' ? undefined : own?.[name];
  const { subject, key } = readCertificate(former.certificate);
  const next =
    given === undefined
      ? await createAuthority({
          subject: nextSubject(subject),
          key: key.algo === 'other' ? ca.key : key,
          expiry: name === 'agent' ? agentCaExpiry : ca.expiry,
          now,
        })
      : await readOwnCa(state, given);
  return {
    key: next.key,
    known: next.certificate + former.known,
    // Those between the former one and its root have to follow it.
    chain: (await crossCertify(former, next.certificate, now)) + former.chain,
  };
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

/** Nobody is to know the former ones of these CAs any more: what is issued from now on says so. */
export async function forgetFormer(
  cluster: Parts,
  record: RotationRecord,
  names: readonly AuthorityName[],
): Promise<void> {
  const { state } = cluster;
  for (const name of names) {
    await settleKey(state, name);
    const { known } = await readAuthority(state, name, new Date());
    await keepKnown(state, name, pathToRoot(known).join(''));
    await dropChain(state, name);
  }
  await renewOwnOf(cluster, record);
}

async function renewOwnOf(cluster: Parts, { former }: RotationRecord): Promise<void> {
  const own = { operator: former.etcd !== undefined, coordinator: former.agent !== undefined };
  await renewOwn(cluster, { authorities: [], ...own }, new Date());
}

function keyOf(certificate: string): string {
  return readCertificate(certificate).publicKeySha256;
}
