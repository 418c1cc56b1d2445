import { relative } from 'node:path';
import { expect, test } from 'vitest';
import { bareHost, units } from './testing/layouts.js';
import { conflictingDropIns, unitLinks } from './unit-files.js';

function hostWith(directory: string, files: Record<string, string>) {
  const entries = Object.entries(files).map(([name, text]) => [`${directory}/${name}`, text]);
  const { fake, host } = bareHost(Object.fromEntries(entries));
  const names = (paths: string[]) => paths.map((path) => relative(fake.path(directory), path)).sort();
  return { files: host.files, directory: fake.units, names };
}

test("only drop-ins that set etcd options or override the agent's drop-in conflict with it", async () => {
  const option = '[Service]\nEnvironment=ETCD_NAME=a';
  const { files, directory, names } = hostWith(`${units}/etcd.service.d`, {
    'options.conf': option,
    'zzz.conf': 'Nice=1',
    'priority.conf': '# ETCD_NAME\nNice=1',
    'options.conf.bak': option,
    'zz-etcd-agent.conf': option,
    '00-etcd-agent-sandbox.conf': option,
  });
  expect(names(await conflictingDropIns(files, directory))).toEqual(['options.conf', 'zzz.conf']);
});

test("a unit's links include neither unit files nor the links of other units", async () => {
  const { files, directory, names } = hostWith(units, {
    'old.service': 'unit',
    'alias.service': '->old.service',
    'a.target.requires/old.service': '->../old.service',
    'b.target.wants/sshd.service': '->../sshd.service',
    'masked.service': '->/dev/null',
  });
  expect(names(await unitLinks(files, directory, 'old.service'))).toEqual([
    'a.target.requires/old.service',
    'alias.service',
  ]);
  expect(names(await unitLinks(files, directory, 'masked.service'))).toEqual(['masked.service']);
});
