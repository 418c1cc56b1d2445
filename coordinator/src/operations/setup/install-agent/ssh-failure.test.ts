/** Tests how ssh errors map to coordinator messages and exit codes. */
import { expect, it } from 'vitest';
import { sshFailure } from './ssh-failure.js';

const n0 = { node: 'n0', host: '10.0.0.1', byHand: 'ssh -F f 10.0.0.1' };
const exitedWith = (stderr: string, code = 255) => ({ kind: 'exited', code, stdout: '', stderr }) as const;

it.each([
  [
    'No ED25519 host key is known for 10.0.0.1 and you have requested strict checking.\nHost key verification failed.\n',
    'identity',
    'host key of n0 is unknown',
    'fingerprint',
  ],
  [
    '@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @\nHost key verification failed.\n',
    'identity',
    'host key of n0 has changed',
    'ssh-keygen -R',
  ],
  [
    'ann@10.0.0.1: Permission denied (publickey,password).\n',
    'identity',
    'authentication to n0 failed',
    'ssh-add',
  ],
  [
    'ssh: connect to host 10.0.0.1 port 22: Connection refused\n',
    'unreachable',
    'unreachable over ssh',
    'sshd is running',
  ],
  [
    'ssh: connect to host 10.0.0.1 port 22: Connection timed out\n',
    'unreachable',
    'unreachable over ssh',
    'ssh -F f 10.0.0.1',
  ],
  [
    'ssh: Could not resolve hostname n0: Name or service not known\n',
    'unreachable',
    'cannot resolve',
    '--host n0=',
  ],
  ['Connection to 10.0.0.1 closed by remote host.\n', 'unreachable', 'was lost', 'again'],
  [
    'channel 0: open failed: connect failed: Connection refused\nstdio forwarding failed\nConnection closed by UNKNOWN port 65535\n',
    'unreachable',
    'unreachable over ssh',
    'sshd',
  ],
  ['Timeout, server 10.0.0.1 not responding.\n', 'unreachable', 'was lost', 'again'],
])('classifies the ssh error: %s', (stderr, exit, what, next) => {
  const failure = sshFailure(n0, 'ssh', exitedWith(stderr));
  expect(failure?.parts).toMatchObject({
    exit,
    what: expect.stringContaining(what),
    next: expect.stringContaining(next),
  });
});

it.each([
  ['scp: Connection closed\n', 'unreachable', 'was lost'],
  ['scp: write remote "/var/tmp/x": Failure\n', 'failed', 'cannot write'],
  ['scp: Received message too long 1416392805\n', 'failed', 'cannot copy files'],
])('classifies the scp error: %s', (stderr, exit, what) => {
  const failure = sshFailure(n0, 'scp', exitedWith(stderr, 1));
  expect(failure?.parts).toMatchObject({ exit, what: expect.stringContaining(what) });
});

it('the exit status of a remote command is not treated as an ssh failure', () => {
  expect(sshFailure(n0, 'ssh', exitedWith('E: no space', 100))).toBeUndefined();
  expect(sshFailure(n0, 'ssh', exitedWith('', 0))).toBeUndefined();
});

it('a missing ssh client is reported with the package to install and the --manual alternative', () => {
  const failure = sshFailure(n0, 'ssh', {
    kind: 'notStarted',
    code: 'ENOENT',
    message: 'x',
    stdout: '',
    stderr: '',
  });
  expect(failure?.parts.next).toContain('openssh-client');
  expect(failure?.parts.next).toContain('rerun with --manual');
});
