/** From what ssh or scp said to the error that a person needs. Pure. */
import { describeResult, type ProgramResult } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import { Failure, type FailureParts } from '../../base/failure.js';

/** ssh's own status for everything that is not the remote program's; scp's is 1 or 255. */
const sshStatus = 255;

/** A node and how a person reaches it by hand: `ssh -F FILE HOST`. */
export interface SshTarget {
  readonly node: string;
  readonly host: string;
  readonly byHand: string;
}

/** The failure of a connection, or undefined where the program on the host ran and ended by itself. */
export function sshFailure(
  reached: SshTarget,
  program: 'ssh' | 'scp',
  result: ProgramResult,
): Failure | undefined {
  if (result.kind === 'exited' && result.code === 0) return undefined;
  if (result.kind === 'exited' && program === 'ssh' && result.code !== sshStatus) return undefined;
  return new Failure({
    where: [`${reached.node} (${reached.host})`],
    ...partsOf(reached, program, result),
  });
}

/** The only place that knows OpenSSH's words, which has no codes for these. The first that fits counts. */
const words = [
  ['hostKeyChanged', /REMOTE HOST IDENTIFICATION HAS CHANGED|host key for .* has changed/i],
  ['hostKeyUnknown', /Host key verification failed|No \S+ host key is known|authenticity of host/i],
  ['loginRefused', /Permission denied|Too many authentication failures|No supported authentication/i],
  ['hostUnnamed', /Could not resolve|Name or service not known/i],
  ['noScp', /Received message too long|subsystem request failed/i],
  ['uploadDirFull', /No space left|write remote|Disk quota/i],
  // What a jump host says of the host behind it ends with its own connection closed.
  ['notReached', /forwarding failed/i],
  [
    'cut',
    /Connection closed|closed by|Broken pipe|reset by peer|lost connection|Timeout, server|kex_exchange/i,
  ],
] as const;

function partsOf(reached: SshTarget, program: string, result: ProgramResult): FailureParts {
  const { node, host } = reached;
  if (result.kind === 'notStarted') {
    const cause = result.code === 'ENOENT' ? `there is no ${program} in PATH` : result.message;
    return { exit: 'failed', what: `${program} cannot be run here`, cause, ...refusals.sshMissing() };
  }
  if (result.kind === 'timedOut') {
    const what = `${program} to ${node} took longer than ${result.timeoutMs / 1000} s`;
    return { exit: 'unreachable', what, ...refusals.sshTimedOut(reached) };
  }
  const lines = result.stderr.split(/\r?\n/).filter((line) => line.trim() !== '');
  const all = lines.join('\n');
  const cause = lines.slice(-2).join('; ').trim();
  const trouble = words.find(([, said]) => said.test(all))?.[0] ?? 'notReached';
  switch (trouble) {
    case 'hostKeyChanged': {
      const what = `the ssh host key of ${node} is not the known one`;
      return { exit: 'identity', what, ...refusals.hostKeyChanged(reached) };
    }
    case 'hostKeyUnknown': {
      const what = `the ssh host key of ${node} is not known here`;
      return { exit: 'identity', what, cause, ...refusals.hostKeyUnknown(reached) };
    }
    case 'loginRefused':
      return {
        exit: 'identity',
        what: `${node} does not let this account in by ssh`,
        cause: `${cause}; nothing is asked for here, neither a password nor a passphrase`,
        ...refusals.loginRefused(reached),
      };
    case 'hostUnnamed': {
      const what = `the name ${host} of ${node} is not known`;
      return { exit: 'unreachable', what, cause, ...refusals.hostUnnamed(reached) };
    }
    case 'noScp':
      return {
        exit: 'failed',
        what: `${node} does not take files by scp`,
        cause: `${cause}: no sftp there, or startup files of the account that print something`,
        ...refusals.noScp(),
      };
    case 'uploadDirFull': {
      const what = `the package cannot be written on ${node}`;
      return { exit: 'failed', what, cause, ...refusals.uploadDirFull(reached) };
    }
    case 'cut':
    case 'notReached':
      return {
        exit: 'unreachable',
        what:
          trouble === 'cut' ? `the ssh connection to ${node} was cut` : `${node} cannot be reached by ssh`,
        cause: cause === '' ? describeResult(program, result) : cause,
        ...refusals.sshNotReached(reached),
      };
  }
}
