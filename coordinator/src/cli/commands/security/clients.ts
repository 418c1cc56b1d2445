/** Implements `coordinator certs client` and `coordinator certs list`. */
import { join } from 'node:path';
import { recommendedPatroniReleases } from '@etcd-agent/etcd';
import { readCertificate } from '@etcd-agent/pki';
import { stringify } from 'yaml';
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { goDurationText, monthsWarning } from '../../../base/durations.js';
import { Failure } from '../../../base/failure.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { grantedText, prefixesOf, rolesOf } from '../../../cluster/auth/plan/users.js';
import { resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import { clientCertificateChange } from '../../../operations/security/clients/client-change.js';
import { listClients } from '../../../operations/security/clients/list-clients.js';
import {
  type ClientApplication,
  describeLockedOutClient,
  findLockedOutClients,
  grantAccessSteps,
} from '../../../operations/security/clients/plan/access.js';
import {
  certificateDeploySteps,
  reissueCommand,
} from '../../../operations/security/clients/plan/deployment.js';
import { issuedCertificateWarnings } from '../../../operations/security/clients/plan/plan-client.js';
import type { UserPlan } from '../../../operations/security/clients/plan/plan-user.js';
import {
  clientConfigSnippet,
  clientTlsFileNames,
  passwordFileName,
} from '../../../operations/security/clients/plan/settings.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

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
  const { endpoints, authority, replaced, user: facts } = outcome.observed;
  const { application, user } = outcome.plan;
  const { program, directory, keyElsewhere, password, unmet } = issued;
  const warnings = [
    ...issuedCertificateWarnings(issued, authority.signer !== undefined),
    ...(user.kind === 'managed' ? user.warnings : []),
  ];
  const { access } = facts;
  // `access` predates the user that this command has created.
  const locked =
    access?.enabled === true
      ? findLockedOutClients([application], access).filter(
          ({ lacks }) => user.kind === 'manual' || lacks === 'certificate',
        )
      : [];
  const { serial, notAfter, subject } = readCertificate(issued.certificate);
  // Patroni reads YAML 1.1, in which names such as `no` and `1_000` are not strings.
  const login = password && stringify({ username: name, password }, { version: '1.1' });
  const settings = program === undefined ? undefined : clientConfigSnippet(program, name, endpoints, login);
  const hasPasswordFile = password !== undefined && program !== 'patroni';
  const files = Object.entries({
    ...clientTlsFileNames,
    ...(hasPasswordFile && { password: passwordFileName }),
  })
    .filter(([what]) => what !== 'key' || keyElsewhere !== true)
    .map(([what, file]) => [what, join(directory!, file)] as const);
  const steps = [
    ...(access === undefined ? [] : grantAccessSteps(locked, { applications: [application], access })),
    ...(unmet === undefined ? [] : [unmet.next]),
    ...(user.kind === 'managed' ? user.patroniSteps : []),
  ];
  const view: CommandView = {
    document: {
      ...{ kind: 'ClientCertificate', name, commonName: subject.CN || null, serial },
      ...{ notAfter: notAfter.toISOString(), files: Object.fromEntries(files), endpoints },
      settings: settings ?? null,
      warnings: warnings.map(warningText),
      lockedOut: locked,
      ...(user.kind !== 'disabled' && { user: unmet === undefined ? userDocument(name, user) : null }),
    },
    table: settings ?? files.map(([, file]) => file).join('\n'),
    isSecret: password !== undefined && !hasPasswordFile,
    notes: [
      ...warnings,
      ...(unmet === undefined ? userNotes(application, user, hasPasswordFile) : []),
      ...certificateDeploySteps(issued),
      ...replaced
        .filter((old) => old !== serial)
        .map(
          (old) =>
            `after deploying the new certificate, revoke the previous one: ${coordinator()} certs revoke ${old}`,
        ),
      `valid until ${notAfter.toISOString().slice(0, 10)}; to renew it: ${reissueCommand(issued)}`,
      ...steps.map(nextStep),
    ],
  };
  return withUnmet(view, [
    ...locked.map(describeLockedOutClient),
    ...(unmet === undefined ? [] : [unmet.what]),
  ]);
}

function userDocument(name: string, user: UserPlan): object | null {
  if (user.kind === 'manual' && user.roles !== undefined)
    return { name, isManaged: false, roles: user.roles, prefixes: null };
  if (user.kind !== 'managed') return null;
  return { name, isManaged: true, roles: rolesOf(name, user.grant), prefixes: prefixesOf(user.grant) };
}

function userNotes({ name, program }: ClientApplication, user: UserPlan, hasPasswordFile: boolean): string[] {
  if (user.kind === 'manual' && user.roles !== undefined)
    return [
      `the etcd user ${name} was created by hand, and keeps its password and roles: ${user.roles.join(', ') || 'none'}`,
    ];
  if (user.kind !== 'managed') return [];
  return [
    grantedText(name, user.grant),
    ...(hasPasswordFile ? [`log in as ${name}, with the password in the file "${passwordFileName}"`] : []),
    ...(program === 'patroni'
      ? [
          `use Patroni ${recommendedPatroniReleases}; with authentication, older releases can demote the primary`,
        ]
      : []),
  ];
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
