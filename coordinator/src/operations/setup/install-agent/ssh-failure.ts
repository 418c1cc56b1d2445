/** Translates ssh errors into actionable messages. Performs no I/O. */

import { describeProgramResult, type ProgramResult } from '@etcd-agent/platform';
import { manualInstallAdvice } from '../../../base/advice/refusals.js';
import { rerunToResumeAdvice } from '../../../base/advice/retry.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { Failure, type FailureDetails } from '../../../base/failure.js';

/** The exit status that ssh uses for its own errors. */
const sshStatus = 255;

/** A node and the command for connecting to it manually, such as `ssh -F FILE HOST`. */
export interface SshTarget {
  readonly node: string;
  readonly host: string;
  readonly byHand: string;
  /** Set under sudo, where ssh uses root's keys, configuration and known hosts instead of this user's. */
  readonly sudoUser?: string | undefined;
}

/** Returns a Failure if the ssh connection failed, or undefined if the remote command ran to completion. */
export function sshFailure(target: SshTarget, result: ProgramResult): Failure | undefined {
  if (result.kind === 'exited' && result.code !== sshStatus) return undefined;
  const parts = partsOf(target, result);
  const next = [parts.next, ...sudoAdvice(target, result)].join('\n');
  return new Failure({ where: [`${target.node} (${target.host})`], ...parts, next });
}

function sudoAdvice({ sudoUser }: SshTarget, result: ProgramResult): string[] {
  const problem = problemOf(result);
  if (sudoUser === undefined || !['loginRefused', 'hostKeyUnknown', 'hostUnnamed'].includes(problem))
    return [];
  const note = `under sudo, ssh uses root's keys, configuration and known hosts, not those of ${sudoUser}`;
  if (problem !== 'loginRefused') return [note];
  return [
    note,
    `to use the ssh-agent of ${sudoUser}, run the command with sudo --preserve-env=SSH_AUTH_SOCK`,
  ];
}

/**
 * Patterns for classifying ssh failures. They match on the message text, because OpenSSH uses the same exit code for
 * all of these failures. The first match wins.
 */
