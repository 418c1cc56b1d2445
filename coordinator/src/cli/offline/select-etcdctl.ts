/** Decides which etcdctl the operator's shell runs after `coordinator env`. Only that shell's PATH changes. */
import { dirname, join, resolve } from 'node:path';
import { type EtcdVersion, minorOf, parseEtcdVersion } from '@etcd-agent/etcd';
import { runVersionQuery, selinuxBinariesDirectory, sharedBinariesDirectory } from '@etcd-agent/platform';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { findOnPath, findUnpackedBinary, isExecutable } from '../../base/advice/user-shell.js';
import { type Warning, warning } from '../../base/advice/warning.js';
import { localLauncher } from '../../operations/install-etcd/local-launcher.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { InstallSource } from '../../store/topology/schema/install-settings.js';
import { type ArchiveTools, findArchiveTools } from './archive-tools.js';

export type EtcdctlSelection =
  | {
      readonly kind: 'found';
      readonly program: string;
      readonly version: EtcdVersion | undefined;
      /** Extends the PATH, if that is needed. */
      readonly commands: readonly string[];
    }
  | { readonly kind: 'missing'; readonly warning: Warning };

export interface LocalEtcdctls {
  readonly onPath: string | undefined;
  readonly inCheckout: string | undefined;
  /** The directories in which an agent keeps its active etcd, in order of precedence. */
  readonly agentDirectories: readonly string[];
}

const versionMsMax = 2_000;

/**
 * An etcdctl on the PATH keeps precedence unless the cluster's archive has another minor version, because the commands
 * and the files that etcdutl writes differ between versions.
 */
export async function selectEtcdctl(
  state: StateDir,
  install: InstallSource | undefined,
  { onPath, inCheckout, agentDirectories }: LocalEtcdctls = localEtcdctls(),
): Promise<EtcdctlSelection> {
  const tools = await findArchiveTools(state, install, agentDirectories);
  const ofArchive = tools.kind === 'found' ? join(tools.directory, 'etcdctl') : undefined;
  if (onPath === undefined) {
    const ofAgent = agentDirectories.map((directory) => join(directory, 'etcdctl')).find(isExecutable);
    const program = ofArchive ?? inCheckout ?? ofAgent;
    if (program === undefined) return { kind: 'missing', warning: missingWarning(tools) };
    return { kind: 'found', program, version: await versionOf(program), commands: [appendCommand(program)] };
  }
  const own = { kind: 'found', program: onPath, version: await versionOf(onPath) } as const;
  if (ofArchive === undefined || ofArchive === onPath) return { ...own, commands: [] };
  const version = await versionOf(ofArchive);
  // The directory is appended in any case, because the PATH may lack etcdutl.
  if (version === undefined || own.version === undefined || minorOf(version) === minorOf(own.version))
    return { ...own, commands: [appendCommand(ofArchive)] };
  const prepend = `export PATH=${shellQuote(dirname(ofArchive))}:"$PATH"`;
  return { kind: 'found', program: ofArchive, version, commands: [prepend] };
}

function localEtcdctls(): LocalEtcdctls {
  return {
    onPath: findOnPath('etcdctl'),
    inCheckout: findUnpackedBinary('etcdctl'),
    agentDirectories: [selinuxBinariesDirectory, sharedBinariesDirectory].map((each) =>
      join(each, 'current'),
    ),
  };
}

function appendCommand(program: string): string {
  return `export PATH="$PATH":${shellQuote(dirname(program))}`;
}

async function versionOf(etcdctl: string): Promise<EtcdVersion | undefined> {
  const { stdout } = await runVersionQuery(await localLauncher(), {
    binary: resolve(etcdctl),
    argument: 'version',
    environment: { ETCDCTL_API: '3' },
    timeoutMs: versionMsMax,
  });
  return parseEtcdVersion(/^etcdctl version: (\S+)/m.exec(stdout)?.[1] ?? '');
}

function missingWarning(tools: ArchiveTools): Warning {
  const lines = [
    `this host has no etcdctl${tools.kind === 'unusable' ? `: ${tools.why}` : ''}`,
    ...(tools.kind === 'archiveMissing'
      ? [
          `to store the etcd archive again, which exports omit: ${coordinator()} etcd install --file FILE   # SHA-256 ${tools.sha256}`,
        ]
      : []),
    'to install it: apt-get install etcd-client, or copy etcdctl from https://github.com/etcd-io/etcd/releases into the PATH',
    'to run it on a node instead, use the etcdctl command that etcd-agent status prints there',
  ];
  return warning('harmless', lines.join('\n'));
}
