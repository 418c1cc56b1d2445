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
  const failure = sshFailure(n0, exitedWith(stderr));
  expect(failure?.parts).toMatchObject({
    exit,
    what: expect.stringContaining(what),
    next: expect.stringContaining(next),
  });
});

const proxyExit =
  'kex_exchange_identification: Connection closed by remote host\r\nConnection closed by UNKNOWN port 65535\r\n';

it.each([
  ['Host key verification failed.', 'the ssh host key of the jump host for n0 is unknown', 'fingerprint'],
  ['ann@bastion: Permission denied (publickey).', 'to the jump host for n0 failed', 'ProxyJump USER@HOST'],
  ['ssh: Could not resolve hostname bastion: Name or service not known', 'the jump host for n0', 'ProxyJump'],
  ['ssh: connect to host bastion port 22: Connection refused', 'the jump host for n0 is unreachable', 'sshd'],
])("attributes a jump host's error to that host: %s", (error, what, next) => {
  expect(sshFailure(n0, exitedWith(`${error}\r\n${proxyExit}`))?.parts).toMatchObject({
    what: expect.stringContaining(what),
    cause: expect.stringContaining(error),
    next: expect.stringContaining(next),
  });
});

it("a jump host's banner is not taken for the error of the host behind it", () => {
  const errors = 'channel 0: open failed: connect failed: No route to host\r\nstdio forwarding failed\r\n';
  const failure = sshFailure(n0, exitedWith(`Permission denied to strangers\n${errors}${proxyExit}`));
  expect(failure?.parts).toMatchObject({
    what: 'n0 is unreachable over ssh',
    cause: expect.stringMatching(/^channel 0: .* No route to host/),
  });
});

it('the advice for a changed key removes the entry that ssh has named', () => {
  const stderr =
    'Offending ED25519 key in /home/ann/my hosts:3\r\nHost key for [10.0.0.1]:2222 has changed and you have requested strict checking.\r\n';
  expect(sshFailure(n0, exitedWith(stderr))?.parts.next).toContain(
    "ssh-keygen -f '/home/ann/my hosts' -R '[10.0.0.1]:2222',",
  );
});

it('a command that loses its connection is reported as such, whatever the login scripts have printed', () => {
  for (const result of [exitedWith(''), { ...exitedWith('Could not resolve proxy\n'), stdout: 'started' }])
    expect(sshFailure(n0, result)?.parts.what).toBe('the ssh connection to n0 was lost');
});

it('the exit status of a remote command is not treated as an ssh failure', () => {
  expect(sshFailure(n0, exitedWith('E: no space', 100))).toBeUndefined();
  expect(sshFailure(n0, exitedWith('', 0))).toBeUndefined();
});

it('a missing ssh client is reported with the package to install and the --manual alternative', () => {
  const failure = sshFailure(n0, {
    kind: 'notStarted',
    code: 'ENOENT',
    message: 'x',
    stdout: '',
    stderr: '',
  });
  expect(failure?.parts.next).toContain('openssh-client');
  expect(failure?.parts.next).toContain('rerun with --manual');
});

it("under sudo, the advice says that ssh uses root's files, and its commands use them too", () => {
  const next = (stderr: string, sudoUser?: string) =>
    sshFailure({ ...n0, sudoUser }, exitedWith(stderr))?.parts.next;
  const denied = 'root@10.0.0.1: Permission denied (publickey).\n';
  const note = "ssh uses root's keys, configuration and known hosts, not those of ann";
  expect(next(denied, 'ann')).toContain(note);
  expect(next(denied, 'ann')).toContain('sudo --preserve-env=SSH_AUTH_SOCK');
  expect(next('Host key verification failed.\n', 'ann')).toMatch(
    new RegExp(`with sudo ssh -F f .*${note}$`, 's'),
  );
  expect(next('REMOTE HOST IDENTIFICATION HAS CHANGED', 'ann')).toContain('sudo ssh-keygen -R');
  expect(next(denied)).not.toContain('sudo');
});

it('a login that is closed without an error, as with /run/nologin, names that file', () => {
  expect(sshFailure(n0, exitedWith(''))?.parts).toMatchObject({
    exit: 'unreachable',
    cause: expect.stringContaining('/run/nologin'),
    next: expect.stringContaining('connect manually: ssh -F f 10.0.0.1'),
  });
  expect(sshFailure(n0, { ...exitedWith(''), stdout: 'started' })?.parts.cause).not.toContain('nologin');
});
