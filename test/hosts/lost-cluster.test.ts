/** A packaged agent uploads backups from its systemd sandbox. Its cluster is then lost, and rebuilt on another host. */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Bucket, listSnapshots } from '@etcd-agent/offsite';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type EtcdArchive, etcdArchive } from '../support/etcd-archive.js';
import { rotatingSample } from '../support/rotation.js';
import { startS3FaultProxy } from '../support/s3-fault-proxy.js';
import { credentialsText, startS3Server } from '../support/s3-server.js';
import { needs } from '../tools/needs.js';
import { ClientApplication } from './lab/application.js';
import { pollUntil, waitMsMax } from './lab/commands.js';
import { agentFromPackage, distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { agentPackage } from './lab/packages.js';
import { runDir } from './lab/paths.js';
import { relayIntoLab } from './lab/relay.js';
import { unitProperty } from './lab/services.js';
import { allowRootLogin, sshConfig, startCoordinator } from './lab/ssh.js';
import { simulateTotalLoss } from './lab/total-loss.js';

const topologyFile = join(runDir, 'cluster.yaml');
const recoveryFile = join(runDir, 'recovery.txt');
const credentialsFile = join(runDir, 's3.ini');

if (needs('s3', 'etcd 3.6.18'))
  await hostSuite(() => {}, defineTests, {
    names: ['etcd0', 'etcd1'],
    equip: (name) => (name === 'etcd0' ? agentFromPackage : distributionOnly),
  });

function defineTests(lab: Lab): void {
  const host = lab.host('etcd0');
  const spare = lab.host('etcd1');
  let front: Awaited<ReturnType<typeof startS3FaultProxy>>;
  let s3: Awaited<ReturnType<typeof startS3Server>>;
  let relay: Awaited<ReturnType<typeof relayIntoLab>>;
  let bucket: Bucket;
  let archive: EtcdArchive;
  let options: string[];
  let application: ClientApplication;

  function writeTopology({ address }: LabHost): void {
    const s3 = { ...bucket.destination, endpoint: `http://${relay.address}`, credentialsFile };
    const topology = {
      name: 'prod',
      nodes: [{ name: 'etcd0', address }],
      etcd: { install: { from: 'file', file: basename(archive.file), sha256: archive.sha256 } },
      pki: { key: { algo: 'ecdsa', size: 256 } },
      snapshots: { every: '6h', minFreeBytes: 0, continuous: true, s3 },
    };
    writeFileSync(topologyFile, JSON.stringify(topology));
  }

  async function must(...args: string[]): Promise<string> {
    return (await lab.expect(0, ...args)).stdout;
  }

  beforeAll(async () => {
    s3 = await startS3Server();
    front = await startS3FaultProxy(s3.endpoint);
    relay = await relayIntoLab(Number(new URL(front.endpoint).port));
    bucket = new Bucket(await s3.createBucket(), s3.credentials.full);
    archive = etcdArchive(runDir, '3.6.18');
    writeFileSync(credentialsFile, credentialsText(s3.credentials.full), { mode: 0o600 });
    writeTopology(host);
    await allowRootLogin(lab.hosts);
    const { deb } = await agentPackage();
    options = [
      '-f',
      topologyFile,
      '--package',
      deb,
      '--ssh-config',
      sshConfig,
      '--recovery-file',
      recoveryFile,
    ];
    await must('apply', ...options, '--yes');
    await pollUntil('a first upload', waitMsMax, async () => {
      const { code, stderr } = await lab.coordinator(['snapshot', 'upload']);
      return code === 0 ? { value: true } : { notYet: stderr };
    });
  });

  afterAll(async () => {
    await application?.close();
    relay?.stop();
    await front?.stop();
    await s3?.stop();
  });

  test("the process that uploads snapshots to S3 runs in the agent's systemd sandbox at a low priority", async () => {
    const earlier = (await listSnapshots(bucket, 'prod')).map(({ name }) => name);

    front.fault = 'hang';
    const interrupted = lab.coordinator(['snapshot', 'upload']);
    await pollUntil('a worker with nice value 10', 120_000, async () => {
      const script =
        'for p in /proc/[0-9]*; do grep -qsa "upload-worke[r]" $p/cmdline && cut -d" " -f19 $p/stat; done; true';
      const nice = await host.must('sh', '-c', script);
      return /^10$/m.test(nice) ? { value: nice } : { notYet: nice };
    });
    await host.must('systemctl', 'stop', 'etcd-agent');
    expect(await unitProperty(host, 'etcd-agent', 'Result')).toBe('success');
    await interrupted;
    front.fault = 'none';
    await host.must('systemctl', 'start', 'etcd-agent');
    const name = await pollUntil('the retried upload', 120_000, async () => {
      const { stdout } = await lab.coordinator(['status', '-o', 'json']);
      const newest = JSON.parse(stdout).uploads.newest as { name: string } | null;
      return newest === null || earlier.includes(newest.name) ? { notYet: stdout } : { value: newest.name };
    });
    await must('snapshot', 'verify', `s3:${name}`, '--recovery-file', recoveryFile);
    expect(await host.must('journalctl', '-u', 'etcd-agent')).not.toContain(
      s3.credentials.full.secretAccessKey,
    );
  });

  test("a credential program can write to its home directory in the agent's systemd sandbox", async () => {
    const { accessKeyId, secretAccessKey } = s3.credentials.full;
    const output = JSON.stringify({ Version: 1, AccessKeyId: accessKeyId, SecretAccessKey: secretAccessKey });
    host.write('/etc/s3-login', `set -eu; touch "$HOME/cache"; echo '${output}'\n`);
    await host.sh("echo 's3CredentialProcess: /bin/sh /etc/s3-login' >>/etc/etcd-agent/agent.yaml");
    await host.must('systemctl', 'restart', 'etcd-agent');
    await pollUntil('an upload that uses the program', waitMsMax, async () => {
      const { code, stderr } = await lab.coordinator(['snapshot', 'upload']);
      const { stdout } = await host.run('ls', '/run/etcd-agent/s3-home');
      return code === 0 && stdout.includes('cache') ? { value: true } : { notYet: stderr };
    });
  });

  test('a rebuild at a new address resumes after the coordinator is killed', async () => {
    application = new ClientApplication(lab);
    const durableKeys = await simulateTotalLoss([host], bucket, application);
    rmSync(lab.stateDir, { recursive: true });
    writeTopology(spare);
    const command = [
      'rebuild',
      ...options,
      '--credentials-file',
      credentialsFile,
      '--yes',
      '--confirm',
      'prod',
    ];
    const planned = JSON.parse(await must(...command, '--dry-run', '-o', 'json'));
    expect(planned).toMatchObject({ outcome: 'planned', recoveryPoint: { replaysLog: true } });
    expect(existsSync(lab.stateDir)).toBe(false);

    const killPoints = [
      /^Stage .*: import-state/m,
      /^Stage .*: forget-hosts/m,
      /^Stage .*: (apply|copy-files)/m,
      /Install etcd-agent/,
      /Issue certificates/,
      /Replay the log/,
      /Pause the agents/,
      /Start etcd/,
    ];
    for (const point of rotatingSample(killPoints, 4)) await killAt(lab, command, point);
    await must(...command);

    const missing = await application.missingOn(spare);
    expect(durableKeys.filter((key) => missing.includes(key))).toEqual([]);
    const { revisions } = JSON.parse(readFileSync(join(lab.stateDir, 'bootstrap.json'), 'utf8'));
    expect(Number(revisions.raises.at(-1).from)).toBeGreaterThanOrEqual(
      Number(planned.recoveryPoint.revision),
    );
    expect(JSON.parse(await must(...command, '-o', 'json'))).toMatchObject({ changed: false });
  });
}

async function killAt(lab: Lab, command: readonly string[], point: RegExp): Promise<void> {
  const running = startCoordinator(lab, command);
  const timer = setInterval(() => point.test(running.progress()) && running.kill('SIGKILL'), 10);
  const { stderr } = await running.ended;
  clearInterval(timer);
  expect(stderr).toMatch(point);
}
