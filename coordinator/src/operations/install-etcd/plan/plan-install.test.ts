import type { EtcdInstallation } from '@etcd-agent/protocol';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import {
  decideEtcdInstall,
  describeInstallDecision,
  type EtcdInstallSource,
  findArchitectureMismatches,
  needsEtcdInstall,
} from './plan-install.js';

const sha256 = 'ab'.repeat(32);
const fromPackage: EtcdInstallSource = { from: 'package' };
const fromFile: EtcdInstallSource = { from: 'file', sha256 };
const directory = '/usr/local/lib/etcd-agent/etcd';

/** A Debian host without etcd, with the overrides in `change` applied. */
function bare(change: Partial<EtcdInstallation> = {}): EtcdInstallation {
  return {
    etcd: { kind: 'missing', path: '/usr/bin/etcd' },
    installed: null,
    directory,
    architecture: 'x64',
    installPackage: { kind: 'available', manager: 'apt', packages: ['etcd-server'] },
    held: null,
    unfinished: false,
    ...change,
  };
}
const found = { kind: 'found', path: '/usr/bin/etcd', version: '3.4.23' } as const;

describe('a host without etcd', () => {
  it('gets etcd from the source in the topology', () => {
    expect(decideEtcdInstall('n', fromPackage, bare())).toMatchObject({ kind: 'package', manager: 'apt' });
    expect(decideEtcdInstall('n', fromFile, bare())).toMatchObject({ kind: 'send', directory });
  });

  it('cannot install etcd from a package without a usable package manager, and the error suggests "from: release"', () => {
    const installation = bare({ installPackage: { kind: 'unavailable', why: 'systemd does not run here' } });
    expect(decideEtcdInstall('n', fromPackage, installation)).toMatchObject({
      kind: 'refused',
      next: expect.stringContaining('from: release'),
    });
    expect(decideEtcdInstall('n', fromFile, installation)).toMatchObject({ kind: 'send' });
  });
});

describe('a host with etcd installed', () => {
  it('keeps its etcd, in any version, if the source is a package', () => {
    expect(decideEtcdInstall('n', fromPackage, bare({ etcd: found }))).toMatchObject({ kind: 'present' });
  });

  it('still gets the etcd binary from a "from: file" source, and the plan names the binary that it supersedes', () => {
    const decision = decideEtcdInstall('n', fromFile, bare({ etcd: found }));
    expect(decision).toMatchObject({ kind: 'send', instead: '/usr/bin/etcd 3.4.23' });
    expect(describeInstallDecision(decision)).toContain('instead of /usr/bin/etcd 3.4.23');
  });

  it('needs no change if the same file is already installed', () => {
    const installation = bare({ etcd: found, installed: { version: '3.5.30', sha256 } });
    expect(decideEtcdInstall('n', fromFile, installation)).toMatchObject({ kind: 'present' });
  });

  it('gets the new file if a different file is installed', () => {
    const installation = bare({ etcd: found, installed: { version: '3.5.29', sha256: 'cd'.repeat(32) } });
    expect(decideEtcdInstall('n', fromFile, installation)).toMatchObject({ kind: 'send' });
  });

  it('has an interrupted package installation completed', () => {
    expect(decideEtcdInstall('n', fromPackage, bare({ etcd: found, unfinished: true }))).toMatchObject({
      kind: 'package',
    });
  });

  it('cannot install etcd from a package if the existing binary does not run', () => {
    const etcd = { kind: 'broken', path: '/usr/bin/etcd', why: 'it does not run' } as const;
    expect(decideEtcdInstall('n', fromPackage, bare({ etcd }))).toMatchObject({
      kind: 'refused',
      why: 'it does not run',
    });
  });

  it('cannot install etcd from a file if agent.yaml sets the path of the etcd binary', () => {
    expect(decideEtcdInstall('n', fromFile, bare({ etcd: found, directory: null }))).toMatchObject({
      kind: 'refused',
      why: expect.stringContaining('agent.yaml'),
    });
  });
});

it('etcd is never installed on a host that runs a member or has its data', async () => {
  const anyInstallation = fc.record({
    etcd: fc.constantFrom(found, bare().etcd, { kind: 'broken', path: '/x', why: 'y' } as const),
    installed: fc.constantFrom(
      null,
      { version: '3.5.30', sha256 },
      { version: '3', sha256: 'cd'.repeat(32) },
    ),
    directory: fc.constantFrom(directory, null),
    package: fc.constantFrom(bare().installPackage, { kind: 'unavailable', why: 'x' } as const),
    unfinished: fc.boolean(),
  });
  await fc.assert(
    fc.property(anyInstallation, fc.constantFrom(fromPackage, fromFile), (installation, source) => {
      expect(
        needsEtcdInstall(decideEtcdInstall('n', source, bare({ ...installation, held: 'an etcd runs' }))),
      ).toBe(false);
    }),
  );
});

const hosts = (...architectures: string[]) =>
  architectures.map((architecture, at) => ({ node: `etcd${at}`, architecture }));

it('accepts an etcd binary whose architecture matches every host', () => {
  expect(findArchitectureMismatches('arm64', hosts('arm64', 'arm64'))).toEqual([]);
});

it("suggests the matching etcd archive if the binary's architecture matches none of the hosts", () => {
  const advice = {
    next: `set etcd.install in your topology file to the linux-amd64 release of etcd, then ${coordinator()} apply -f FILE; if other nodes have a different architecture, use { from: package } instead`,
  };
  expect(findArchitectureMismatches('arm64', hosts('x64', 'x64'))).toMatchObject([
    { node: 'etcd0', ...advice },
    { node: 'etcd1', ...advice },
  ]);
});

it('in a mixed-architecture cluster, refuses the hosts that cannot run the binary, without suggesting another archive', () => {
  expect(findArchitectureMismatches('x64', hosts('x64', 'arm64', 'x64'))).toMatchObject([
    {
      node: 'etcd1',
      kind: 'refused',
      next: `one file cannot serve hosts of different architectures: set etcd.install to { from: package }, or remove it and install the same etcd version on each host, then ${coordinator()} apply -f FILE`,
    },
  ]);
});
