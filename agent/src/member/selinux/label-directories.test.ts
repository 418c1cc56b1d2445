import { type EtcdUnit, linuxFiles, type ServiceManager, silentLogger } from '@etcd-agent/platform';
import { expect, it, vi } from 'vitest';
import type { AgentPaths } from '../../host/config.js';
import { withSelinuxLabels } from './label-directories.js';
import { type CommandRunner, requiredSelinuxType } from './labels.js';

/** Starts etcd on a fake SELinux host whose policy assigns `types`. Returns the commands that change the host. */
async function start(unit: Partial<EtcdUnit>, types: Record<string, string>): Promise<string[]> {
  const commands: string[] = [];
  const run: CommandRunner = async (program, args) => {
    const type = program === 'stat' ? 'user_home_t' : types[args.at(-1)!];
    if (program !== 'stat' && program !== 'matchpathcon') commands.push([program, ...args].join(' '));
    if (type === undefined) return { kind: 'exited', code: 1, stdout: '', stderr: 'failed' };
    return { kind: 'exited', code: 0, stdout: type === '<<none>>' ? type : `u:r:${type}:s0`, stderr: '' };
  };
  const inner = { install: async () => ({ changed: true }), start: async () => void commands.push('start') };
  const services = withSelinuxLabels(
    inner as unknown as ServiceManager,
    {
      files: { ...linuxFiles, readText: async () => '1' },
      log: silentLogger,
      paths: { runDir: '/run/etcd-agent' } as AgentPaths,
    },
    {
      run,
      transient: {
        waitForEnd: async () => {},
        async run({ argv }) {
          // The rule takes longer than the start, which must not wait for it.
          await vi.waitUntil(() => commands.includes('start'), { timeout: 60_000 });
          commands.push(argv.slice(1).join(' '));
          return { kind: 'succeeded' };
        },
      },
    },
  );
  await services.install({ environmentFile: '/conf/etcd.conf', ...unit } as EtcdUnit);
  await services.start();
  return commands;
}

it('restores the default labels before etcd starts', async () => {
  expect(await start({ dataDir: '/storage' }, { '/conf': 'etc_t', '/storage': 'var_lib_t' })).toEqual([
    'restorecon -R /conf',
    'restorecon -R /storage',
    'start',
  ]);
});

it('labels custom data and WAL directories immediately, and adds persistent rules', async () => {
  const types = { '/conf': 'etc_t', '/disk1/a.etcd': 'default_t', '/disk2/the-wal': '<<none>>' };
  const commands = await start({ dataDir: '/disk1/a.etcd', walDisks: ['/disk2/the-wal'] }, types);
  await vi.waitUntil(() => commands.length === 6, { timeout: 60_000 });
  expect(commands.slice(1)).toEqual([
    'chcon -t var_lib_t -R /disk1/a.etcd',
    'chcon -t var_lib_t -R /disk2/the-wal',
    'start',
    'semanage fcontext -a -t var_lib_t /disk1/a\\.etcd(/.*)?',
    'semanage fcontext -a -t var_lib_t /disk2/the-wal(/.*)?',
  ]);
});

it('starts etcd without changing a label if the policy cannot be read', async () => {
  expect(await start({ dataDir: '/storage' }, {})).toEqual(['start']);
});

it.each([
  ['program', 'lib_t', 'bin_t'],
  ['program', 'etcd_exec_t', undefined],
  ['data', 'container_var_lib_t', undefined],
  ['config', 'var_lib_t', 'etc_t'],
  ['config', 'cert_t', undefined],
] as const)(
  'a %s path with the SELinux type %s needs a file context rule for this type, if any: %s',
  (role, type, needed) => {
    expect(requiredSelinuxType(role, type)).toBe(needed);
  },
);
