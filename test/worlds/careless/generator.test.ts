import { expect, test } from 'vitest';
import { adviceIn } from './advice.js';
import { optionsOf } from './values.js';

test('options that can reach a host or a path are never generated', () => {
  const help = [
    "--max-txn-ops '128'",
    "--enable-distributed-tracing 'false'",
    "--discovery-dial-timeout '2s'",
    "--listen-metrics-urls ''",
    "--log-outputs 'default'",
    "--wal-dir ''",
    "--future-address 'localhost:1'",
  ];
  const options = optionsOf(help.map((line) => `  ${line}`).join('\n'));
  expect(options.map(({ path }) => path.at(-1))).toEqual(['ETCD_MAX_TXN_OPS']);
});

const cli = 'coordinator --state /s';

test.each([
  [`next: ${cli} restart --pending   # why`, { kind: 'run', args: ['restart', '--pending', '--yes'] }],
  [`  next:  ${cli} status\n         ${cli} upgrade --yes`, { kind: 'run', args: ['upgrade', '--yes'] }],
  [
    `next: ${cli} apply -f c.yaml --remove a`,
    { kind: 'run', args: ['apply', '-f', 'c.yaml', '--remove', 'a', '--yes'] },
  ],
  ['next: run the same command again', { kind: 'run', args: ['defrag', '--yes'] }],
  [`next: edit c.yaml, then ${cli} apply -f c.yaml`, { kind: 'restoreFile' }],
  [`next: ${cli} install a --package FILE, then ${cli} bootstrap`, { kind: 'installAgents' }],
  [`next: ${cli} explain a`, undefined],
  [`next: ${cli} restart a --reboot`, undefined],
])('the operator understands %j', (output, advice) => {
  expect(adviceIn(output, ['defrag'])).toEqual(advice);
});
