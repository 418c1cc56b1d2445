/** Translates ssh and scp errors into actionable messages. Performs no I/O. */
import { describeProgramResult, type ProgramResult } from '@etcd-agent/platform';
import { manualInstallAdvice } from '../../../base/advice/refusals.js';
import { rerunToResumeAdvice } from '../../../base/advice/retry.js';
import { Failure, type FailureDetails } from '../../../base/failure.js';

/** The exit status that ssh uses for its own errors. scp uses 1 or 255. */
const sshStatus = 255;

/** A node and the command for connecting to it manually, such as `ssh -F FILE HOST`. */
export interface SshTarget {
  readonly node: string;
  readonly host: string;
  readonly byHand: string;
}

/** Returns a Failure if the ssh connection failed, or undefined if the remote command ran to completion. */
export function sshFailure(
  target: SshTarget,
  program: 'ssh' | 'scp',
  result: ProgramResult,
): Failure | undefined {
  if (result.kind === 'exited' && result.code === 0) return undefined;
  if (result.kind === 'exited' && program === 'ssh' && result.code !== sshStatus) return undefined;
  return new Failure({
    where: [`${target.node} (${target.host})`],
    ...partsOf(target, program, result),
  });
}

/**
 * Patterns for classifying ssh failures. They match on the message text, because OpenSSH uses the same exit code for
 * all of these failures. The first match wins.
 */
const errorPatterns = [
  ['hostKeyChanged', /REMOTE HOST IDENTIFICATION HAS CHANGED|host key for .* has changed/i],
  ['hostKeyUnknown', /Host key verification failed|No \S+ host key is known|authenticity of host/i],
  ['loginRefused', /Permission denied|Too many authentication failures|No supported authentication/i],
  ['hostUnnamed', /Could not resolve|Name or service not known/i],
  ['noScp', /Received message too long|subsystem request failed/i],
  ['uploadDirFull', /No space left|write remote|Disk quota/i],
  // This pattern must come before the `cut` pattern, because ssh also prints "Connection closed" when forwarding
  // through a jump host fails.
  ['notReached', /forwarding failed/i],
  [
    'cut',
    /Connection closed|closed by|Broken pipe|reset by peer|lost connection|Timeout, server|kex_exchange/i,
  ],
] as const;

function partsOf(target: SshTarget, program: string, result: ProgramResult): FailureDetails {
  const { node, host } = target;
  if (result.kind === 'notStarted') {
    const cause = result.code === 'ENOENT' ? `${program} was not found in PATH` : result.message;
    return {
      exit: 'failed',
      what: `cannot run ${program}`,
      cause,
      next: `install openssh-client (openssh-clients), ${manualInstallAdvice}`,
    };
  }
  if (result.kind === 'timedOut') {
    const what = `${program} to ${node} timed out after ${result.timeoutMs / 1000} s`;
    return {
      exit: 'unreachable',
      what,
      next: `check the host with ${target.byHand}, then ${rerunToResumeAdvice}`,
    };
  }
  const lines = result.stderr.split(/\r?\n/).filter((line) => line.trim() !== '');
  const all = lines.join('\n');
  const cause = lines.slice(-2).join('; ').trim();
  const problem = errorPatterns.find(([, pattern]) => pattern.test(all))?.[0] ?? 'notReached';
  switch (problem) {
    case 'hostKeyChanged': {
      const what = `the ssh host key of ${node} has changed`;
      return {
        exit: 'identity',
        what,
        cause:
          'the host was reinstalled, another host has its address, or the connection is being intercepted',
        next: `find out why the key changed; if the host was reinstalled: ssh-keygen -R ${target.host}, connect once with ${target.byHand}, then ${rerunToResumeAdvice}`,
      };
    }
    case 'hostKeyUnknown': {
      const what = `the ssh host key of ${node} is unknown`;
      return {
        exit: 'identity',
        what,
        cause,
        next: `connect once with ${target.byHand} and verify the fingerprint, then ${rerunToResumeAdvice}`,
      };
    }
    case 'loginRefused':
      return {
        exit: 'identity',
        what: `ssh authentication to ${node} failed`,
        cause: `${cause}; password and passphrase prompts are disabled`,
        next: `load your key with ssh-add (ssh-add -l lists loaded keys), pass --user NAME, or try connecting manually: ${target.byHand}; then ${rerunToResumeAdvice}`,
      };
    case 'hostUnnamed': {
      const what = `cannot resolve host name ${host} for ${node}`;
      return {
        exit: 'unreachable',
        what,
        cause,
        next: `check the DNS record, and the address of ${target.node} in the topology file\nif ssh must use another name, pass --host ${target.node}=HOST, or add a Host entry to your ssh configuration`,
      };
    }
    case 'noScp':
      return {
        exit: 'failed',
        what: `cannot copy files to ${node} with scp`,
        cause: `${cause}; either sftp is unavailable or the account's shell startup files print output`,
        next: `fix scp access, use --repo to avoid copying files, ${manualInstallAdvice}`,
      };
    case 'uploadDirFull': {
      const what = `cannot write the package file on ${node}`;
      return {
        exit: 'failed',
        what,
        cause,
        next: `free up space in /var/tmp on ${target.node}, then ${rerunToResumeAdvice}`,
      };
    }
    case 'cut':
    case 'notReached':
      return {
        exit: 'unreachable',
        what:
          problem === 'cut' ? `the ssh connection to ${node} was lost` : `${node} is unreachable over ssh`,
        cause: cause === '' ? describeProgramResult(program, result) : cause,
        next: `check that sshd is running and try connecting manually: ${target.byHand}; then ${rerunToResumeAdvice}`,
      };
  }
}
