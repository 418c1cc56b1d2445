import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { findForceNewCluster } from './force-new-cluster.js';
import { adoptionBackupPath, readTakeoverJournal } from './journal.js';
import { rollBackTakeover } from './roll-back-takeover.js';
import type { FakeHost } from './testing/fake-host.js';
import { fakeHost, layouts, take, units } from './testing/layouts.js';

type Files = Readonly<Record<string, string>>;

const unit = `${units}/etcd3.service`;
const manifest = 'etc/manifests/etcd.yaml';

/** `ROOT` stands for the host's root directory. */
function write(fake: FakeHost, files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(fake.path(name)), { recursive: true });
    writeFileSync(fake.path(name), text.replaceAll('ROOT', fake.root));
  }
}

async function find(files: Files): Promise<string | undefined> {
  const fake = fakeHost({ launcher: manifest in files ? 'pod' : 'etcd3.service', files: {} });
  write(fake, files);
  const { host, system } = fake.agent();
  const found = await findForceNewCluster(host, system, { launcher: fake.launcher, saved: [] });
  return found?.slice(fake.root.length + 1);
}

test.each<[string, Files]>([
  ['a flag', { [unit]: 'ExecStart=/usr/bin/etcd \\\n  --force-new-cluster \\\n  --name a' }],
  ['a flag with a value', { [unit]: 'ExecStart=/usr/bin/etcd -force-new-cluster=1' }],
  [
    "the distribution's unit",
    { 'usr/lib/systemd/system/etcd3.service': 'Environment=ETCD_FORCE_NEW_CLUSTER=t' },
  ],
  ['a drop-in', { [unit]: '', [`${unit}.d/rescue.conf`]: 'Environment="ETCD_FORCE_NEW_CLUSTER=true"' }],
  ['an environment file', { [unit]: 'EnvironmentFile=-ROOT/env', env: 'ETCD_FORCE_NEW_CLUSTER="True"' }],
  [
    'arguments in a variable',
    { [unit]: 'EnvironmentFile=ROOT/env', env: 'DAEMON_ARGS="--force-new-cluster"' },
  ],
  [
    'a YAML file',
    { [unit]: 'ExecStart=/bin/etcd --config-file ROOT/yml', yml: 'force-new-cluster: yes # once' },
  ],
  [
    'a JSON file that a variable names',
    {
      [unit]: 'EnvironmentFile=ROOT/env',
      env: 'ETCD_CONFIG_FILE=ROOT/json',
      json: '{"force-new-cluster":true}',
    },
  ],
  [
    'a file that a wrapper includes',
    {
      [unit]: 'ExecStart=ROOT/run.sh',
      'run.sh': '#!/bin/sh\n. ROOT/env',
      env: 'export ETCD_FORCE_NEW_CLUSTER=1',
    },
  ],
  ["a pod's command", { [manifest]: 'command:\n- etcd\n- --force-new-cluster\n' }],
  ["a pod's environment", { [manifest]: 'env:\n- name: ETCD_FORCE_NEW_CLUSTER\n  value: "true"\n' }],
  ["a pod's YAML file", { [manifest]: '- --config-file\n- ROOT/yml\n', yml: 'force-new-cluster: true' }],
])('force-new-cluster is found in %s', async (_, files) => {
  expect(await find(files)).toBe(Object.keys(files).at(-1));
});

test.each<[string, Files]>([
  [
    'is false',
    { [unit]: 'ExecStart=/bin/etcd --force-new-cluster=false\nEnvironment=ETCD_FORCE_NEW_CLUSTER=' },
  ],
  ['is commented out', { [unit]: 'EnvironmentFile=ROOT/env', env: '#ETCD_FORCE_NEW_CLUSTER="true"' }],
  ['is unset', { [unit]: 'UnsetEnvironment=ETCD_FORCE_NEW_CLUSTER ETCD_NAME' }],
  [
    'is only in a log',
    { [unit]: 'ExecStart=/bin/etcd --log-outputs ROOT/log', log: '"force-new-cluster":true' },
  ],
  [
    'is in a unit file that another hides',
    { [unit]: '', 'lib/systemd/system/etcd3.service': '--force-new-cluster' },
  ],
])('force-new-cluster is ignored if it %s', async (_, files) => {
  expect(await find(files)).toBeUndefined();
});

test.each<[keyof typeof layouts, string, boolean]>([
  ['etcd.service with a YAML etcd.conf and drop-ins', `${units}/etcd.service.d/override.conf`, true],
  ['a static pod', manifest, true],
  ['another unit with a separate WAL, next to a masked etcd.service', unit, false],
])(
  'after a takeover of %s, a rollback waits until the option is removed',
  async (layout, name, isReplaced) => {
    const fake = fakeHost(layouts[layout]);
    await take(fake);
    const { host, system } = fake.agent();
    const journal = (await readTakeoverJournal(host))!;
    const path = isReplaced ? adoptionBackupPath(host, fake.path(name)) : fake.path(name);
    writeFileSync(path, 'ETCD_FORCE_NEW_CLUSTER=true');
    await expect(rollBackTakeover(host, system, journal)).rejects.toThrow(`force-new-cluster from ${path}`);
    expect([fake.running, fake.boot()]).toEqual([undefined, false]);
    writeFileSync(path, '');
    await rollBackTakeover(host, system, journal);
    expect(await readTakeoverJournal(host)).toBeUndefined();
  },
);