const errorPatterns = [
  ['hostKeyChanged', /REMOTE HOST IDENTIFICATION HAS CHANGED|host key for .* has changed/i],
  ['hostKeyUnknown', /Host key verification failed|No \S+ host key is known|authenticity of host/i],
  ['loginRefused', /Permission denied \(|Too many authentication failures|No supported authentication/i],
  ['hostUnnamed', /Could not resolve|Name or service not known/i],
  // This pattern must come before the `cut` pattern, because ssh also prints "Connection closed" when a jump host is
  // unreachable or cannot forward.
  ['notReached', /forwarding failed|ssh: connect to host/i],
  [
    'cut',
    /Connection closed|closed by|Broken pipe|reset by peer|lost connection|Timeout, server|kex_exchange/i,
  ],
] as const;

/** ssh prints this after the error of the second ssh process that connects to a jump host. */
const proxyExitPattern = /^(kex|ssh)_exchange_identification: |^Connection closed by UNKNOWN port/;

function partsOf(target: SshTarget, result: ProgramResult): FailureDetails {
  const { node, host, sudoUser } = target;
  const sudo = sudoUser === undefined ? '' : 'sudo ';
  const byHand = `${sudo}${target.byHand}`;
  if (result.kind === 'notStarted') {
    return {
      exit: 'failed',
      what: 'cannot run ssh',
      cause: result.code === 'ENOENT' ? 'ssh was not found in PATH' : result.message,
      next: `install openssh-client (openssh-clients), ${manualInstallAdvice}`,
    };
  }
  if (result.kind === 'timedOut') {
    const what = `ssh to ${node} timed out after ${result.timeoutMs / 1000} s`;
    return {
      exit: 'unreachable',
      what,
      next: `check the host with ${byHand}, then ${rerunToResumeAdvice}`,
    };
  }
  const lines = result.stderr.split(/\r?\n/).filter((line) => line.trim() !== '');
  const errors = lines.filter((line) => !proxyExitPattern.test(line));
  const cause = (errors.length > 0 ? errors : lines).slice(-2).join('; ').trim();
  const hasProxyFailed = errors.length > 0 && errors.length < lines.length;
  const isJumpHost = hasProxyFailed && !result.stderr.includes('forwarding failed');
  const subject = isJumpHost ? `the jump host for ${node}` : node;
  // sshd sends the text of /run/nologin as a banner, which our log level omits.
  if (result.kind === 'exited' && result.stdout === '' && cause === '')
    return {
      exit: 'unreachable',
      what: `the ssh connection to ${node} was lost`,
      cause:
        'either the connection dropped, or the host is booting or shutting down, when /run/nologin blocks every user except root',
      next: `to see the host's message, connect manually: ${byHand}; then ${rerunToResumeAdvice}`,
    };
  const problem = problemOf(result);
  switch (problem) {
    case 'hostKeyChanged':
      return {
        exit: 'identity',
        what: `the ssh host key of ${subject} has changed`,
        cause:
          'the host was reinstalled, another host has its address, or the connection is being intercepted',
        next: `find out why the key changed; if the host was reinstalled: ${sudo}${removeKeyCommand(host, result.stderr)}, connect once with ${byHand}, then ${rerunToResumeAdvice}`,
      };
    case 'hostKeyUnknown':
      return {
        exit: 'identity',
        what: `the ssh host key of ${subject} is unknown`,
        cause,
        next: `connect once with ${byHand} and verify the fingerprint, then ${rerunToResumeAdvice}`,
      };
    case 'loginRefused': {
      const setUser = isJumpHost ? "set the jump host's user with ProxyJump USER@HOST" : 'pass --user NAME';
      return {
        exit: 'identity',
        what: `ssh authentication to ${subject} failed`,
        // Our options do not reach the jump host's ssh process, so its banner precedes the error.
        cause: `${isJumpHost ? errors.at(-1) : cause}; password and passphrase prompts are disabled`,
        next: `load your key with ssh-add (ssh-add -l lists loaded keys), ${setUser}, or try connecting manually: ${byHand}; then ${rerunToResumeAdvice}`,
      };
    }
    case 'hostUnnamed':
      return {
        exit: 'unreachable',
        what: `cannot resolve ${isJumpHost ? 'the name of the jump host' : `host name ${host}`} for ${node}`,
        cause,
        next: isJumpHost
          ? `check the DNS record, and ProxyJump in your ssh configuration; then ${rerunToResumeAdvice}`
          : `check the DNS record, and the address of ${node} in the topology file\nif ssh must use another name, pass --host ${node}=HOST, or add a Host entry to your ssh configuration`,
      };
    case 'cut':
    case 'notReached':
      return {
        exit: 'unreachable',
        what:
          problem === 'cut' ? `the ssh connection to ${node} was lost` : `${subject} is unreachable over ssh`,
        cause: cause === '' ? describeProgramResult('ssh', { ...result, stdout: '' }) : cause,
        next: `check that sshd is running and try connecting manually: ${byHand}; then ${rerunToResumeAdvice}`,
      };
  }
}

function problemOf({ stdout, stderr }: ProgramResult): (typeof errorPatterns)[number][0] {
  // Output proves that the login succeeded. A command that loses a shared connection prints no error.
  if (stdout !== '' || stderr.trim() === '') return 'cut';
  return errorPatterns.find(([, pattern]) => pattern.test(stderr))?.[0] ?? 'notReached';
}

/** Takes the entry from ssh's error, because a jump host, an alias or a port makes it differ from the destination. */
function removeKeyCommand(host: string, stderr: string): string {
  const name = /host key for (\S+) has changed/i.exec(stderr)?.[1] ?? host;
  const file = /^Offending \S+ key in (.+):\d+\r?$/m.exec(stderr)?.[1];
  return ['ssh-keygen', ...(file === undefined ? [] : ['-f', file]), '-R', name].map(shellQuote).join(' ');
}
