/**
 * Destroys the host that runs both the coordinator and a member, and replays docs/guides/lost-coordinator.md on a
 * surviving node while an application writes. There is no S3. The tests run in order.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import { ClientApplication, writtenKeyPrefix } from './lab/application.js';
import { uninstallEtcdAndTools } from './lab/etcd-packages.js';
import { distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { type LabMirror, startLabMirror } from './lab/release-mirror.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';
import { mainPid } from './lab/services.js';

const page = new ManualPage('docs/guides/lost-coordinator.md');
const installCoordinator = page.step('apt-get install').text;

if (needs('etcd 3.6.18'))
  await hostSuite(uninstallEtcdAndTools, defineTests, { equip: () => distributionOnly });

function defineTests(lab: Lab): void {
  const [etcd0, etcd1, etcd2] = lab.hosts as [LabHost, LabHost, LabHost];
  let mirror: LabMirror;
  let application: ClientApplication | undefined;
  let recoveryFile: Buffer;
  /** The applications' files, by their path relative to /root. */
  const clientFiles = new Map<string, string>();

  beforeAll(async () => {
    mirror = await startLabMirror(lab.hosts, ['3.6.18']);
    mirror.trustOn(etcd0);
    await prepareOperatorHost(lab, etcd0);
    await replayShellBlock(
      etcd0,
      mirror.adapt(`dpkg -i etcd-coordinator_*.deb
coordinator template 10.0.0.1 10.0.0.2 10.0.0.3 --for patroni > cluster.yaml
coordinator apply -f cluster.yaml`),
    );
    recoveryFile = readFileSync(etcd0.path('/var/lib/etcd-coordinator-recovery/etcd-cluster.recovery'));
    await etcd0.must('rm', '-r', '/var/lib/etcd-coordinator-recovery');
  });
  afterAll(async () => {
    await application?.close();
    await mirror?.stop();
  });

  /** Issues two certificates, revokes one, and starts the application with the other. */
  async function deployClients(host: LabHost): Promise<void> {
    const issue = ['app', 'revoked'].map(
      (name) => `rm -rf ${name}; coordinator certs client ${name} --prefix ${writtenKeyPrefix}`,
    );
    await replayShellBlock(host, `${issue.join('\n')}\ncoordinator certs revoke revoked --yes`);
    for (const client of ['app', 'revoked'])
      for (const name of ['ca.pem', 'client.pem', 'client-key.pem'])
        clientFiles.set(`${client}/${name}`, readFileSync(host.path(`/root/${client}/${name}`), 'utf8'));
    // The lab's application reads its files from the layout of a state directory.
    for (const [from, to] of [
      ['app/ca.pem', 'ca/etcd-root-ca.pem'],
      ['app/client.pem', 'admin/etcd-client.pem'],
      ['app/client-key.pem', 'admin/etcd-client-key.pem'],
    ] as const) {
      mkdirSync(dirname(join(lab.stateDir, to)), { recursive: true });
      writeFileSync(join(lab.stateDir, to), clientFiles.get(from)!);
    }
    await application?.close();
    application = new ClientApplication(lab, 100);
    for (const each of lab.hosts) await application.waitForWrite(each);
  }

  async function destroy(lost: LabHost, operator: LabHost): Promise<void> {
    await lost.powerCut();
    await lost.reinstall();
    mirror.trustOn(operator);
    for (const [path, text] of clientFiles) operator.write(`/root/${path}`, text);
  }

  async function exitCodeAs(client: string, operator: LabHost, member: LabHost): Promise<number | null> {
    const files = `--cacert ${client}/ca.pem --cert ${client}/client.pem --key ${client}/client-key.pem`;
    const get = `cd /root; etcdctl ${files} --endpoints https://${member.address}:2379 --command-timeout 3s get ${writtenKeyPrefix}key`;
    return (await operator.run('bash', '-lc', get)).code;
  }

  async function loseAndReplace(lost: LabHost, operator: LabHost): Promise<void> {
    const survivors = lab.hosts.filter((host) => host !== lost);
    const pids = () => Promise.all(survivors.map((host) => mainPid(host, 'etcd')));
    const running = await pids();
    await destroy(lost, operator);
    await prepareOperatorHost(lab, operator);
    writeFileSync(operator.path('/root/recovery.txt'), recoveryFile);
    await replayShellBlock(operator, installCoordinator);
    const imported = await replayShellBlock(operator, page.step('state import /var/lib/etcd-agent').text, 5);
    await replayShellBlock(operator, page.step('rm recovery.txt').text);
    const replace = ['coordinator topology', 'apply -f cluster.yaml'].flatMap(
      (text) => page.step(text).commands,
    );
    for (const line of replace) expect(imported).toContain(line);

    await lost.boot();
    await operator.sh('rm /root/.ssh/id_ed25519*');
    await prepareOperatorHost(lab, operator);
    for (const line of replace) await replayShellBlock(operator, line);
    const status = await replayShellBlock(operator, 'coordinator status');
    expect(status).toContain('3 of 3 voters healthy');
    expect(status).not.toContain('stateNotBackedUp');
    expect(await pids()).toEqual(running);

    await application!.waitForWrite(lost);
    for (const host of lab.hosts) {
      expect(await application!.missingOn(host)).toEqual([]);
      expect(await exitCodeAs('app', operator, host)).toBe(0);
      expect(await exitCodeAs('revoked', operator, host)).not.toBe(0);
    }
  }

  test('the documented commands on a surviving node restore three members, and a revoked client stays rejected', async () => {
    await deployClients(etcd0);
    await loseAndReplace(etcd0, etcd1);
  });

  test('the same commands and recovery file work after a CA rotation', async () => {
    await replayShellBlock(etcd1, 'coordinator certs rotate-ca --yes');
    await deployClients(etcd1);
    await replayShellBlock(etcd1, 'coordinator certs rotate-ca --finish --yes');
    await deployClients(etcd1);
    await loseAndReplace(etcd1, etcd2);
  });

  test('without a recovery file, a new coordinator adopts the two remaining members and adds a third', async () => {
    await destroy(etcd2, etcd0);
    await prepareOperatorHost(lab, etcd0);
    await replayShellBlock(etcd0, installCoordinator);
    const adoption = page.steps('without-an-export').flatMap(({ commands }) => commands);
    const script = adoption.map((line) =>
      line
        .replaceAll('HOST', etcd1.address)
        .replace('CLUSTER', 'etcd-cluster')
        .replace(/member list$/, '$& > members')
        .replace(/ID$/, `"$(grep ${etcd2.name} members | cut -d , -f 1)"`)
        .replace(/adopt take$/, '$& --allow-downtime --yes')
        .replace(/adopt finish$/, '$& --yes'),
    );
    await replayShellBlock(etcd0, ['. /etc/profile', ...script].join('\n'));

    await etcd2.boot();
    await etcd0.sh('rm /root/.ssh/id_ed25519*');
    await prepareOperatorHost(lab, etcd0);
    const node = `s/^nodes:$/&\\n  - { name: etcd2, address: ${etcd2.address} }/`;
    const install = `s|^etcd:$|&\\n  install: { from: release, version: 3.6.18, mirror: "${mirror.url}" }|`;
    await replayShellBlock(
      etcd0,
      `sed -i '${node}; ${install}' cluster.adopted.yaml
coordinator apply -f cluster.adopted.yaml`,
    );
    expect(await replayShellBlock(etcd0, 'coordinator status')).toContain('3 of 3 voters healthy');
    for (const host of [etcd0, etcd1]) {
      expect(await application!.missingOn(host)).toEqual([]);
      expect(await exitCodeAs('revoked', etcd0, host)).not.toBe(0);
    }
    await replayShellBlock(etcd0, `coordinator certs client renewed --prefix ${writtenKeyPrefix}`);
    for (const host of lab.hosts) expect(await exitCodeAs('renewed', etcd0, host), host.name).toBe(0);
  });
}
