import type { HostSecurityFacts, SelinuxFacts, SelinuxLabel } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import type { NodeLink } from '../link/dial-node.js';
import { checkHostSecurity } from './check-security.js';
import type { PreflightReport } from './findings.js';
import { queryHostSecurity } from './run.js';

function evaluate(facts: Partial<HostSecurityFacts>, probes: unknown[] = []) {
  const report = {
    nodeAddress: { name: 'a' },
    security: { errors: [], ...facts },
    probes,
  } as unknown as PreflightReport;
  return checkHostSecurity(report, [report]).map(({ check, result, next }) => [check, result, next]);
}

function selinux(label: Partial<SelinuxLabel>, rest: Partial<SelinuxFacts> = {}) {
  const labels = [
    { role: 'program', path: '/opt/etcd', actual: 'bin_t', byPolicy: 'bin_t', ...label } as const,
  ];
  return evaluate({ selinux: { mode: 'enforcing', labels, booleans: [], hasSemanage: true, ...rest } });
}

it('reports nothing for a host without SELinux, firewalld, fapolicyd or FIPS mode', () => {
  expect(evaluate({})).toEqual([]);
});

it('fails for a mislabeled etcd only if SELinux is enforcing', () => {
  expect(selinux({})).toEqual([['selinux', 'ok', undefined]]);
  expect(selinux({ actual: 'lib_t' })).toEqual([['selinux', 'fail', 'on a: restorecon -R /opt/etcd']]);
  expect(selinux({ actual: 'lib_t' }, { mode: 'permissive' })[0]![1]).toBe('warn');
});

it('warns about an SELinux label that a relabel of the file system would undo', () => {
  expect(selinux({ path: '/usr/local/lib/my etcd', byPolicy: 'lib_t', needed: 'bin_t' })).toEqual([
    [
      'selinux',
      'warn',
      "on a: semanage fcontext -a -t bin_t '/usr/lib/my\\x20etcd' && restorecon -R '/usr/local/lib/my etcd'",
    ],
  ]);
});

it('accepts a new data directory that the agent will label for SELinux, and warns if semanage is missing', () => {
  const label = {
    role: 'data',
    path: '/data',
    actual: null,
    byPolicy: 'default_t',
    needed: 'var_lib_t',
  } as const;
  expect(selinux(label)[0]![1]).toBe('ok');
  expect(selinux(label, { hasSemanage: false })).toEqual([
    [
      'selinux',
      'warn',
      "on a: dnf install -y policycoreutils-python-utils\non a: semanage fcontext -a -t var_lib_t '/data(/.*)?'",
    ],
  ]);
});

it('reports a wrong SELinux boolean and an etcd that runs in the wrong domain', () => {
  expect(selinux({}, { booleans: [{ name: 'deny_execmem', needed: false }], domain: 'init_t' })).toEqual([
    ['selinux', 'fail', 'on a: setsebool -P deny_execmem off'],
    ['selinux', 'warn', 'coordinator restart a'],
  ]);
});

it('a port closed in firewalld is a warning, and a failure only if another node cannot reach it', () => {
  const firewalld: HostSecurityFacts['firewalld'] = {
    ports: [
      { door: 'agent', port: 2400, zone: 'work', state: 'open' },
      { door: 'peer', port: 2380, zone: 'work', state: 'closed' },
    ],
  };
  const next =
    'on a: firewall-cmd --zone=work --add-port=2380/tcp && firewall-cmd --permanent --zone=work --add-port=2380/tcp';
  const probe = { target: { node: 'a', door: 'peer' }, outcome: { kind: 'failed' } };
  expect(evaluate({ firewalld })).toEqual([['firewalld', 'warn', next]]);
  expect(evaluate({ firewalld }, [probe])).toEqual([['firewalld', 'fail', next]]);
});

it('warns about fapolicyd, FIPS mode and a component that cannot be inspected', () => {
  expect(
    evaluate({
      fapolicyd: { permissive: false, untrusted: ['/opt/etcd'] },
      fips: { agent: false },
      errors: [{ of: 'firewalld', why: 'timeout' }],
    }),
  ).toEqual([
    ['fapolicyd', 'warn', expect.stringContaining('fapolicyd-cli --file add /opt/etcd')],
    ['fips', 'warn', expect.stringContaining('fips-mode-setup')],
    ['firewalld', 'warn', 'on a: firewall-cmd --list-all-zones'],
  ]);
});

it('warns before the first upload if fapolicyd would block it', async () => {
  const call = async (_: string, { uploadsEtcd }: { uploadsEtcd?: boolean }) => ({
    fapolicyd: { permissive: false, untrusted: [], ...(uploadsEtcd && { blockedDirectory: '/etcds' }) },
  });
  const facts = await queryHostSecurity({ nodeAddress: {}, call } as unknown as NodeLink, [], true);
  expect(evaluate(facts)).toEqual([
    [
      'fapolicyd',
      'warn',
      "on a: echo 'allow perm=any all : dir=/etcds/' >/etc/fapolicyd/rules.d/70-etcd-agent.rules && systemctl restart fapolicyd",
    ],
  ]);
});
