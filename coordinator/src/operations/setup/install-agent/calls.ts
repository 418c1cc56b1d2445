/**
 * Builds the ssh command for each step without running it, so that `--dry-run` can print the same commands that
 * a real run executes.
 */
import type { AgentInstallStep } from './plan/plan.js';
import {
  createUploadDirScript,
  diagnoseScript,
  enableAgentScript,
  installFromRepositoryScript,
  installScript,
  probeHostScript,
  probeStorageScript,
  removeUploadDirScript,
} from './scripts.js';
import { type SshCall, type SshHost, type SshSettings, sshCall, sshScriptCall } from './ssh.js';

const observeMsMax = 30_000;
const shortMsMax = 60_000;
/** Timeout for uploading the package. Allows time to send tens of megabytes over a slow link. */
const copyMsMax = 15 * 60_000;
/** Timeout for installing the package. It allows for slow mirrors and for waiting on the package manager's lock. */
const installMsMax = 15 * 60_000;

export interface HostSshCalls {
  probe(): SshCall;
  probeStorage(directories: readonly string[]): SshCall;
  createUploadDir(): SshCall;
  copy(step: AgentInstallStep & { kind: 'copy' }, directory: string): SshCall;
  install(step: AgentInstallStep & { kind: 'install' }, directory: string): SshCall;
  installFromRepository(step: AgentInstallStep & { kind: 'installFromRepository' }): SshCall;
  token(replacesCoordinator?: boolean): SshCall;
  enable(): SshCall;
  removeUploadDir(directory: string): SshCall;
  diagnose(): SshCall;
}

/**
 * Builds the ssh commands for one host. `tag` identifies this state directory's uploads, so that
 * leftovers from earlier runs can be removed. Set `sudo` if the ssh user is not root.
 */
export function buildHostSshCalls(
  host: SshHost,
  settings: SshSettings,
  tag: string,
  sudo: boolean,
): HostSshCalls {
  const asRoot = sudo ? ['sudo', '-n'] : [];
  const script = (
    text: string,
    msMax: number,
    words: readonly string[] = [],
    before: readonly string[] = [],
  ) => sshScriptCall(host, settings, { text, msMax, words, before });
  return {
    probe: () => script(probeHostScript, observeMsMax),
    probeStorage: (directories) => script(probeStorageScript, observeMsMax, directories, asRoot),
    createUploadDir: () => script(createUploadDirScript, shortMsMax, [tag]),
    // Unlike scp, this needs no sftp server and tolerates login output.
    copy: ({ file }, directory) =>
      sshCall(
        host,
        settings,
        ['env', 'LC_ALL=C', 'dd', 'bs=64k', 'status=none', `of=${directory}/etcd-agent.${file.kind}`],
        { kind: 'file', path: file.path },
        copyMsMax,
      ),
    install: ({ by, file }, directory) =>
      script(
        installScript,
        installMsMax,
        [by, directory, file.kind, file.sha256, escapeVersion(file.version)],
        asRoot,
      ),
    installFromRepository: ({ by }) => script(installFromRepositoryScript, installMsMax, [by], asRoot),
    // Pass the token on stdin, because arguments are visible to every user on the host.
    token: (replacesCoordinator) =>
      sshCall(
        host,
        settings,
        [
          ...asRoot,
          'etcd-agent',
          'enrol',
          '--token-file',
          '-',
          ...(replacesCoordinator ? ['--replace-coordinator'] : []),
        ],
        { kind: 'joinToken' },
        shortMsMax,
      ),
    enable: () => script(enableAgentScript, shortMsMax, [], asRoot),
    removeUploadDir: (directory) => script(removeUploadDirScript, shortMsMax, [directory]),
    diagnose: () => script(diagnoseScript, observeMsMax, [], asRoot),
  };
}

/**
 * Escapes `~` and `^` in a version string, because some shells treat them specially. The remote install script
 * unescapes them.
 */
function escapeVersion(version: string): string {
  return version.replaceAll('~', '%7e').replaceAll('^', '%5e');
}
