import { expect, it, vi } from 'vitest';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import type { AgentInstallContext } from './context.js';
import { installAgentOnHost, observeHost } from './install-host.js';
import { parsePackageFileName } from './plan/package-name.js';
import * as scripts from './scripts.js';
import * as ssh from './ssh.js';
import { resolveInstallTargets } from './targets.js';
import * as waiting from './wait-for-agent.js';

const healthyHost = {
  uploadDir: '/var/tmp/etcd-agent-install.ab.X1',
  versionAfterInstall: '1.2.0',
  /** The identity that the agent finds on the host once it is installed. */
  identity: undefined as object | undefined,
  failing: '',
  interruptedAt: '',
};

const steps = new Map([
  [scripts.probeHostScript, 'probe'],
  [scripts.createUploadDirScript, 'mkdir'],
  [scripts.installScript, 'install'],
  [scripts.enableAgentScript, 'enable'],
  [scripts.removeUploadDirScript, 'rmdir'],
]);

/** Returns the commands that changed the host, and the failure. */
async function install(host: typeof healthyHost) {
  const cluster = await openCluster((await runningCluster()).state.path);
  await cluster.state.remove('nodes', 'n0.json');
  const ran: string[] = [];
  const interruption = new AbortController();
  const probe = () => {
    const system = [
      'os.id debian',
      'machine x86_64',
      'libc glibc 2.36',
      'init systemd',
      'systemd systemd 252',
      'program apt-get',
      'program dpkg',
      'root root',
    ];
    const agent = [
      `deb ${host.versionAfterInstall} install ok installed`,
      `status ${JSON.stringify({ identity: host.identity })}`,
    ];
    return ['begin', ...system, ...(ran.includes('install') ? agent : []), 'end']
      .map((line) => `probe ${line}`)
      .join('\n');
  };
  vi.spyOn(waiting, 'waitForInstalledAgent').mockResolvedValue({ kind: 'answered', version: '1.2.0' });
  vi.spyOn(ssh, 'runSshCall').mockImplementation(async ({ input }, token) => {
    const step =
      input.kind === 'script'
        ? [...steps].find(([text]) => input.text.includes(text))![1]
        : token === ''
          ? 'copy'
          : 'token';
    if (step !== 'probe') ran.push(step);
    if (step === host.interruptedAt) interruption.abort();
    const stdout = step === 'probe' ? probe() : `directory ${host.uploadDir}`;
    return { kind: 'exited', code: step === host.failing ? 1 : 0, stdout, stderr: '' } as never;
  });
  const file = {
    ...parsePackageFileName('etcd-agent_1.2.0_amd64.deb')!,
    path: '/agent.deb',
    sha256: 'a'.repeat(64),
  };
  const context: AgentInstallContext = {
    cluster,
    tag: 'ab',
    bootstrapped: false,
    reach: {} as never,
    signal: interruption.signal,
    report() {},
    settings: { options: [], configFile: undefined, user: undefined },
    source: { kind: 'files', files: [file] },
  };
  const target = resolveInstallTargets(cluster.nodeAddresses, [], [])[0]!;
  const { failure } = await installAgentOnHost(target, context, await observeHost(target, context));
  return { ran: ran.join(' '), failure };
}

it('a new host receives the package and then its join token', async () => {
  expect(await install(healthyHost)).toEqual({ ran: 'mkdir copy install token enable', failure: undefined });
});

it.each([
  ['reports an unexpected upload directory', { uploadDir: `${healthyHost.uploadDir}/../..` }, 'mkdir'],
  ['fails the upload', { failing: 'copy' }, 'mkdir copy rmdir'],
  ['is interrupted during the upload', { interruptedAt: 'copy' }, 'mkdir copy rmdir'],
  ['fails the installation', { failing: 'install' }, 'mkdir copy install'],
  ['has another version afterward', { versionAfterInstall: '1.1.0' }, 'mkdir copy install'],
  ['turns out to be another node', { identity: { cluster: 'c2', node: 'other' } }, 'mkdir copy install'],
])('a host that %s receives no join token', async (_, change, ran) => {
  expect(await install({ ...healthyHost, ...change })).toEqual({ ran, failure: expect.any(Error) });
});
