/** Issues and lists the client certificates of applications. */
import { PkiError, parseExpiry, readCertificate, standingOf } from '@etcd-agent/pki';
import { nameSchema } from '@etcd-agent/protocol';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { wantedNodes } from '../../cluster/core/finished-record.js';
import { openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import { inUse, needFormer, readIssued } from '../../store/ca/issued.js';
import { type ClientOrder, makeClient } from './make-client.js';

export async function issueClientCertificate({ stateDir, progress }: CommandContext, order: ClientOrder) {
  const { name } = order;
  const isName = nameSchema.safeParse(name);
  if (!isName.success) throw wrong(`${JSON.stringify(name)} ${isName.error.issues[0]!.message}`);
  refuseExpiry(order.expiry);
  const cluster = await openCluster(stateDir);
  const { state, nodeAddresses } = cluster;
  const issued = await state.whileLocked('coordinator certs client', () =>
    makeClient(cluster, progress, order),
  );
  const wanted = wantedNodes(nodeAddresses, await readClusterRecord(state));
  const endpoints = wanted.map(({ clientURL }) => clientURL);
  return { issued, endpoints };
}

export async function listClients(stateDir: string) {
  const { state } = await openCluster(stateDir);
  const all = await readIssued(state);
  const [current, former] = [inUse(all), await needFormer(state)];
  const now = new Date();
  return all.map((issued) => {
    const { serial, subject, notAfter, notBefore } = readCertificate(issued.certificate);
    const isCurrent = current.includes(issued);
    return {
      ...{ name: issued.name, commonName: subject.CN || null, serial, issuedAt: issued.issuedAt },
      ...{ notAfter: notAfter.toISOString(), revokedAt: issued.revokedAt ?? null },
      ca: isCurrent && former.includes(issued.name) ? 'former' : 'etcd',
      standing:
        issued.revokedAt !== undefined
          ? 'revoked'
          : isCurrent
            ? standingOf({ notBefore, notAfter }, now)
            : 'replaced',
    };
  });
}

function refuseExpiry(expiry: string | undefined): void {
  try {
    if (expiry !== undefined) parseExpiry(expiry);
  } catch (error) {
    throw error instanceof PkiError ? wrong(error.message) : error;
  }
}

function wrong(what: string): Failure {
  return new Failure({ exit: 'usage', what });
}
