/** The programs and privileges that a test can declare with `needs`. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ansiblePlaybook, installAnsible } from '../support/ansible.js';
import { installCondaProgram } from '../support/conda-program.js';
import { type EtcdVersion, etcdVersions } from '../support/etcd-binaries.js';
import { root } from '../support/programs.js';
import { hasRelease } from '../support/releases.js';
import { chromiumProgram } from '../worlds/browser/chromium.js';
import {
  controllerManager,
  kubeApiserver,
  kubeadmProgram,
  kubectl,
  kubernetesVersion,
} from '../worlds/kubernetes/binary.js';
import { legacyEtcd, legacyVersion } from '../worlds/legacy/binary.js';
import { prometheusProgram } from '../worlds/prometheus/programs.js';
import { s3Program } from '../worlds/s3/programs.js';
import { busybox, elReleases, installElLibraries } from '../worlds/userland/parts.js';

interface Installable {
  /** The tool is installed if all these files exist. */
  readonly files: readonly string[];
  /** What the installation requires. */
  readonly requires: string;
  install(): unknown;
}

export const installables = {
  ansible: { files: [ansiblePlaybook], requires: 'Python 3.11 with venv', install: installAnsible },
  chromium: {
    files: [chromiumProgram()],
    requires: 'apt and a Debian mirror',
    install: () => import('../worlds/browser/install.js'),
  },
  'el-glibc': {
    files: [busybox, ...elReleases.map(({ libraries }) => libraries)],
    requires: 'micromamba, apt and a Debian mirror',
    install: installElLibraries,
  },
  'etcd 3.2': fromConda(`etcd=${legacyVersion}`, 'etcd', legacyEtcd),
  'kube-apiserver': fromConda(`kubernetes-server=${kubernetesVersion}`, 'kube-apiserver', kubeApiserver),
  'kube-controller-manager': fromConda(
    `kubernetes-server=${kubernetesVersion}`,
    'kube-controller-manager',
    controllerManager,
  ),
  kubectl: fromConda(`kubernetes-client=${kubernetesVersion}`, 'kubectl', kubectl, '--help'),
  kubeadm: fromConda(`kubernetes-node=${kubernetesVersion}`, 'kubeadm', kubeadmProgram, 'version'),
  prometheus: {
    files: [prometheusProgram('promtool')],
    requires: 'apt and a Debian mirror',
    install: () => import('../worlds/prometheus/install.js'),
  },
  s3: {
    files: [s3Program('weed'), s3Program('age'), s3Program('rclone')],
    requires: 'micromamba',
    install: () => import('../worlds/s3/install.js'),
  },
} satisfies Record<string, Installable>;

export type InstallableTool = keyof typeof installables;
export type Tool = InstallableTool | 'root' | `etcd ${EtcdVersion}` | `release ${string}`;

export function isInstallable(name: string): name is InstallableTool {
  return Object.hasOwn(installables, name);
}

export function isInstalled(tool: InstallableTool): boolean {
  return installables[tool].files.every((file) => existsSync(file));
}

/** Installs the tool if necessary. @returns the reason why it is unavailable, or undefined */
export function provide(tool: Tool): string | undefined {
  if (isInstallable(tool)) return install(tool);
  if (tool === 'root') return process.getuid?.() === 0 ? undefined : 'the tests do not run as root';
  const [kind, version] = tool.split(' ') as [string, string];
  if (kind === 'release') return hasRelease(version) ? undefined : `the Git history lacks commit ${version}`;
  return etcdVersions.includes(version as EtcdVersion) ? undefined : `the setup did not install ${tool}`;
}

function install(tool: InstallableTool): string | undefined {
  if (isInstalled(tool)) return undefined;
  const installer = [process.execPath, join(root, 'test/dist/tools/install.js'), tool];
  spawnSync('flock', [join(root, '.cache', 'tools.lock'), ...installer], { stdio: 'inherit' });
  return isInstalled(tool)
    ? undefined
    : `cannot install ${tool}, which requires ${installables[tool].requires}`;
}

function fromConda(spec: string, program: string, path: string, probe?: string): Installable {
  return {
    files: [path],
    requires: 'micromamba',
    install: () => installCondaProgram(spec, program, path, probe),
  };
}
