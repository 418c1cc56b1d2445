/** Implements `coordinator certs client` and `coordinator certs list`. */
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { goDurationText, monthsWarning } from '../../../base/durations.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import { clientCertificateChange } from '../../../operations/security/clients/client-change.js';
import { listClients } from '../../../operations/security/clients/list-clients.js';
import {
  applicationsNeedingUsers,
  findLockedOutClients,
} from '../../../operations/security/clients/plan/access.js';
import {
  certificateDeploySteps,
  reissueCommand,
} from '../../../operations/security/clients/plan/deployment.js';
import { issuedCertificateWarnings } from '../../../operations/security/clients/plan/plan-client.js';
import {
  clientConfigSnippet,
  clientTlsFileNames,
} from '../../../operations/security/clients/plan/settings.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';
import { lockedOutNotes } from './locked-out.js';

export async function certsClientHandler(
  context: CommandContext,
  { cn, noCn, expiry, ...given }: CliOptions<'certs client'>,
): Promise<CommandView> {
  const { name } = given;
  const months = monthsWarning(expiry);
  if (months !== undefined)
    throw new Failure({
      exit: 'usage',
      what: `--expiry ${months}`,
      next: `if you mean minutes, use --expiry ${Number.parseInt(expiry!, 10) * 60}s`,
    });
  // Without --cn or --no-cn, the default depends on the program.
  const request = { ...given, cn: cn || noCn ? cn : undefined, expiry: expiry && goDurationText(expiry) };
  const outcome = await runChange(context, clientCertificateChange(context, request));
  const issued = resultOfChange(outcome);
  const { cluster, endpoints, access, authority, replaced } = outcome.observed;
  const warnings = issuedCertificateWarnings(issued, authority.signer !== undefined);
  const locked =
    access?.enabled === true
      ? findLockedOutClients(
          applicationsNeedingUsers([issued], cluster.topology.etcd.clientCertificates),
          access,
        )
      : [];
  const { program, directory, keyElsewhere } = issued;
  const { serial, notAfter, subject } = readCertificate(issued.certificate);
  const settings = program === undefined ? undefined : clientConfigSnippet(program, name, endpoints);
  const files = Object.entries(clientTlsFileNames)
    .filter(([what]) => what !== 'key' || keyElsewhere !== true)
    .map(([what, file]) => [what, join(directory!, file)] as const);
  return {
    document: {
      ...{ kind: 'ClientCertificate', name, commonName: subject.CN || null, serial },
      ...{ notAfter: notAfter.toISOString(), files: Object.fromEntries(files), endpoints },
      settings: settings ?? null,
      warnings: warnings.map(warningText),
      lockedOut: locked,
    },
    table: settings ?? files.map(([, file]) => file).join('\n'),
    notes: [
      ...warnings,
      ...lockedOutNotes(locked),
      ...certificateDeploySteps(issued),
      ...replaced
        .filter((old) => old !== serial)
        .map(
          (old) =>
            `after deploying the new certificate, revoke the previous one: ${coordinator()} certs revoke ${old}`,
        ),
      `valid until ${notAfter.toISOString().slice(0, 10)}; to renew it: ${reissueCommand(issued)}`,
    ],
  };
}

export async function certsListHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const rows = await listClients(stateDir);
  return {
    document: { kind: 'ClientCertificates', certificates: rows },
    table:
      rows.length === 0
        ? 'no application certificates have been issued'
        : renderTable(
            ['NAME', 'CN', 'SERIAL', 'ISSUED', 'EXPIRES', 'STATUS'],
            rows.map((row) => [
              ...[row.name, row.commonName ?? '', row.serial, row.issuedAt.slice(0, 10)],
              ...[
                row.notAfter.slice(0, 10),
                row.ca === 'former' ? `${row.standing}, previous CA` : row.standing,
              ],
            ]),
          ),
    ...(rows.length === 0 ? { notes: [nextStep(`${coordinator()} certs client NAME`)] } : {}),
  };
}
