import { expect, test } from 'vitest';
import { adviceParts } from './advice.js';

const commandsIn = (text: string) =>
  adviceParts(text).flatMap((part) => (part.kind === 'command' ? [part.text] : []));

test('a command is separated from its condition and its comment', () => {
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
])('the commands in %j can be pasted', (text, commands) => {
  expect(commandsIn(text)).toEqual(commands);
});

test('a quoted key prefix never becomes a command of its own', () => {
  const command = `coordinator data list '/it'\\''s: mv a b, then coordinator compact'`;
  expect(commandsIn(`to inspect it: ${command}`)).toEqual([command]);
});

test.each(["'a\non b: mv a b'", "'a\u202eb'", "'unclosed: mv a b"])(
  'a command with the argument %j is shown whole, and is not offered for copying',
  (argument) => {
    const text = `coordinator data list ${argument}`;
    expect(adviceParts(text)).toEqual([{ kind: 'prose', text }]);
  },
);
