/** `coordinator certs client|list`. */
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { coordinator } from '../../base/advice/coordinator.js';
import { shellWord } from '../../base/advice/shell-word.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { issueClientCertificate, listClients } from '../../operations/clients/client-certificates.js';
import type { ClientOrder } from '../../operations/clients/make-client.js';
import { directories, fileNames, settingsFor } from '../../operations/clients/plan/settings.js';
import { table } from '../output/table.js';

export async function certsClient(context: CommandContext, order: ClientOrder): Promise<View> {
  const { name } = order;
  const { issued, endpoints } = await issueClientCertificate(context, order);
  const { program, directory, keyElsewhere } = issued;
  const { serial, notAfter, subject } = readCertificate(issued.certificate);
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
  const rows = await listClients(stateDir);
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
