/**
 * Causes and next steps that several folders share. Example:
 *
 *     throw new Failure({ exit: 'refused', what: `${path} does not exist`, ...refusalAdvice.noDirectory() });
 *
 * Write advice with a single use at that use, and advice for one folder in that folder's advice.ts.
 */

import { recommendedVersion } from '@etcd-agent/etcd';
import { moveDataAsideCommand } from '@etcd-agent/protocol';
import { type AdviceContext, hostReinstalledAdvice } from './advice.js';
import { suggestedApplyCommand } from './apply-commands.js';
import { doubleQuotaCommand } from './double-quota.js';
import { rerunAdvice } from './retry.js';
import { shellQuote } from './shell-quote.js';
import { coordinator, rerunCommand } from './suggested-commands.js';

/**
 * Suggests rerunning the failed command with `--manual`, because a manual installation needs the same package options.
 */
export const manualInstallAdvice = 'or rerun with --manual to install without ssh';

export const importStateAdvice =
  'import a state export into a new directory: coordinator --state NEWDIR state import FILE';

export const noStateExportAdvice =
  "if you have no export, import an agent's copy with the recovery file, or adopt the cluster again, even if its certificates have expired: follow docs/guides/lost-coordinator.md";

export const expiredWithoutStateAdvice =
  "if the certificates have expired and the cluster's state directory is lost: follow docs/guides/lost-coordinator.md#expired-certificates";

