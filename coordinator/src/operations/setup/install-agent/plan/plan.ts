/**
 * Plans the agent installation on one host, based on the host's current state, the state directory and the command
 * options. The planner is a pure function that returns plain JSON. An interrupted installation is resumed by running
 * the planner again.
 */

import { comparePackageVersions } from '@etcd-agent/protocol';
import { manualInstallAdvice, nodeRecipes, refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import type { PackageKind, PackageName } from './package-name.js';
import { sortPackagesNewestFirst } from './package-name.js';
import type { HostProbe } from './probe.js';

/** Minimum supported systemd version (the one shipped with RHEL 8). */
const systemdMin = 239;
/** Minimum glibc version required by the bundled Node.js runtime. RHEL 8 ships this version. */
const glibcMin = '2.28';

type Installer = 'apt' | 'dnf' | 'yum';

/** A validated package file supplied by the operator. */
export interface LocalPackage extends PackageName {
  readonly path: string;
  readonly sha256: string;
}

export interface DesiredHostState {
  readonly cluster: string;
  readonly node: string;
  /** Where to get the agent package: from local files, or from the host's configured repositories. */
  readonly source:
    | {
        readonly kind: 'files';
        readonly files: readonly LocalPackage[];
        /** If true, a host keeps its agent if that is newer, or if no file fits. */
        readonly keepsAgent?: true;
      }
    | { readonly kind: 'repository' };
  /** Whether this coordinator has issued an agent certificate to the node. */
  readonly enrolled: boolean;
  /** The node's unexpired join token, if any. `bound` is true if it has already been used to obtain a certificate. */
  readonly tokenOut: { readonly expiresAt: string; readonly bound: boolean } | undefined;
  /** Whether bootstrap has completed. If so, a host that lost its agent credentials must rejoin as a replacement. */
  readonly bootstrapped: boolean;
  /** Whether the operator allows re-enrolling an agent that belongs to another coordinator. */
  readonly replacesCoordinator?: boolean | undefined;
}

export type AgentInstallStep =
  | { readonly kind: 'copy'; readonly file: LocalPackage }
  | { readonly kind: 'install'; readonly by: Installer; readonly file: LocalPackage }
  | { readonly kind: 'installFromRepository'; readonly by: Installer }
  /** Installs a join token on the host. `out` reuses the outstanding token, and `new` creates one. */
  | { readonly kind: 'token'; readonly which: 'out' | 'new'; readonly replacesCoordinator?: true }
  | { readonly kind: 'enable' }
  | { readonly kind: 'answer' };

interface InstallRefusal {
  readonly kind: 'refuse';
  readonly what: string;
  readonly next: string;
}

export type AgentInstallPlan =
  | InstallRefusal
  /** The steps to run. `kept` describes the parts of the installation that are already complete. */
  | { readonly kind: 'steps'; readonly steps: readonly AgentInstallStep[]; readonly kept: readonly string[] };

/** Plans the installation on one host. Set `packageDone` if this run has already installed the package. */
export function planAgentInstall(
  probe: HostProbe,
  desired: DesiredHostState,
  packageDone = false,
): AgentInstallPlan {
  const refusal = unsupportedHost(probe) ?? foreignAgent(probe, desired);
  if (refusal !== undefined) return refusal;
  const planned = packageDone ? keptOnly([]) : packageSteps(probe, desired);
  const keepsAgent =
    desired.source.kind === 'files' && desired.source.keepsAgent && probe.status.kind === 'known';
  const packages = planned.kind === 'refuse' && keepsAgent ? keptOnly([]) : planned;
  if (packages.kind === 'refuse') return packages;
  const token = tokenSteps(probe, desired);
  if (token.kind === 'refuse') return token;
  const runs = probe.unit.active && probe.unit.enabled && packages.steps.length === 0;
  return {
    kind: 'steps',
    steps: [
      ...packages.steps,
      ...token.steps,
      ...(runs ? [] : [{ kind: 'enable' } as const]),
      { kind: 'answer' },
    ],
    kept: [...packages.kept, ...token.kept, ...(runs ? ['runs'] : [])],
  };
}

function unsupportedHost({ systemd, glibc, root, os }: HostProbe): InstallRefusal | undefined {
  if (systemd === undefined) {
    return refuse('the host is not running systemd as PID 1', {
      next: 'on hosts without systemd, start the agent manually: etcd-agent run',
    });
  }
  const reasons: string[] = [];
  if (systemd < systemdMin)
    reasons.push(
      `systemd ${systemd}; version ${systemdMin} or newer is required to keep etcd from starting on lost or stale data`,
    );
  if (glibc === undefined || comparePackageVersions(glibc, glibcMin) < 0)
    reasons.push(
      `${glibc === undefined ? 'no glibc' : `glibc ${glibc}`}; the bundled Node.js requires glibc ${glibcMin} or newer`,
    );
  if (reasons.length > 0)
    return refuse(`${os.name} is not supported. It has ${reasons.join('. It has ')}`, {
      next: `upgrade the host's operating system to EL 8, Debian 11, Ubuntu 20.04 or later\nto move the data of an existing cluster to new hosts (see docs/guides/migrate.md): ${coordinator()} migrate --help`,
    });
  return root.kind === 'none' ? noRoot(root.user, root.said) : undefined;
}

function noRoot(user: string, output: string): InstallRefusal {
  if (output === '')
    return refuse(`${user} is not root, and sudo is not installed`, {
      next: `pass --user root, ${manualInstallAdvice}`,
    });
  if (/tty/.test(output))
    return refuse(`sudo requires a terminal (${output})`, {
      next: `add "Defaults:${user} !requiretty" to sudoers on the host, ${manualInstallAdvice}`,
    });
  if (/password|authentication is required/i.test(output)) {
    return refuse(`sudo requires a password for ${user}, but only passwordless sudo is supported`, {
      next: `give ${user} passwordless sudo (NOPASSWD) during the installation, pass --user root, ${manualInstallAdvice}`,
    });
  }
  return refuse(`${user} is not allowed to use sudo (${output})`, {
    next: `pass --user with an account that has sudo access, ${manualInstallAdvice}`,
  });
}

/** Refuses to change an existing agent that belongs to another node or cluster, or whose status is unreadable. */
function foreignAgent(
  { status, installed }: HostProbe,
  desired: DesiredHostState,
): InstallRefusal | undefined {
  // A power failure during unpacking can leave the agent binary on disk without the package being marked as installed.
  // In that case, reinstall the package.
  const isWhole = installed.deb !== undefined || installed.rpm !== undefined;
  if (status.kind === 'failed' && !isWhole) return undefined;
  if (status.kind === 'failed') {
    return refuse(`etcd-agent status failed: ${status.said}`, {
      next: 'fix the reported error (probably in /etc/etcd-agent/agent.yaml)',
    });
  }
  if (status.kind === 'absent' || status.identity === undefined) return undefined;
  const { identity } = status;
  const { cluster, node, replacesCoordinator } = desired;
  // A state directory without a cluster cannot have set up a host that it never enrolled.
  const isUnknown = identity.node === node && !desired.enrolled && !desired.bootstrapped;
  if (isUnknown && replacesCoordinator) return undefined;
  if (isUnknown && status.hasMember)
    return refuse(
      `the host runs a member of cluster ${identity.cluster}, which belongs to another coordinator`,
      {
        next: 'use the state directory that manages this cluster, or import an export of it\nif both are lost, rerun this command with --replace-coordinator; see docs/guides/lost-coordinator.md',
      },
    );
  // The enrolment may have been interrupted before the agent got the new cluster's name.
  if (
    (identity.cluster === cluster || (replacesCoordinator && desired.tokenOut?.bound)) &&
    identity.node === node
  )
    return undefined;
  return refuse(`the host is already enrolled as ${identity.node} in cluster ${identity.cluster}`, {
    next: [
      `check that this is the right host, and leave its etcd running: the quorum of ${identity.cluster} may need it`,
      `to rename ${identity.node} or reuse its host, follow ${nodeRecipes.rename}`,
      `if the host is a clone of ${identity.node}, follow ${nodeRecipes.clone}`,
    ].join('\n'),
  });
}

type Part =
  | InstallRefusal
  | { readonly kind: 'steps'; readonly steps: readonly AgentInstallStep[]; readonly kept: readonly string[] };

function packageSteps(probe: HostProbe, { source }: DesiredHostState): Part {
  const available = kindsOf(probe);
  // Another package manager would overwrite the installed files, and would not notice a downgrade.
  const inUse = available.filter(({ kind }) => probe.installed[kind] !== undefined);
  const kinds = inUse.length > 0 ? inUse : available;
  if (kinds.length === 0) {
    return refuse(`no supported package manager (apt-get, dnf or yum) found on ${probe.os.name}`, {
      next: "install the agent manually: see guides/manual-stages.md in the source tree's docs directory or in /usr/share/doc/etcd-coordinator",
    });
  }
  if (source.kind === 'repository') {
    return { kind: 'steps', steps: [{ kind: 'installFromRepository', by: kinds[0]!.by }], kept: [] };
  }
  const ofKind = kinds.flatMap((each) =>
    sortPackagesNewestFirst(source.files).filter(({ kind }) => kind === each.kind),
  );
  const fitting = ofKind.filter(({ machine }) => machine === undefined || machine === probe.machine);
  const [file] = fitting;
  if (file === undefined) return noMatchingPackage(probe, kinds[0]!.kind, ofKind);
  const { by, kind } = kinds.find((each) => each.kind === file.kind)!;
  const before = probe.installed[kind];
  const order = before === undefined ? -1 : comparePackageVersions(before, file.version);
  if (order === 0) return keptOnly([`etcd-agent ${before}`]);
  if (order > 0) {
    return refuse(`the host has etcd-agent ${before}, which is newer than ${file.version}`, {
      next: 'use the newer package; to roll back, follow "How to roll back" in the newer release\'s CHANGELOG.md',
    });
  }
  return {
    kind: 'steps',
    steps: [
      { kind: 'copy', file },
      { kind: 'install', by, file },
    ],
    kept: [],
  };
}

/**
 * Returns the package formats that the host can install, with the distribution's native format first. There can be more
 * than one, for example on a Debian host that also has dnf.
 */
function kindsOf({ programs, os }: HostProbe): { kind: PackageKind; by: Installer }[] {
  const has = (name: string) => programs.includes(name);
  const deb = has('apt-get') && has('dpkg') ? [{ kind: 'deb', by: 'apt' } as const] : [];
  const rpm = has('rpm') && has('dnf') ? [{ kind: 'rpm', by: 'dnf' } as const] : [];
  const oldRpm = has('rpm') && has('yum') && !has('dnf') ? [{ kind: 'rpm', by: 'yum' } as const] : [];
  const family = [os.id, ...os.like];
  const ownIsDeb = family.some((name) => ['debian', 'ubuntu'].includes(name));
  return ownIsDeb ? [...deb, ...rpm, ...oldRpm] : [...rpm, ...oldRpm, ...deb];
}

function noMatchingPackage(
  { os, machine }: HostProbe,
  kind: PackageKind,
  ofKind: readonly LocalPackage[],
): InstallRefusal {
  const next = { next: `add --package with an etcd-agent .${kind} file for ${machine}` };
  if (ofKind.length > 0) {
    const has = [...new Set(ofKind.map((each) => each.machine))].join(', ');
    return refuse(`the host architecture is ${machine}, but the .${kind} package is for ${has}`, next);
  }
  return refuse(`${os.name} needs a .${kind} package, but there is none`, next);
}

function tokenSteps({ status }: HostProbe, desired: DesiredHostState): Part {
  const { enrolled, tokenOut, bootstrapped, node } = desired;
  if (desired.replacesCoordinator && !enrolled && !bootstrapped) {
    const which = tokenOut === undefined ? 'new' : 'out';
    return { kind: 'steps', steps: [{ kind: 'token', which, replacesCoordinator: true }], kept: [] };
  }
  const known = status.kind === 'known' ? status : undefined;
  const has = known?.identity !== undefined;
  // Install a pending join token even on an enrolled node, because the operator created the token to re-enrol that
  // node. Skip this step if the node has already used the token.
  if (tokenOut !== undefined && !(has && tokenOut.bound)) {
    const hasToken = known?.joinToken?.node === node && known.joinToken.expiresAt === tokenOut.expiresAt;
    return hasToken
      ? keptOnly(['has the join token'])
      : { kind: 'steps', steps: [{ kind: 'token', which: 'out' }], kept: [] };
  }
  if (has && enrolled) return keptOnly(['enrolled']);
  // Report missing agent credentials only once the agent is installed, because only the agent can report whether they
  // still exist.
  if (bootstrapped && enrolled && known !== undefined) {
    return refuse(
      `${node} has lost its agent credentials but is still a member of the cluster`,
      refusalAdvice.identityLost({ node }),
    );
  }
  return { kind: 'steps', steps: [{ kind: 'token', which: 'new' }], kept: [] };
}

function keptOnly(kept: readonly string[]): Part & { kind: 'steps' } {
  return { kind: 'steps', steps: [], kept };
}

function refuse(what: string, { next }: Pick<InstallRefusal, 'next'>): InstallRefusal {
  return { kind: 'refuse', what, next };
}
