/** `coordinator certs client|list|revoke`: certificates for the applications that use etcd. */
import { join } from 'node:path';
import { PkiError, parseExpiry, readCertificate, standingOf } from '@etcd-agent/pki';
import { nameSchema } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import { shellWord } from '../../base/advice/shell-word.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { askAgents, type Silent, silentNotes, withAgents } from '../../cluster/core/ask-agents.js';
import { wantedNodes } from '../../cluster/core/finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import { makeRevocationLists } from '../../operations/certificates/revocation.js';
import { type ClientOrder, makeClient } from '../../operations/clients/make-client.js';
import { directories, fileNames, settingsFor } from '../../operations/clients/plan/settings.js';
import { audit } from '../../store/audit/audit.js';
import { type Issued, inUse, keepIssued, needFormer, readIssued } from '../../store/ca/issued.js';
import { table } from '../output/table.js';
import { agree } from './ask.js';

export async function certsClient({ stateDir, progress }: CommandContext, order: ClientOrder): Promise<View> {
  const { name } = order;
  const isName = nameSchema.safeParse(name);
  if (!isName.success) throw wrong(`${JSON.stringify(name)} ${isName.error.issues[0]!.message}`);
  refuseExpiry(order.expiry);
  const cluster = await openCluster(stateDir);
  const { state, nodeAddresses } = cluster;
  const issued = await state.whileLocked('coordinator certs client', () =>
    makeClient(cluster, progress, order),
  );
  const { program, directory, keyElsewhere } = issued;
  const { serial, notAfter, subject } = readCertificate(issued.certificate);
  const wanted = wantedNodes(nodeAddresses, await readClusterRecord(state));
  const endpoints = wanted.map(({ clientURL }) => clientURL);
  const settings = program === undefined ? undefined : settingsFor(program, name, endpoints);
  const files = Object.entries(fileNames)
    .filter(([what]) => what !== 'key' || keyElsewhere !== true)
    .map(([what, file]) => [what, join(directory!, file)] as const);
  return {
    document: {
      ...{ kind: 'ClientCertificate', name, commonName: subject.CN || null, serial },
      ...{ notAfter: notAfter.toISOString(), files: Object.fromEntries(files), endpoints },
      settings: settings ?? null,
    },
    table: settings ?? files.map(([, file]) => file).join('\n'),
    notes: [
      program === undefined
        ? `copy these files to the host of ${name}, readable for its account only`
        : `copy ${shellWord(directory!)} to ${directories[program]} on the hosts of ${name}, readable for its account only`,
      `valid until ${notAfter.toISOString().slice(0, 10)}; to renew it: ${coordinator()} certs client ${name}${keyElsewhere === true ? ' --csr FILE' : ''}`,
    ],
  };
}

export async function certsList({ stateDir }: CommandContext): Promise<View> {
  const { state } = await openCluster(stateDir);
  const all = await readIssued(state);
  const [current, former] = [inUse(all), await needFormer(state)];
  const now = new Date();
  const rows = all.map((issued) => {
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
  return {
    document: { kind: 'ClientCertificates', certificates: rows },
    table:
      rows.length === 0
        ? 'no certificate was issued to an application'
        : table(
            ['NAME', 'CN', 'SERIAL', 'ISSUED', 'EXPIRES', 'STANDING'],
            rows.map((row) => [
              ...[row.name, row.commonName ?? '', row.serial, row.issuedAt.slice(0, 10)],
              ...[
                row.notAfter.slice(0, 10),
                row.ca === 'former' ? `${row.standing}, former CA` : row.standing,
              ],
            ]),
          ),
    ...(rows.length === 0 ? { notes: [`next: ${coordinator()} certs client NAME`] } : {}),
  };
}

/** `which`: a name, for all of its certificates, or one serial number. */
export async function certsRevoke(context: CommandContext, which: string, yes: boolean): Promise<View> {
  const cluster = await openCluster(context.stateDir);
  const { state } = cluster;
  const found = matching(await readIssued(state), which);
  if (found.length === 0)
    throw new Failure({
      exit: 'usage',
      what: `no certificate was issued as ${JSON.stringify(which)}`,
      ...refusals.noSuchClient(),
    });
  const names = [...new Set(found.map(({ name }) => name))].join(', ');
  if ((await makeRevocationLists(state)) === undefined)
    throw new Failure({
      exit: 'refused',
      what: 'the keys of both CAs are elsewhere: this cluster has no list of revoked certificates',
      ...refusals.noLists(),
    });
  await agree(`Have etcd turn away ${names}?`, yes);
  const silent = await state.whileLocked('coordinator certs revoke', async () => {
    const all = await readIssued(state);
    const revoked = matching(all, which);
    const revokedAt = new Date().toISOString();
    await keepIssued(
      state,
      all.map((each) =>
        revoked.includes(each) ? { ...each, revokedAt: each.revokedAt ?? revokedAt } : each,
      ),
    );
    const serials = revoked.map(({ certificate }) => readCertificate(certificate).serial);
    await audit(state, { action: 'certs revoke', outcome: 'ok', detail: { which, serials } });
    return tellAgents(cluster);
  });
  return {
    document: {
      ...{ kind: 'CertsRevoke', names: [...new Set(found.map(({ name }) => name))] },
      missed: silent.map(({ nodeAddress }) => nodeAddress.name),
    },
    table: `revoked: ${names}`,
    exit: silent.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...silentNotes(silent, 'does not know it yet'),
      `connections that are open go on; to end them: ${coordinator()} restart`,
      `an older export of the state would let it in again: ${coordinator()} state export FILE`,
    ],
  };
}

/** Those that do not act by it yet are silent. */
async function tellAgents(cluster: Cluster): Promise<readonly Silent[]> {
  const { state, nodeAddresses } = cluster;
  const lists = (await makeRevocationLists(state))!;
  const wanted = wantedNodes(nodeAddresses, await readClusterRecord(state));
  return withAgents(cluster, wanted, async (reached) => {
    const { silent } = await askAgents(reached, async (link) => {
      await link.call('pki.revoked', lists);
      const { pendingRestart } = await link.call('node.observe', { etcd: 'leave' });
      // It was started without a list, and looks for none.
      if (pendingRestart?.settings.includes('ETCD_CLIENT_CRL_FILE') === true)
        throw new Failure({
          exit: 'degraded',
          what: 'etcd reads such a list only after a restart',
          ...refusals.restartPending(),
        });
    });
    return silent;
  });
}

function matching(all: readonly Issued[], which: string): Issued[] {
  const serial = which.replaceAll(':', '').toLowerCase();
  return all.filter(
    ({ name, certificate }) =>
      name === which ||
      (/^[0-9a-f]{6,}$/.test(serial) && readCertificate(certificate).serial.startsWith(serial)),
  );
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
