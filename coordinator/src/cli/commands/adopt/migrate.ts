/** `coordinator migrate`: moves the data of another etcd cluster into this one. A rerun resumes an interrupted migration. */

import type { AuthSettings } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { patronictlHint } from '../../../cluster/patroni/plan/patronictl.js';
import type { MigrationResult } from '../../../operations/adopt/migrate/finish-migration.js';
import { MigrateChange, type ObservedMigration } from '../../../operations/adopt/migrate/migrate-change.js';
import { startPatroniSteps } from '../../../operations/adopt/migrate/plan/move-patroni.js';
import {
  type CertificateReuse,
  checkV2Keys,
  keyCountText,
  type MigrationSourceFacts,
} from '../../../operations/adopt/migrate/plan/plan-migration.js';
import { isMigrationResumable, resumeMigration } from '../../../operations/adopt/migrate/resume-migration.js';
import type { RestorePlan } from '../../../operations/recovery/from-snapshot/plan/plan-restore.js';
import { formatNumberedSteps, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { restoredClusterView } from '../recovery/restore-view.js';
import { foreignConnectionFromFlags } from './foreign-connection.js';

export async function migrateHandler(
  context: CommandContext,
  flags: CliOptions<'migrate'>,
): Promise<CommandView> {
  const request = { ...flags, source: await foreignConnectionFromFlags(flags) };
  if (await isMigrationResumable(context, request)) {
    const outcome = await runChange(context, resumeMigration(context, request), flags);
    if (outcome.kind === 'done') return migratedView(outcome.observed.source, outcome.result);
    const { steps, notes } = outcome;
    return {
      document: { kind: 'MigrationPlan', resumes: true, steps },
      table: formatNumberedSteps(steps),
      notes: [...notes, nextStep(rerunCommandWithoutDryRun())],
    };
  }
  const change = new MigrateChange(context, request);
  try {
    const outcome = await runChange(context, change, { ...flags, preview: migrationPlanText });
    if (outcome.kind === 'done') return migratedView(outcome.observed.source, outcome.result);
    return migrationPlanView(outcome.plan, outcome.observed, outcome.notes);
  } finally {
    await change.close();
  }
}

function migrationPlanText(
  plan: RestorePlan,
  { source, target, restore, certificates }: ObservedMigration,
): string {
  const facts = [
    `the source runs etcd ${source.version.text} and has ${keyCountText(source.counts[0]!.keys)} (${formatBytes(source.bytes)})`,
    `the target will run etcd ${restore.etcd.version.text}`,
    ...plan.losses,
    authText(restore.auth.after),
    certificateText(certificates),
    ...(certificates === 'rejected'
      ? ["to keep their certificates instead, create the target with the source's CA as pki.etcdCa"]
      : []),
    ...(plan.remaining === undefined ? [] : [plan.remaining]),
    ...plan.warnings,
  ];
  return [
    `Migration from ${source.endpoint} (cluster ${source.clusterId}) to ${target.name}`,
    ...facts.map((line) => `  ${line}`),
    'Steps:',
    formatNumberedSteps(plan.steps).replace(/^/gm, ' '),
  ].join('\n');
}

function migrationPlanView(
  plan: RestorePlan,
  observed: ObservedMigration,
  notes: readonly string[],
): CommandView {
  const { source, target, changes, restore, certificates } = observed;
  return {
    document: {
      kind: 'MigrationPlan',
      resumes: false,
      cluster: target.name,
      source: sourceDocument(source),
      keys: source.counts[0]!.keys,
      writers: changes.kind,
      auth: restore.auth.after,
      certificates,
      losses: plan.losses,
      remaining: plan.remaining,
      warnings: plan.warnings.map(warningText),
      steps: plan.steps,
    },
    table: migrationPlanText(plan, observed),
    notes: [...notes, nextStep(rerunCommandWithoutDryRun())],
  };
}

function migratedView(source: MigrationSourceFacts, result: MigrationResult): CommandView {
  const {
    migration: { auth, revision },
    comparison: { keys, leasedKeys, patroniPrefixes },
    target,
    restored,
    certificates,
  } = result;
  const endpoints = target.nodeAddresses.map(({ clientURL }) => clientURL);
  const caFile = target.cluster.state.file('ca', 'etcd-root-ca.pem');
  const restore =
    restored &&
    restoredClusterView(target.cluster, auth.enabled ? { ...restored, authDrift: undefined } : restored);
  return {
    document: {
      kind: 'Migration',
      cluster: target.cluster.topology.name,
      clusterId: target.record.clusterId,
      source: { ...sourceDocument(source), revision },
      keys,
      leasedKeys,
      patroniPrefixes,
      auth,
      certificates,
      endpoints,
      caFile,
    },
    table: [
      `Migrated ${keyCountText(keys)} to ${target.cluster.topology.name}; every key matches the source at revision ${revision}`,
      ...(leasedKeys === 0
        ? []
        : [
            `  ${keyCountText(leasedKeys)} with a lease will expire unless the applications renew their leases`,
          ]),
      `  ${authText(auth)}`,
      'Client settings:',
      `  endpoints: ${endpoints.join(',')}`,
      `  CA file:   ${caFile}`,
      `  ${certificateText(certificates)}`,
      ...(auth.enabled
        ? [
            `  an application without a user is rejected; to create one: ${coordinator()} certs client NAME --prefix PREFIX`,
          ]
        : []),
    ].join('\n'),
    exit: restore?.exit ?? 'ok',
    notes: [
      // The first run has accepted any v2 keys, and a resumed one must not fail now.
      ...checkV2Keys(source, true),
      ...(restore?.notes ?? []),
      ...(patroniPrefixes.length > 0 ? [patronictlHint] : []),
      ...startPatroniSteps(
        patroniPrefixes,
        auth.users.map(({ name }) => name),
      ).map(nextStep),
      nextStep(
        'start the applications with these settings, and stop the source so that no client writes to it',
      ),
    ],
  };
}

function sourceDocument({ endpoint, clusterId, version, revision, v2Keys }: MigrationSourceFacts) {
  return {
    endpoint,
    clusterId,
    version: version.text,
    revision,
    v2Keys: v2Keys === 'unknown' ? null : v2Keys,
  };
}

function authText({ enabled, users }: AuthSettings): string {
  const names =
    users.length === 0
      ? ''
      : `; users keep their passwords and roles: ${users.map(({ name }) => name).join(', ')}`;
  return enabled
    ? `authentication is enabled${names}; the operator and the agents authenticate as root by certificate`
    : `authentication is disabled${names}`;
}

function certificateText(certificates: CertificateReuse): string {
  const issue = `${coordinator()} certs client NAME`;
  return {
    accepted:
      'applications keep their certificates: the given CA and client certificate also work on the target',
    rejected: `applications need new certificates, because the given ones do not work on the target: ${issue}`,
    none: `the target requires TLS and a client certificate for each application: ${issue}`,
  }[certificates];
}
