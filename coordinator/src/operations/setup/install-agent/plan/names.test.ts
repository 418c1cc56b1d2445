/** Package names and versions must be interpreted the same way as by dpkg and rpm. */

import { comparePackageVersions } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { parsePackageFileName } from './package-name.js';

it.each([
  ['etcd-agent_0.1.0_amd64.deb', { kind: 'deb', version: '0.1.0', machine: 'x86_64' }],
  ['etcd-agent_0.1.0~rc1-1_arm64.deb', { kind: 'deb', version: '0.1.0~rc1-1', machine: 'aarch64' }],
  ['etcd-agent_0.1.0_all.deb', { kind: 'deb', version: '0.1.0', machine: undefined }],
  ['etcd-agent-0.1.0-1.x86_64.rpm', { kind: 'rpm', version: '0.1.0-1', machine: 'x86_64' }],
  ['etcd-agent-0.1.0-1.el8.noarch.rpm', { kind: 'rpm', version: '0.1.0-1.el8', machine: undefined }],
])('parses %s', (name, expected) => {
  expect(parsePackageFileName(name)).toEqual(expected);
});

it.each([
  'etcd-coordinator_0.1.0_amd64.deb',
  'agent.deb',
  'etcd-agent_$(id)_amd64.deb',
  "etcd-agent_0.1.0'_amd64.deb",
  'etcd-agent-0.1.0.rpm',
])('rejects %s as an agent package name', (name) => {
  expect(parsePackageFileName(name)).toBeUndefined();
});

it('versions are ordered numerically, with prereleases before their release', () => {
  const ordered = [
    '0.1.0~rc1',
    '0.1.0~rc2',
    '0.1.0',
    '0.1.0-1',
    '0.1.0-1.el8',
    '0.1.0-2',
    '0.1.1',
    '0.2.0',
    '0.3.0-1',
    '0.3.0+20270102033402.gffffffff-1',
    '0.3.0+20270102033402.gffffffff.dirty-1',
    '0.3.0+20270102033403.g00000000-1',
    '0.10.0',
    '1.0',
  ];
  for (const [at, version] of ordered.entries()) {
    expect(comparePackageVersions(version, version)).toBe(0);
    for (const later of ordered.slice(at + 1)) {
      expect(comparePackageVersions(version, later), `${version} < ${later}`).toBeLessThan(0);
      expect(comparePackageVersions(later, version), `${later} > ${version}`).toBeGreaterThan(0);
    }
  }
});
