import type { RunningEtcd } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { goRuntimeWarnings } from './go-runtime.js';

const dropIns = '/etc/systemd/system/etcd.service.d';

test.each<[RunningEtcd['files'][number]['role'], string, string, string[]]>([
  [
    'unit',
    '/etc/systemd/system/etcd3.service',
    'Environment="GOMAXPROCS=2" GOGC=50',
    ['GOMAXPROCS=2', 'GOGC=50'],
  ],
  [
    'unit',
    '/lib/systemd/system/etcd.service',
    'ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd"',
    [],
  ],
  ['unit', `${dropIns}/moved.conf`, 'Environment=ETCD_NAME=a GOTRACEBACK=all', ['GOTRACEBACK=all']],
  ['unit', `${dropIns}/stays.conf`, 'Environment=GOMAXPROCS=2', []],
  ['environment', '/etc/etcd.env', '# GOGC=1\nGODEBUG="a=1,b=2"\nSECRET=x\n', ['GODEBUG=a=1,b=2']],
  ['manifest', '/etc/etcd.yaml', 'env:\n- name: GOMEMLIMIT\n  value: "2GiB"\n', ['GOMEMLIMIT=2GiB']],
])(
  'adopting an existing etcd warns about any Go runtime variables that would be lost from its %s file %s',
  async (role, path, text, lost) => {
    const warnings = await goRuntimeWarnings(
      { readText: async () => text },
      [{ path, role, isChanged: false }],
      [`${dropIns}/moved.conf`],
    );
    expect(warnings.map((each) => /Environment=(\S+)/.exec(each)![1])).toEqual(lost);
  },
);

test.each([
  ['/etc/systemd/system/etcd3.service', true],
  [`${dropIns}/moved.conf`, true],
  [`${dropIns}/stays.conf`, false],
  ['/etc/systemd/system/etcd.service', false],
])('an adoption warns that the OOM score in %s would be lost: %s', async (path, isLost) => {
  const warnings = await goRuntimeWarnings(
    { readText: async () => '[Service]\nOOMScoreAdjust=-999\n' },
    [{ path, role: 'unit', isChanged: false }],
    [`${dropIns}/moved.conf`],
  );
  expect(warnings).toEqual(isLost ? [expect.stringContaining('add OOMScoreAdjust=-999 under')] : []);
});
