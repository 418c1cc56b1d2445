import { expect, test } from 'vitest';
import { adviceParts } from './advice.js';

const commandsIn = (text: string) =>
  adviceParts(text).flatMap((part) => (part.kind === 'command' ? [part.text] : []));

test('advice text is split into the leading condition, the shell command and its trailing comment', () => {
  expect(adviceParts('if the data is lost: coordinator recover --dry-run   # changes nothing')).toEqual([
    { kind: 'prose', text: 'if the data is lost:' },
    { kind: 'command', text: 'coordinator recover --dry-run' },
    { kind: 'comment', text: 'changes nothing' },
  ]);
});

test.each([
  ["coordinator --state '/a, b; c   # d' status", ["coordinator --state '/a, b; c   # d' status"]],
  ["'/my src/.bin/coordinator' status", ["'/my src/.bin/coordinator' status"]],
  ['for details: /src/.bin/coordinator explain a', ['/src/.bin/coordinator explain a']],
  ['on a: ls -la /var/lib/etcd; dmesg | tail', ['ls -la /var/lib/etcd; dmesg | tail']],
  ['on a: ps -C etcd -o pid,user   # stop it', ['ps -C etcd -o pid,user']],
  ['on a: df -h\non b: df -h /b', ['df -h', 'df -h /b']],
  ['set mode: heal, then coordinator apply -f FILE; or wait 24 hours', ['coordinator apply -f FILE']],
  [
    'if so: coordinator token a, enrol it, then coordinator bootstrap',
    ['coordinator token a', 'coordinator bootstrap'],
  ],
  [
    'eval "$(coordinator env)"; ETCDCTL_USER=root etcdctl user add a',
    ['eval "$(coordinator env)"; ETCDCTL_USER=root etcdctl user add a'],
  ],
  ['on a: install the version that the others run (see coordinator status)', []],
  ['etcd then restarts automatically', []],
])('only the shell commands in the advice text %j are offered for copying', (text, commands) => {
  expect(commandsIn(text)).toEqual(commands);
});

test('a quoted argument that looks like another command stays part of the command that contains it', () => {
  const command = `coordinator data list '/it'\\''s: mv a b, then coordinator compact'`;
  expect(commandsIn(`to inspect it: ${command}`)).toEqual([command]);
});

test.each(["'a\non b: mv a b'", "'a\u202eb'", "'unclosed: mv a b"])(
  'a command with the unsafe or unclosed argument %j is shown as plain text, and is not offered for copying',
  (argument) => {
    const text = `coordinator data list ${argument}`;
    expect(adviceParts(text)).toEqual([{ kind: 'prose', text }]);
  },
);
