/** The programs and privileges that a test can declare with `needs`. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ansiblePlaybook, installAnsible } from '../support/ansible.js';
import { installCondaProgram } from '../support/conda-program.js';
import { type EtcdVersion, etcdVersions, hasEtcdctl } from '../support/etcd-binaries.js';
import { repoRoot } from '../support/programs.js';
import { hasRelease } from '../support/releases.js';
import { chromiumBinary } from '../worlds/browser/chromium.js';
import {
  controllerManager,
  helm,
  helmVersion,
  kubeApiserver,
  kubeadmBinary,
  kubectl,
  kubernetesVersion,
} from '../worlds/kubernetes/binary.js';
import { cfssl, legacyEtcd, legacyVersion } from '../worlds/legacy/binary.js';
import { prometheusBinary } from '../worlds/prometheus/binaries.js';
import { s3ToolBinary } from '../worlds/s3/binaries.js';
import { busybox, elReleases, installElLibraries } from '../worlds/userland/parts.js';

interface Installable {
  /** The tool is installed if all these files exist. */
  readonly files: readonly string[];
  /** What the installation requires. */
  readonly requires: string;
  install(): unknown;
}

export const installableTools = {
  ansible: { files: [ansiblePlaybook], requires: 'Python 3.11 or later, with venv', install: installAnsible },
  chromium: {
    files: [chromiumBinary()],
    requires: 'apt and a Debian mirror',
    install: () => import('../worlds/browser/install.js'),
  },
  'el-glibc': {
    files: [busybox, ...elReleases.map(({ libraries }) => libraries)],
    requires: 'micromamba, apt and a Debian mirror',
    install: installElLibraries,
  },
  'etcd 3.2': fromConda(`etcd=${legacyVersion}`, 'etcd', legacyEtcd),
  helm: fromConda(`kubernetes-helm=${helmVersion}`, 'helm', helm, 'version'),
  'kube-apiserver': fromConda(`kubernetes-server=${kubernetesVersion}`, 'kube-apiserver', kubeApiserver),
  'kube-controller-manager': fromConda(
    `kubernetes-server=${kubernetesVersion}`,
    'kube-controller-manager',
    controllerManager,
  ),
  kubectl: fromConda(`kubernetes-client=${kubernetesVersion}`, 'kubectl', kubectl, '--help'),
  kubeadm: fromConda(`kubernetes-node=${kubernetesVersion}`, 'kubeadm', kubeadmBinary, 'version'),
  prometheus: {
    files: [prometheusBinary('promtool'), prometheusBinary('prometheus-alertmanager')],
    requires: 'apt and a Debian mirror',
    install: () => import('../worlds/prometheus/install.js'),
  },
  s3: {
    files: [s3ToolBinary('weed'), s3ToolBinary('age'), s3ToolBinary('rclone')],
    requires: 'micromamba',
    install: () => import('../worlds/s3/install.js'),
  },
} satisfies Record<string, Installable>;

export type InstallableTool = keyof typeof installableTools;
export type TestPrerequisite =
  InstallableTool | 'root' | 'cfssl' | 'etcdctl' | `etcd ${EtcdVersion}` | `release ${string}`;

export function isInstallable(name: string): name is InstallableTool {
  return Object.hasOwn(installableTools, name);
}

export function isInstalled(tool: InstallableTool): boolean {
  return installableTools[tool].files.every((file) => existsSync(file));
}

/** Installs the tool if necessary. @returns the reason why it is unavailable, or undefined */
export function ensurePrerequisite(tool: TestPrerequisite): string | undefined {
  if (isInstallable(tool)) return install(tool);
  if (tool === 'root') return process.getuid?.() === 0 ? undefined : 'the tests do not run as root';
  if (tool === 'cfssl') return existsSync(cfssl) ? undefined : 'the setup did not install cfssl';
  if (tool === 'etcdctl') return hasEtcdctl ? undefined : "etcdctl is missing from etcd's directory";
  const [kind, version] = tool.split(' ') as [string, string];
  if (kind === 'release') return hasRelease(version) ? undefined : `the Git history lacks commit ${version}`;
  return etcdVersions.includes(version as EtcdVersion) ? undefined : `the setup did not install ${tool}`;
}

function install(tool: InstallableTool): string | undefined {
  if (isInstalled(tool)) return undefined;
  const installer = [process.execPath, join(repoRoot, 'test/dist/tools/install.js'), tool];
  spawnSync('flock', [join(repoRoot, '.cache', 'tools.lock'), ...installer], { stdio: 'inherit' });
  return isInstalled(tool)
    ? undefined
    : `cannot install ${tool}, which requires ${installableTools[tool].requires}`;
}

function fromConda(spec: string, program: string, path: string, probe?: string): Installable {
  return {
    files: [path],
    requires: 'micromamba',
    install: () => installCondaProgram(spec, program, path, probe),
  };
}
