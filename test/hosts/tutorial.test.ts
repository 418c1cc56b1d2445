/**
 * Replays docs/tutorials/production.md on bare hosts, with a real S3 server and a webhook receiver. Then loses the
 * cluster and its coordinator under load, and replays docs/guides/lost-cluster.md.
 */

import { copyFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { Bucket } from '@etcd-agent/offsite';
import { afterAll, expect, test } from 'vitest';
import { ManualPage } from '../support/manual/page.js';
import { listenOnFreePort } from '../support/s3-fault-proxy.js';
import { startS3Server } from '../support/s3-server.js';
import { needs } from '../tools/needs.js';
import { ClientApplication } from './lab/application.js';
import { pollUntil, waitMsMax } from './lab/commands.js';
import { distributionOnly } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { runDir } from './lab/paths.js';
import { relayIntoLab } from './lab/relay.js';
import { type LabMirror, startLabMirror } from './lab/release-mirror.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';
import { simulateTotalLoss } from './lab/total-loss.js';

const recoveryFile = join(runDir, 'recovery.txt');

if (needs('s3', 'etcd 3.6.18')) await hostSuite(() => {}, defineTests, { equip: () => distributionOnly });

function defineTests(lab: Lab): void {
  const first = lab.host('etcd0');
  const guide = new ManualPage('docs/guides/lost-cluster.md').step(
    'rebuild --recovery-file recovery.txt --credentials-file',
  );
  const cleanups: (() => unknown)[] = [];
  let bucket: Bucket;
  let mirror: LabMirror;
  let application: ClientApplication;
  let lostKeys: string[];
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });

  test('the production tutorial creates a cluster and adds backups and alerts', async () => {
    const s3 = await startS3Server();
    cleanups.push(() => s3.stop());
    bucket = new Bucket({ ...(await s3.createBucket()), prefix: 'etcd' }, s3.credentials.full);
    const events: string[] = [];
    const receiver = await listenOnFreePort(
      createServer((request, response) => {
        (json(request) as Promise<{ event: string }>).then(
          ({ event }) => response.end(String(events.push(event))),
          () => {},
        );
      }),
    );
    cleanups.push(receiver.stop);
    const urlInLab = async (port: number) => {
      const relay = await relayIntoLab(port);
      cleanups.push(relay.stop);
      return `http://${relay.address}`;
    };
    mirror = await startLabMirror(lab.hosts, ['3.6.18']);
    cleanups.push(mirror.stop);
    mirror.trustOn(first);
    await prepareOperatorHost(lab, first);
    const values = {
      ACCESS_KEY: s3.credentials.full.accessKeyId,
      SECRET_KEY: s3.credentials.full.secretAccessKey,
      WEBHOOK_URL: await urlInLab(receiver.port),
      'https://s3.eu-central-1.amazonaws.com': await urlInLab(Number(new URL(s3.endpoint).port)),
      'example-etcd-backups': bucket.destination.bucket,
    };

    for (const block of new ManualPage('docs/tutorials/production.md', { values }).steps()) {
      const output = await replayShellBlock(first, mirror.adapt(block.text));
      if (block.showsOutput) block.expectOutput(output);
      if (!block.text.includes('backup verify')) continue;
      copyFileSync(first.path('/root/recovery.txt'), recoveryFile);
      await first.must('rm', '/root/recovery.txt');
    }

    expect(await replayShellBlock(first, 'eval "$(coordinator env)"; etcdctl member list')).toContain(
      'started, etcd2',
    );
    expect(events.filter((event) => event === 'test')).toHaveLength(3);
    expect(JSON.parse((await first.run('coordinator', 'status', '-o', 'json')).stdout)).toMatchObject({
      uploads: { newest: { name: expect.any(String) } },
      stateBackup: { state: 'current' },
    });
    await first.must('test', '-s', '/root/app/client.pem', '-a', '-s', '/root/etcd-prod/rules.yml');
    await first.must('test', '-s', '/usr/share/doc/etcd-coordinator/tutorials/production.md');
  }, 900_000);

  test('the guide rebuilds the cluster on empty hosts, and loses at most 10 s of writes', async () => {
    // The application reads its certificate from this directory.
    cpSync(first.path('/var/lib/etcd-coordinator'), lab.stateDir, { recursive: true });
    application = new ClientApplication(lab);
    cleanups.push(() => application.close());
    const webhookUrl = '/etc/etcd-coordinator/webhook-url';
    const keptFiles = {
      '/root/recovery.txt': readFileSync(recoveryFile),
      '/root/s3.ini': readFileSync(first.path('/etc/etcd-coordinator/s3-credentials')),
      [webhookUrl]: readFileSync(first.path(webhookUrl)),
    };
    const durableKeys = await simulateTotalLoss(lab.hosts, bucket, application, 'prod');
    await lab.onAll((host) => host.reinstall());
    await lab.onAll((host) => host.boot());
    await prepareOperatorHost(lab, first);
    mirror.trustOn(first);
    await first.sh('dpkg -i /root/etcd-coordinator_*.deb; mkdir -p /etc/etcd-coordinator');
    for (const [path, bytes] of Object.entries(keptFiles))
      writeFileSync(first.path(path), bytes, { mode: 0o600 });

    const output = await replayShellBlock(first, guide.text, 0, { answer: 'prod' });

    // The second download is verified with the digest in the backup.
    const archive = '/v3.6.18/etcd-v3.6.18-linux-amd64.tar.gz';
    expect(mirror.requests).toEqual(['/v3.6.18/SHA256SUMS', archive, archive]);
    expect(output.match(/Type the name/g)).toHaveLength(1);
    expect(output).toMatch(/Recovery point: revision \d+.*\s+from s3:\S+ and the archived log/);
    lostKeys = await application.missingOn(first);
    expect(durableKeys.filter((key) => lostKeys.includes(key))).toEqual([]);
  }, 900_000);

  test('backups continue, and running the command again keeps the new writes', async () => {
    await application.waitForWrite(first);
    expect(await replayShellBlock(first, guide.text)).toContain('already rebuilt');
    expect(await application.missingOn(first)).toEqual(lostKeys);
    await pollUntil('a healthy status', waitMsMax, async () => {
      const { code, stdout, stderr } = await first.run('coordinator', 'status');
      return code === 0 ? { value: true } : { notYet: stdout + stderr };
    });
    await replayShellBlock(first, 'coordinator backup verify --recovery-file recovery.txt');
  });
}
