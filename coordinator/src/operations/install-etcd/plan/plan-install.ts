/** Decides which nodes need etcd installed, by comparing the topology with each agent's report. Performs no I/O. */

import type { EtcdInstallation } from '@etcd-agent/protocol';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { addInstallSourceAdvice, refusalAdvice } from '../../../base/advice/refusals.js';
import { type HostArchitecture, releaseArchitecture } from './release-files.js';

/** `sha256` is undefined for a release that has not been downloaded yet. */
export type EtcdInstallSource =
  { readonly from: 'package' } | { readonly from: 'file' | 'release'; readonly sha256: string | undefined };

/**
 * The action to take on one node. `present` means that etcd is already installed. `held` means that installation is
 * blocked because the host has a running member or member data.
 */
export type InstallDecision = { readonly node: string } & (
  | { readonly kind: 'present'; readonly why: string }
  | { readonly kind: 'package'; readonly manager: string; readonly packages: readonly string[] }
  | { readonly kind: 'send'; readonly directory: string; readonly instead: string | undefined }
  /** The node must be enrolled before its etcd installation can be inspected. */
  | { readonly kind: 'enrol' }
  | { readonly kind: 'held'; readonly why: string }
  | { readonly kind: 'refused'; readonly why: string; readonly next: string }
);

export function decideEtcdInstall(
  node: string,
  source: EtcdInstallSource,
  installation: EtcdInstallation,
): InstallDecision {
  return source.from === 'package'
    ? byPackage(node, installation)
    : byFile(node, source.sha256, installation);
}

/**
 * Plans to install etcd from the Linux distribution's package, unless the host already has etcd. The host gets
 * whichever version the distribution ships.
 */
function byPackage(
  node: string,
  { etcd, held, installPackage: choice, unfinished, directory }: EtcdInstallation,
): InstallDecision {
  if (etcd.kind === 'found' && !unfinished)
    return { node, kind: 'present', why: `${etcd.path} ${etcd.version} is already installed` };
  if (etcd.kind === 'broken')
    return { node, kind: 'refused', why: etcd.why, ...refusalAdvice.etcdBroken({ node, path: etcd.path }) };
  if (held !== null) return { node, kind: 'held', why: held };
  if (directory === null) return customBinaryRefusal(node, etcd.path);
  if (choice.kind === 'unavailable')
    return { node, kind: 'refused', why: choice.why, next: addInstallSourceAdvice() };
  return { node, kind: 'package', manager: choice.manager, packages: choice.packages };
}

/** Plans an installation from the given file, even if the host already has a different etcd binary. */
function byFile(
  node: string,
  sha256: string | undefined,
  { etcd, held, installed, directory }: EtcdInstallation,
): InstallDecision {
  if (sha256 !== undefined && installed?.sha256 === sha256 && etcd.kind === 'found')
    return { node, kind: 'present', why: `${etcd.path} ${etcd.version} was installed from this file` };
  if (held !== null) return { node, kind: 'held', why: held };
  if (directory === null) return customBinaryRefusal(node, etcd.path);
  return {
    node,
    kind: 'send',
    directory,
    instead: etcd.kind === 'found' ? `${etcd.path} ${etcd.version}` : undefined,
  };
}

/** Refuses a node whose agent.yaml names an etcd binary. */
export function customBinaryRefusal(node: string, path: string): InstallDecision {
  return {
    node,
    kind: 'refused',
    why: `agent.yaml sets the etcd binary to ${path}, so a newly installed etcd would never be used`,
    next: `remove etcdBinary from agent.yaml on ${node} and restart etcd-agent`,
  };
}

export function needsEtcdInstall(decision: InstallDecision): boolean {
  return decision.kind === 'package' || decision.kind === 'send';
}

/** Formats a node's planned installation action for table output. */
export function describeInstallDecision(decision: InstallDecision): string {
  switch (decision.kind) {
    case 'present':
    case 'refused':
      return decision.why;
    case 'package':
      return `install ${decision.packages.join(', ')} with ${decision.manager}`;
    case 'send':
      return `upload etcd to ${decision.directory}${decision.instead === undefined ? '' : ` and use it instead of ${decision.instead}`}`;
    case 'enrol':
      return 'enrol the agent, then install etcd if it is missing';
    case 'held':
      return `skipped: ${decision.why}`;
  }
}

export type ArchitectureRefusal = Extract<InstallDecision, { kind: 'refused' }>;

/** Decides which hosts cannot run an etcd binary. Architectures use Node's names, such as `x64` and `arm64`. */
export function findArchitectureMismatches(
  builtFor: string,
  hosts: readonly HostArchitecture[],
): ArchitectureRefusal[] {
  // The topology names one file for all hosts, so choosing another file cannot help a mixed cluster.
  const isMixed = new Set(hosts.map(({ architecture }) => architecture)).size > 1;
  return hosts
    .filter(({ architecture }) => architecture !== builtFor)
    .map(({ node, architecture }) => ({
      node,
      kind: 'refused',
      why: `the file in etcd.install is built for ${releaseArchitecture(builtFor)}, but the host is ${releaseArchitecture(architecture)}`,
      ...(isMixed
        ? {
            next: `one file cannot serve hosts of different architectures: set etcd.install to { from: package }, or remove it and install the same etcd version on each host, then ${suggestedApplyCommand()}`,
          }
        : {
            next: `set etcd.install in your topology file to the linux-${releaseArchitecture(architecture)} release of etcd, then ${suggestedApplyCommand()}; if other nodes have a different architecture, use { from: package } instead`,
          }),
    }));
}
