/** Adopts the runbook's cluster with the real packages and the commands of docs/guides/adopt.md, typed on the first host. */

import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { describe, expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { ManualPage } from '../support/manual/page.js';
import { distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import { commandMsMax, type Lab } from './lab/lab.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';
import { AdoptionFixture } from './layouts/adoption.js';
import { withoutAgent } from './layouts/agents.js';
import { acceptedAsPeer } from './layouts/peer-access.js';
import { runbookLayout } from './layouts/runbook.js';
import * as scenario from './layouts/scenario.js';

const lines = new ManualPage('docs/guides/adopt.md').step('coordinator adopt take').commands;
const exported = lines.filter((line) => line.startsWith('export '));
const commands = lines.filter((line) => !exported.includes(line));

await hostSuite(withoutAgent, adoptRunbook, {
  equip: (name) => (name === 'etcd0' ? { ...distributionOnly, layers: ['coordinator'] } : distributionOnly),
});

function adoptRunbook(lab: Lab): void {
  const [first, second, third] = lab.hosts as [LabHost, LabHost, LabHost];
  const files = '--cacert=etcd-root-ca.pem --cert=etcd.pem --key=etcd-key.pem'.replaceAll('=', '=/etc/etcd/');
  const adoption = new AdoptionFixture(lab, {
    dir: first.path('/root'),
    connection: ({ endpoints }) => [`--endpoints=${endpoints[0]}`, ...files.split(' ')],
    run: (args) => first.runWith({ timeoutMs: commandMsMax }, 'env', '-C', '/root', 'coordinator', ...args),
  });
  const type = async (name: string) => {
    const command = commands.find((line) => line.startsWith(`coordinator ${name}`))!;
    await replayShellBlock(first, [...exported, command].join('\n'));
  };
  const plaintextPut = (host: LabHost) =>
    host.run('env', 'ETCDCTL_API=3', 'etcdctl', '--endpoints=http://localhost:2379', 'put', 'local', '1');

  scenario.startsCluster(adoption, () => runbookLayout(lab, 'rsa'));
  describe('the commands of docs/guides/adopt.md', () => {
    scenario.installsAgents(
      adoption,
      { caKeyOnHost: 3, openAccess: 3, keyWorldReadable: 6, sharedCertificate: 1, nameMismatch: 2 },
      {
        async prepare() {
          expect(commands).toHaveLength(5);
          await prepareOperatorHost(lab, first);
        },
        async install() {
          await type('adopt inspect');
          await type('init');
          await type('install');
        },
      },
    );
    scenario.adoptsAndRevertsOneNode(adoption, second);
    scenario.adoptsAllAndFinishes(adoption, (command) => type(`adopt ${command}`));
    scenario.repairsWipedMember(adoption, third);
  });

  test('one apply command gives each adopted node its own key, separates the peer CA and closes the plaintext port', {
    tags: 'extended',
  }, async () => {
    expect(await adoption.hardeningLeft()).toEqual([
      'caKeyOnHost',
      'etcd.plaintext',
      'pki.adopted.keepCertificates',
      'pki.adopted.trustPeerCa',
      'sharedKey',
      'v2Api',
    ]);
    for (const host of lab.hosts) expect(await plaintextPut(host)).toMatchObject({ code: 0 });
    expect(await acceptedAsPeer(lab, adoption.cluster.admin)).toEqual([true, true, true]);
    await adoption.harden('pki.adopted', 'etcd.plaintext');
    expect(await acceptedAsPeer(lab, adoption.cluster.admin)).toEqual([false, false, false]);
    const keys = lab.hosts.map((host) => readFileSync(host.path('/etc/etcd/etcd-key.pem'), 'utf8'));
    expect(new Set([...keys, readFileSync(adoption.cluster.admin.tls!.key, 'utf8')]).size).toBe(4);
    expect((await plaintextPut(second)).code).not.toBe(0);
    await scenario.deleteCaKeys(adoption, '/etc/etcd/etcd-root-ca-key.pem', ['v2Api']);
  });

  test('etcd is upgraded from the distribution to a release archive', { tags: 'extended' }, async () => {
    const { file, sha256 } = etcdArchive(adoption.operator.dir, '3.4.23');
    await adoption.apply((topology) =>
      topology.setIn(['etcd', 'install'], { from: 'file', file: basename(file), sha256 }),
    );
    await adoption.expect(0, 'upgrade', '--yes');
    expect((await adoption.healthy()).members).toMatchObject(lab.hosts.map(() => ({ version: '3.4.23' })));
  });
}