export const refusalAdvice = {
  takeRemaining: () => ({
    next: `with the connection options of the cluster: ${coordinator()} adopt take\nor, to go back: ${coordinator()} adopt undo`,
  }),
  finishAdoption: () => ({
    next: `${coordinator()} adopt finish   # after this, adopt undo is no longer possible`,
  }),
  noRecoveryFile: () => ({ next: `${coordinator()} backup init` }),
  enableAgentCopies: () => ({
    next: `${coordinator()} backup init --recovery-file FILE   # with the existing recovery file; the agents then keep a copy`,
  }),
  addDestinationToRecoveryFile: () => ({
    next: `${coordinator()} backup init --recovery-file FILE   # adds the bucket to the existing recovery file`,
  }),
  rotateRecoveryFile: () => ({
    next: `${coordinator()} backup init --rotate --recovery-file NEWFILE   # keep the previous file for the existing backups`,
  }),
  recoveryFileNeeded: () => ({
    next: 'pass the file that backup init wrote with --recovery-file; a bucket also needs --credentials-file',
  }),
  restoreRebuilt: ({ hasS3 = true, hasLog }: { hasS3?: boolean; hasLog?: boolean | undefined } = {}) => ({
    next: `${coordinator()} restore ${hasS3 ? `s3:latest${hasLog ? ' --until end' : ''} --recovery-file FILE` : 'FILE'}${hasS3 ? '\nif rebuild --recovery-file was interrupted, run it again instead, with the same --until and --from' : ''}`,
  }),
  hostReinstalled: ({ node }: AdviceContext) => ({ next: hostReinstalledAdvice(node) }),
  foreignData: ({ node, dataDir }: { node: string; dataDir: string }) => ({
    next: `inspect the data. Move other programs' files elsewhere, or set a different dataDir. For etcd's data, on ${node}: ${moveDataAsideCommand(dataDir)}`,
  }),
  resetInProgress: () => ({ next: `${coordinator()} bootstrap --reset; then rerun this command` }),
  unknownCluster: () => ({
    next: 'check the node addresses, and that -f, --cluster or --state selects the right cluster',
  }),
  advanceRotation: ({ action }: { readonly action: 'rotate' | 'finish' | 'abort' }) => ({
    next:
      action === 'finish'
        ? `${coordinator()} certs rotate-ca --finish   # when all applications have new certificates`
        : `${coordinator()} certs rotate-ca${action === 'abort' ? ' --abort' : ''}   # resumes where it stopped`,
  }),
  unusableCa: () => ({
    next: `configure a usable CA under pki in the topology, or restore the previous topology file, then: ${suggestedApplyCommand()}`,
  }),
  agentsNameless: () => ({ next: `${coordinator()} certs renew` }),
  otherEtcdRuns: ({ node }: AdviceContext) => ({ next: stopOtherEtcdAdvice(node) }),
  keepRunningCluster: () => ({ next: keepClusterAdvice() }),
  upgradeForAuth: ({ version }: { readonly version: string }) => ({
    next: `choose etcd ${version} or newer (etcd.install in the topology, or the package on every host), then: ${coordinator()} upgrade`,
  }),
  noEtcd: () => ({ next: `install etcd on the host, or ${addInstallSourceAdvice()}` }),
  etcdBroken: ({ node, path }: { node: string; path: string }) => ({ next: `on ${node}: ${path} --version` }),
  etcdFileLost: () => ({
    cause: 'the etcd archive is not included in exports of the state directory',
    next: `${coordinator()} etcd install --file FILE, using the file with this SHA-256 checksum`,
  }),
  etcdVersionsDiffer: () => ({ next: 'install the same supported etcd version on every node' }),
  newClientFiles: () => ({ next: newClientFiles() }),
  removeSetting: ({ setting }: { readonly setting: string }) => ({ next: removeSettingAdvice(setting) }),
  keptWithoutKey: () => ({
    cause: 'applications trust only the previous CA, so they would reject a new server certificate',
    next: `${newClientFiles()}\n${removeSettingAdvice('pki.adopted.keepCertificates')}`,
  }),
  identityLost: ({ node }: AdviceContext) => ({
    next: `${coordinator()} token ${node} --replace > /dev/null, then rerun this command to deliver the token`,
  }),
  agentFails: ({ node }: AdviceContext) => ({
    next: `on ${node}: journalctl -u etcd-agent -n 50; then ${rerunAdvice}`,
  }),
  inspectTlsFails: () => ({
    cause: 'the TLS handshake failed',
    next: "check the URL scheme, and pass the cluster's CA and a client certificate with --cacert FILE --cert FILE --key FILE",
  }),
  deletionInterrupted: ({ command }: { command: string }) => ({
    next: `${command}   # deletes the remaining keys`,
  }),
  restoreUsage: ({ keys = 'PREFIX' }: { keys?: string } = {}) => ({
    next: `${coordinator()} data restore ${keys} --from FILE\n${coordinator()} data restore ${keys} --until TIME`,
  }),
  comparisonOutdated: () => ({
    next: `${rerunCommand()}   # compares again and restores the remaining keys`,
  }),
  agentSlow: ({ node, exclude }: { node: string; exclude?: string | undefined }) => ({
    cause: 'the host is up, but its CPU or disk is overloaded, or etcd-agent is hung',
    next: `on ${node}: systemctl status etcd-agent; vmstat 1 5; then ${rerunAdvice}${exclude === undefined ? '' : `\nif the agent does not recover, continue without it: ${exclude} ${node}`}`,
  }),
  clockSkew: ({ node }: AdviceContext) => ({
    cause: "according to the node's clock, certificates and tokens are expired or not yet valid",
    next: `on ${node}: chronyc makestep, or timedatectl set-ntp true; if the local clock is wrong, run that here instead`,
  }),
  portInUse: ({ node, port }: { node: string; port: number }) => ({
    cause: 'another program is listening on that port, or the connection is being intercepted',
    next: `on ${node}: ss -ltnp sport = :${port}`,
  }),
  onlyWhenHealthy: ({ command = rerunCommand() }: { command?: string } = {}) => ({
    next: `${coordinator()} status; once the cluster is healthy: ${command}`,
  }),
  tlsFails: () => ({
    cause: 'a certificate has expired or is not trusted; the data is not affected',
    next: `${coordinator()} status`,
  }),
  memberUnhealthy: ({ node }: AdviceContext) => ({ next: `${coordinator()} explain ${node}` }),
  accessDenied: () => ({
    cause: "etcd authentication is enabled, and the user in the operator's certificate lacks permission",
    next: `eval "$(${coordinator()} env)"; ETCDCTL_USER=root etcdctl user grant-role USER root   # asks for root's password`,
  }),
  sourcesDiffer: () => ({ next: 'list the members of only one cluster in --endpoints' }),
  snapshotOverQuota: ({ bytes }: { bytes: number }) => ({
    next: `${coordinator()} quota set ${Math.ceil(bytes / 1024 ** 3) + 1}GiB`,
  }),
  snapshotDamaged: () => ({
    next: `use another copy or a different snapshot: ${coordinator()} snapshot list`,
  }),
  snapshotAltered: () => ({
    next: [
      `use another copy or a different snapshot: ${coordinator()} snapshot list`,
      `if it is your only copy, remove its checksum with head -c -32 FILE > COPY, then: ${coordinator()} restore COPY --skip-hash-check`,
    ].join('\n'),
  }),
  latestPredatesRestore: ({ command }: { command: string }) => ({
    cause:
      'no snapshot of the current data exists there yet; agents with a schedule take one as soon as they can',
    next: `${coordinator()} snapshot list   # choose a snapshot by name\n${command}   # uses this snapshot anyway`,
  }),
  snapshotTooNew: ({ theirs, ours }: { theirs: string; ours: string }) => ({
    cause: 'etcd cannot reliably read data written by a newer version',
    next: `use a snapshot from etcd ${ours} or older, or install etcd ${theirs} on the hosts`,
  }),
  snapshotsOverdue: () => ({
    next: `${coordinator()} snapshot list   # shows the state of each agent's snapshot schedule`,
  }),
  snapshotsNotScheduled: () => ({
    next: `add "snapshots: { every: 6h }" to the topology, then run ${suggestedApplyCommand()}`,
  }),
  /** `bytes` is the current quota. */
  databaseFull: ({ bytes }: { bytes: number }) => ({
    next: `${coordinator()} compact, then ${coordinator()} defrag; if you need all the data: ${doubleQuotaCommand(bytes)}`,
  }),
  alarmActive: () => ({
    cause: 'an alarm is active, so etcd is rejecting writes',
    next: `${coordinator()} alarm list`,
  }),
  /** Suggests disarming the NOSPACE alarm, which stays active even after space has been freed. */
  spaceFreed: () => ({ next: `${coordinator()} alarm disarm NOSPACE` }),
  /** Advice shown when a running member's quota does not match the configuration. `bytes` is the configured quota. */
  otherQuotaRuns: ({ bytes }: { bytes: number }) => ({ next: `${coordinator()} quota set ${bytes}` }),
  localDiskFull: ({ path }: { path: string }) => ({
    next: `free up disk space (df ${shellQuote(path)}), then ${rerunAdvice}`,
  }),
  undoRebuild: () => ({
    next: 'if the previous hosts come back, do not enrol them: follow docs/guides/lost-cluster.md#undo-a-rebuild',
  }),
  changedConcurrently: () => ({
    cause: 'the plan you confirmed may be out of date',
    next: 'rerun the command to generate an up-to-date plan',
  }),
  stateStale: () => ({
    cause: 'the cluster was changed from another copy of this state directory',
    next: `${coordinator()} state refresh`,
  }),
  clusterMoved: () => ({
    next: `${coordinator()} state refresh -f FILE   # with the topology file that has the current hosts`,
  }),
  otherState: () => ({
    next: `use the state directory that manages this cluster, or ${importStateAdvice}\n${noStateExportAdvice}`,
  }),
  hostReused: ({ node }: AdviceContext) => ({
    next: `if the host was reused: ${coordinator()} member remove ${node}\nif the address is wrong, correct it in the topology file`,
  }),
  hostOfOtherCluster: ({ node }: AdviceContext) => ({
    next: `a host can run only one member: use another host, or first run member remove ${node} with the other cluster's state directory, and then reset the host as in ${nodeRecipes.clone}\nto free all hosts of the other cluster, run destroy with its state directory`,
  }),
  stateCaOutdated: () => ({
    cause:
      'the CAs were rotated or renewed from another copy of this state directory, and the agents no longer accept this one',
    next: `use the state directory in which the CAs were changed, or an export made after the CA change: coordinator --state NEWDIR state import FILE\nif the state is backed up to a bucket: ${coordinator()} state refresh\n${noStateExportAdvice}`,
  }),
  stateFileUnusable: () => ({ next: `restore the state directory from a backup, or ${importStateAdvice}` }),
  noSuchNode: ({ subcommand, nodes }: { subcommand: string; nodes: readonly string[] }) => ({
    cause: `the cluster's nodes are ${nodes.join(', ')}`,
    next: `${coordinator()} ${subcommand}${subcommand.endsWith('/') ? '' : ' '}NODE`,
  }),
  topologyWrong: ({ file }: { readonly file: string }) => ({
    next: `edit ${file}; coordinator template shows the common keys, and docs/reference/topology.md lists all`,
  }),
  sharedClientPort: () => ({
    next: 'use etcd 3.4.25, 3.5.8 or a later release, or set clientPort (https) and plaintext.clientPort (http) to different ports',
  }),
  correctCredentials: ({ file }: { file: string }) => ({
    next: `correct ${file}, then run ${suggestedApplyCommand()}`,
  }),
  uploadNow: () => ({ next: `${coordinator()} snapshot upload   # takes and uploads a snapshot now` }),
  fileExists: () => ({ next: 'choose a different file name' }),
  noDirectory: () => ({ next: 'create the directory, or choose a different path' }),
  sendWebhookConfig: () => ({
    next: `${suggestedApplyCommand()}   # sends the webhook configuration to the agents`,
  }),
  testWebhook: () => ({ next: `${coordinator()} webhook test   # sends a test message from every agent` }),
};

