/** Implements `coordinator monitoring export`. */

import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { nextStep } from '../../../base/advice/next-step.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning, warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { monitoringExportChange } from '../../../operations/maintenance/monitoring/export-change.js';
import type {
  ExportFileAction,
  MonitoringExportOptions,
} from '../../../operations/maintenance/monitoring/plan/plan-export.js';
import { monitoringFileNames } from '../../../operations/maintenance/monitoring/plan/scrape-config.js';
import { resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

export async function monitoringExportHandler(
  context: CommandContext,
  { dir, ...given }: CliOptions<'monitoring export'>,
): Promise<CommandView> {
  const outcome = await runChange(context, monitoringExportChange(context, dir, given));
  const { certificate, movedAside } = resultOfChange(outcome);
  const { directory, cluster, monitor, name, previous, options, unnamed, unreachable } = outcome.observed;
  const { serial, notAfter } = readCertificate(certificate);
  const actionOn = (existing: unknown): ExportFileAction =>
    monitor.isUsable ? 'unchanged' : existing === undefined ? 'created' : 'updated';
  const files = [
    { name: monitoringFileNames.certificate, action: actionOn(monitor.certificate) },
    { name: monitoringFileNames.key, action: actionOn(monitor.key) },
    ...outcome.plan.files,
  ].map(({ name: file, action }) => ({ path: join(directory, file), action }));
  const warnings = [
    ...files
      .filter(({ action }) => action === 'edited')
      .map(({ path }) =>
        warning('requested', `${path} was edited and has been kept; the generated version is ${path}.new`),
      ),
    ...movedAside.map((path) => warning('harmless', `an unknown certificate or key was moved to ${path}`)),
    ...(monitor.isUsable || monitor.elsewhere === undefined
      ? []
      : [
          warning(
            'existing',
            `monitor/${name} was already exported to ${monitor.elsewhere.directory ?? 'another directory'}, and that certificate stays valid. Use --name for a second Prometheus, or revoke it: ${coordinator()} certs revoke ${monitor.elsewhere.serial}`,
          ),
        ]),
    ...(unreachable.length === 0
      ? []
      : [warning('unknown', `cannot check that these agents serve metrics: ${unreachable.join(', ')}`)]),
  ];
  const unmet =
    unnamed.length === 0
      ? []
      : [
          `Prometheus cannot verify ${unnamed.join(', ')} until you renew the agent certificates, which needs no restart: ${coordinator()} certs renew --due`,
        ];
  const changed = files.some(({ action }) => action === 'created' || action === 'updated');
  const replaced = !monitor.isUsable && monitor.recorded?.isAccepted === true ? monitor.recorded : undefined;
  const view: CommandView = {
    document: {
      ...{ kind: 'MonitoringExport', cluster: cluster.topology.name, directory, changed, files },
      warnings: [...unmet, ...warnings.map(warningText)],
      certificate: { name: `monitor/${name}`, serial, notAfter: notAfter.toISOString() },
    },
    table: renderTable(
      ['FILE', 'RESULT'],
      files.map(({ path, action }) => [path, action]),
    ),
    notes: [
      ...warnings,
      `the certificate monitor/${name} is valid until ${notAfter.toISOString().slice(0, 10)}`,
      ...(previous === undefined ? firstSteps(directory, options) : []),
      ...(previous !== undefined && changed
        ? [nextStep('copy the files to the Prometheus host, and reload Prometheus')]
        : []),
      ...(replaced === undefined
        ? []
        : [`then: ${coordinator()} certs revoke ${replaced.serial}   # the previous certificate`]),
    ],
  };
  return withUnmet(view, unmet);
}

function firstSteps(directory: string, { path = '.', docsUrl }: MonitoringExportOptions): string[] {
  const destination = path === '.' ? 'the Prometheus host' : `${path} on the Prometheus host`;
  return [
    `to try it: prometheus --config.file=${shellQuote(join(directory, monitoringFileNames.prometheus))}`,
    'to use an existing Prometheus:',
    `  1. copy the directory to ${destination}, and make Prometheus's user the owner of ${monitoringFileNames.key}`,
    `  2. list ${monitoringFileNames.scrape} under scrape_config_files and ${monitoringFileNames.rules} under rule_files, and reload Prometheus`,
    `  3. import ${monitoringFileNames.dashboard} into Grafana`,
    `  4. if it loads etcd's own rules (etcd-mixin), apply the two settings at the top of ${monitoringFileNames.scrape} to them`,
    ...(docsUrl === undefined
      ? [
          "for links that open from a pager, publish the manual's alerts.md and repeat this command with --docs-url URL",
        ]
      : []),
    'repeat this command after you add, remove or move a node, and during a CA rotation',
  ];
}
