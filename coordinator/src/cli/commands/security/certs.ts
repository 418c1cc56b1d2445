/** `coordinator certs check` and `certs renew`, and the automatic renewal that follows some other commands. */

import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { findOutdatedState } from '../../../cluster/state-copies/find-newer.js';
import { gatherCertificates } from '../../../cluster/status/gather-certificates.js';
import {
  type CertificateView,
  certificateExitCode,
  certificateRows,
  renewalCommands,
} from '../../../cluster/status/security/certificates.js';
import { outdatedStateNotes } from '../../../operations/runner/outdated-gate.js';
import { formatNumberedSteps, resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import {
  type CertificateRenewalResult,
  isRenewalDue,
  RenewCertificatesChange,
} from '../../../operations/security/certificates/renew.js';
import { renewalTimerNotes } from '../../../operations/security/certificates/renewal-timer.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';
import { withStateDamage } from '../damaged-state.js';

export async function certsCheckHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const { certificates, silent } = await gatherCertificates(await openCluster(stateDir));
  const rows = certificateRows(certificates, new Date());
  const exit = certificateExitCode(rows);
  return withStateDamage(stateDir, {
    document: { kind: 'Certificates', certificates: rows, silent: silent.map(({ node }) => node) },
    table: certificateTable(rows),
    exit: exit === 'ok' && silent.length > 0 ? 'degraded' : exit,
    notes: [
      ...silent.map(({ node, why }) => `cannot read certificates from ${node}: ${why}`),
      ...renewalCommands(rows).map((command) => nextStep(`${coordinator()} ${command}`)),
    ],
  });
}

export async function certsRenewHandler(
  context: CommandContext,
  { dryRun, ...request }: CliOptions<'certs renew'>,
): Promise<CommandView> {
  const outdated =
    request.due && !dryRun ? await findOutdatedState(await StateDir.open(context.stateDir)) : undefined;
  if (outdated !== undefined) return skippedRenewalView(context, outdated);
  const outcome = await runChange(context, new RenewCertificatesChange(context, request), { dryRun });
  const { steps, notes } = outcome;
  if (dryRun)
    return {
      document: { kind: 'CertsRenew', outcome: 'planned', steps },
      table: formatNumberedSteps(steps),
      notes,
    };
  const renewed = resultOfChange(outcome);
  const { certificates, missed, agentsWait } = renewed;
  const rows = certificateRows(certificates, new Date());
  const view: CommandView = {
    document: {
      kind: 'CertsRenew',
      renewed: rows,
      missed: missed.map(({ nodeAddress, failure }) => ({ node: nodeAddress.name, why: failure.parts.what })),
      agentsWait: agentsWait ?? null,
      kept: renewed.kept ?? [],
    },
    table: rows.length === 0 ? 'no certificate was renewed' : certificateTable(rows),
    exit: missed.length === 0 && agentsWait === undefined ? 'ok' : 'degraded',
    notes: renewalNotes(renewed),
  };
  return withUnmet(view, describeKept(renewed));
}

function describeKept({ kept = [] }: Pick<CertificateRenewalResult, 'kept'>): string[] {
  if (kept.length === 0) return [];
  return [
    `the server certificates of ${kept.join(', ')} were not renewed: ${refusalAdvice.keptWithoutKey().cause}`,
  ];
}

/** The daily timer of a spare directory leaves the renewal to the directory that is up to date. */
async function skippedRenewalView(context: CommandContext, outdated: Failure): Promise<CommandView> {
  return {
    document: {
      kind: 'CertsRenew',
      renewed: [],
      missed: [],
      agentsWait: null,
      kept: [],
      skipped: outdated.message,
    },
    table: 'no certificate was renewed',
    exit: (await isRenewalDue(context)) ? 'degraded' : 'ok',
    notes: outdatedStateNotes(outdated),
  };
}

/** Returns the steps the operator must take after renewing certificates. */
function renewalNotes({
  missed,
  agentsWait,
  authorities,
  kept = [],
}: Omit<CertificateRenewalResult, 'certificates'>): OutputNote[] {
  const restarts = authorities.filter((name) => name !== 'agent');
  return [
    ...failedAgentNotes(missed, 'still has its previous certificates'),
    ...(agentsWait === undefined ? [] : [`agent certificates have not been renewed yet: ${agentsWait}`]),
    ...(kept.length === 0 ? [] : refusalAdvice.keptWithoutKey().next.split('\n').map(nextStep)),
    ...(restarts.length === 0
      ? []
      : [
          `the ${restarts.join(' and the ')} CA certificate was renewed with the same key; members and clients need it before the previous one expires`,
          nextStep(`${coordinator()} restart --pending`),
          `then: ${coordinator()} state export FILE`,
        ]),
  ];
}

/**
 * Renews any certificates that are due and appends the outcome to the command's output. A failed renewal does not fail
 * the command. This is a fallback for installations that do not run renewal on a timer.
 */
export async function withCertificateRenewal(
  context: CommandContext,
  shown: CommandView,
): Promise<CommandView> {
  if ((shown.exit ?? 'ok') !== 'ok' || !(await isRenewalDue(context))) return shown;
  const noted = (...notes: OutputNote[]): CommandView => ({
    ...shown,
    notes: [...(shown.notes ?? []), ...notes],
  });
  try {
    const renewed = resultOfChange(
      await runChange(context, new RenewCertificatesChange(context, { due: true, nodes: [] })),
    );
    return noted(
      `${renewed.certificates.length} certificates were renewed because they were past two thirds of their lifetime`,
      ...describeKept(renewed).map((text) => warning('existing', text)),
      ...renewalNotes(renewed),
    );
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return noted(`certificates are due for renewal but could not be renewed: ${error.parts.what}`);
  }
}

/** The note comes first, because the output must end with the next step. */
export async function withRenewalTimerNote(
  { stateDir }: CommandContext,
  shown: CommandView,
): Promise<CommandView> {
  return { ...shown, notes: [...(await renewalTimerNotes(stateDir)), ...(shown.notes ?? [])] };
}

function certificateTable(rows: readonly CertificateView[]): string {
  return renderTable(
    ['NODE', 'CERTIFICATE', 'CA', 'EXPIRES', 'DAYS LEFT', 'STATUS', 'RENEWED BY'],
    rows.map((row) => [
      ...[row.node, row.name, row.ca, `${row.notAfter.slice(0, 16)}Z`],
      ...[String(row.daysLeft), row.standing, row.renewedBy],
    ]),
  );
}
