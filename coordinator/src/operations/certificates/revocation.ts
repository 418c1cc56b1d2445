/**
 * Lists of certificates that were taken back. etcd looks for them only where it had them at its start, so every member starts with empty
 * ones.
 */
import { createRevocationList, readCertificate } from '@etcd-agent/pki';
import { Fault } from '@etcd-agent/protocol';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { readIssued } from '../../store/ca/issued.js';
import { readAuthority } from '../../store/ca/signing-authority.js';
import type { StateDir } from '../../store/state/state-dir.js';

type RevocationLists = Readonly<Record<'etcd' | 'peer', string>>;

/**
 * In base64. etcd compares serial numbers and nothing else: where the key of one CA is elsewhere, the other one signs both. Undefined where both
 * are.
 */
export async function makeRevocationLists(state: StateDir): Promise<RevocationLists | undefined> {
  const now = new Date();
  const [etcdCa, peerCa] = await Promise.all([
    readAuthority(state, 'etcd', now),
    readAuthority(state, 'peer', now),
  ]);
  if (etcdCa.signer !== undefined && peerCa.signer !== undefined) return undefined;
  const [etcd, peer] = await Promise.all([
    createRevocationList(
      etcdCa.signer === undefined ? etcdCa : peerCa,
      await revokedClients(state, now),
      now,
    ),
    createRevocationList(peerCa.signer === undefined ? peerCa : etcdCa, [], now),
  ]);
  return { etcd: etcd.toString('base64'), peer: peer.toString('base64') };
}

async function revokedClients(state: StateDir, now: Date) {
  return (await readIssued(state)).flatMap(({ certificate, revokedAt }) => {
    const { serial, notAfter } = readCertificate(certificate);
    return revokedAt === undefined || notAfter <= now
      ? []
      : [{ serial: Buffer.from(serial, 'hex'), at: new Date(revokedAt) }];
  });
}

/** Rejects with the Failure of the first node that refuses them. An agent that is too old for them does without. */
export async function sendRevocationLists(
  lists: RevocationLists | undefined,
  links: readonly NodeLink[],
): Promise<void> {
  if (lists === undefined) return;
  await Promise.all(
    links.map(async (link) => {
      try {
        await link.call('pki.revoked', lists);
      } catch (error) {
        if (!(error instanceof Fault && error.kind === 'unknownMethod'))
          throw nodeFailure(link.nodeAddress, error);
      }
    }),
  );
}
