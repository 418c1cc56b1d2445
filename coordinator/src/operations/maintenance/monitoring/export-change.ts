/** Writes the files with which Prometheus and Grafana monitor the cluster. */
import { createHash } from 'node:crypto';
import { join, resolve } from 'node:path';
import { keyMatches, PkiError, readCertificate } from '@etcd-agent/pki';
import { linuxFiles } from '@etcd-agent/platform';
import type { CommandContext } from '../../../base/context.js';
import { desiredNodes, requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import {
  defaultMonitorName,
  isMonitorCertificateUsable,
  issueMonitorCredentials,
  type MonitorCredentials,
  monitorAuthority,
  nodesWithoutServerName,
  readMonitorCertificates,
} from '../../../store/ca/monitor.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { AuditedSteps, Change, ResourceScope } from '../../runner/change.js';
import {
  type ExistingFile,
  inspectExportDirectory,
  readExistingFile,
  writeExportedFile,
  writeExportManifest,
} from './export-directory.js';
import { generateMonitoringFiles } from './generated-files.js';
import {
  type ExportFileFacts,
  type ExportFilesPlan,
  type MonitoringExportOptions,
  planExportFiles,
  previousExportManifest,
  resolveExportOptions,
} from './plan/plan-export.js';
import { monitoringFileNames } from './plan/scrape-config.js';

type Observed = Awaited<ReturnType<typeof observe>>;

interface Exported {
  /** The monitor certificate that is now in the directory. */
  readonly certificate: string;
  readonly movedAside: readonly string[];
}

export function monitoringExportChange(
  { stateDir }: CommandContext,
  typed: string,
  options: MonitoringExportOptions,
): Change<Observed, ExportFilesPlan, Exported> {
  const directory = resolve(typed);
  return {
    action: 'monitoring export',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    observe: (scope) => observe(scope, stateDir, typed, options),
    plan: ({ files, previous }) => planExportFiles(files, previous?.digests),
    outline: (_plan, { monitor, name }) => ({
      steps: [
        `write the monitoring files to ${directory}`,
        ...(monitor.isUsable ? [] : [`issue the certificate monitor/${name}`]),
      ],
    }),
    execute: write,
    audit: ({ certificate }) => ({ after: { directory, serial: readCertificate(certificate).serial } }),
  };
}

async function observe(
  scope: ResourceScope,
  stateDir: string,
  typed: string,
  given: MonitoringExportOptions,
) {
  const directory = resolve(typed);
  const cluster = await openCluster(stateDir);
  const { state, topology } = cluster;
  const previous = previousExportManifest(typed, await inspectExportDirectory(directory), topology.name);
  const options = resolveExportOptions(given, previous?.options);
  const name = options.name ?? defaultMonitorName;
  const nodes = desiredNodes(cluster.nodeAddresses, await requireBootstrappedRecord(cluster));
  const generated = generateMonitoringFiles({
    cluster: topology.name,
    nodes,
    authority: await monitorAuthority(state),
    hostDirectory: options.path === '.' ? undefined : options.path?.replace(/\/+$/, ''),
    docsUrl: options.docsUrl,
  });
  const existing = new Map<string, ExistingFile | undefined>();
  const files: ExportFileFacts[] = [];
  for (const [file, text] of generated) {
    const found = await readExistingFile(directory, file);
    existing.set(file, found);
    files.push({
      name: file,
      text,
      digest: sha256(text),
      existing: found && { digest: sha256(found.text), isLink: found.isLink },
    });
  }
  const monitor = await readMonitorFiles(state, directory, name);
  const connections = await scope.agents(cluster, nodes);
  const unreachable = connections.failures.map(({ nodeAddress }) => nodeAddress.name);
  const unnamed = nodesWithoutServerName(connections.links);
  return { directory, cluster, previous, options, name, existing, files, monitor, unnamed, unreachable };
}

async function write(
  { files, digests }: ExportFilesPlan,
  { directory, cluster: { state, topology }, options, name, existing, monitor }: Observed,
  operation: AuditedSteps,
): Promise<Exported> {
  // The manifest is first, so that an interrupted run is recognized. The certificate is last, so that none is issued
  // for a directory that cannot be written.
  await operation.step('write the configuration', async () => {
    await writeExportManifest(directory, { cluster: topology.name, options, digests });
    for (const { name: file, text, action } of files) {
      if (action === 'edited') await writeExportedFile(directory, `${file}.new`, text);
      else if (action !== 'unchanged') await writeExportedFile(directory, file, text, existing.get(file));
    }
  });
  if (monitor.isUsable) return { certificate: monitor.certificate!.text, movedAside: [] };
  return operation.step('issue the certificate', async () => {
    const issued = await issueMonitorCredentials(state, topology.name, { name, directory }, new Date());
    const movedAside = await replaceMonitorFiles(directory, monitor, issued, operation.id);
    return { certificate: issued.certificate, movedAside };
  });
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

type MonitorFiles = Awaited<ReturnType<typeof readMonitorFiles>>;

/** Checks and replaces the monitor certificate and its key in an export directory. */
async function readMonitorFiles(state: StateDir, directory: string, name: string) {
  const now = new Date();
  const certificate = await readExistingFile(directory, monitoringFileNames.certificate);
  const key = await readExistingFile(directory, monitoringFileNames.key);
  const all = await readMonitorCertificates(state, now);
  const recorded = all.find((each) => each.certificate === certificate?.text);
  const isPair = recorded !== undefined && key !== undefined && matches(recorded.certificate, key.text);
  return {
    certificate,
    key,
    recorded,
    /** The holder's latest certificate, if it is valid and not in this directory. */
    elsewhere: all.find(
      (each) => each.name === name && each.isAccepted && !each.isReplaced && each !== recorded,
    ),
    isUsable:
      isPair &&
      recorded.name === name &&
      (await isMonitorCertificateUsable(state, recorded.certificate, now)),
    /** The files that this state directory did not issue. */
    foreign: [
      ...(key !== undefined && (!isPair || key.isLink) ? [monitoringFileNames.key] : []),
      ...(certificate !== undefined && (recorded === undefined || certificate.isLink)
        ? [monitoringFileNames.certificate]
        : []),
    ],
  };
}

/** Writes the new credentials. Returns the paths to which foreign files were moved. */
async function replaceMonitorFiles(
  directory: string,
  previous: MonitorFiles,
  { key, certificate }: MonitorCredentials,
  operationId: string,
): Promise<string[]> {
  const aside = (name: string) => join(directory, `${name}.saved-${operationId}`);
  for (const name of previous.foreign) await linuxFiles.move(join(directory, name), aside(name));
  // Keep the access that was granted to Prometheus, but never write a key that every user can read.
  const access =
    previous.key === undefined ? { mode: 0o600 } : { ...previous.key, mode: previous.key.mode & 0o660 };
  await writeExportedFile(directory, monitoringFileNames.key, key, access);
  await writeExportedFile(directory, monitoringFileNames.certificate, certificate, previous.certificate);
  return previous.foreign.map(aside);
}

function matches(certificate: string, key: string): boolean {
  try {
    return keyMatches(certificate, key);
  } catch (error) {
    if (error instanceof PkiError) return false;
    throw error;
  }
}
