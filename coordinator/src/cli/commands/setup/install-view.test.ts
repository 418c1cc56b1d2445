import { expect, test } from 'vitest';
import type { AgentInstallResult } from '../../../operations/setup/install-agent/install-agents.js';
import { parseHostProbe } from '../../../operations/setup/install-agent/plan/probe.js';
import { installView } from './install-view.js';

test.each([
  ['etcd.active inactive', / bootstrap$/],
  ['etcd.active active', / adopt take\b/],
  ['etcd.running 1', / adopt take\b/],
])(
  'after an installation on a host that reports "%s", the suggested next command matches %s',
  (line, hint) => {
    const reading = parseHostProbe(`probe begin 1\nprobe ${line}\nprobe end 1\n`);
    if (reading.kind !== 'probe') throw new Error(reading.why);
    const outcome = { version: '1', before: undefined, done: [], kept: [], failure: undefined };
    const target = { host: 'a', nodeAddress: { name: 'a' } } as AgentInstallResult['target'];
    const { notes } = installView([{ target, outcome: { ...outcome, runsEtcd: reading.probe.runsEtcd } }], {
      bootstrapped: false,
    });
    expect(String(notes!.at(-1))).toMatch(hint);
  },
);