export const nodeRecipes = {
  rename: 'docs/guides/nodes.md#rename-a-node-or-change-its-data-directory',
  clone: 'docs/guides/nodes.md#add-a-clone',
} as const;

export function changeThenApplyAdvice(change: string): string {
  return `${change}, then ${suggestedApplyCommand()}`;
}

export function keepClusterAdvice(): string {
  return `to keep the etcd cluster that runs on these hosts: ${coordinator()} adopt take`;
}

export function stopOtherEtcdAdvice(node: string): string {
  return `if that etcd is no longer needed, and no quorum depends on it, on ${node}: systemctl disable --now etcd`;
}

export function addInstallSourceAdvice(): string {
  return `add etcd: { install: { from: release, version: ${recommendedVersion} } } to your topology file, then ${suggestedApplyCommand()}`;
}

function newClientFiles(): string {
  return `${coordinator()} certs client NAME --out DIR   # for each application; deploy the files, whose ca.pem has both CAs`;
}

export function removeSettingAdvice(setting: string): string {
  return `remove ${setting} from the topology, then: ${suggestedApplyCommand()}`;
}

/** Returns the `data restore` command without a source. A leading dash is escaped so that the prefix is not parsed as an option. */
export function dataRestoreCommand(prefix: string, exact = false): string {
  return `${coordinator()} data restore ${prefix === '' ? '--all' : shellQuote(prefix.replace(/^-/, '\\x2d'))}${exact ? ' --exact' : ''}`;
}

export function editTopologyAdvice(what: string): string {
  return `edit your topology file to ${what}, then ${suggestedApplyCommand()}`;
}
