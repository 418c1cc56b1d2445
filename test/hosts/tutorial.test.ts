/** Replays docs/tutorials/production.md on bare hosts, with a real S3 server and a webhook receiver. */
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { listen } from '../support/s3-front.js';
import { s3Missing, s3NotRun, startS3Server } from '../support/s3-server.js';
import { readTutorial } from '../support/tutorial.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { relayIntoLab } from './lab/relay.js';
import { equipOperator, replay } from './lab/replay.js';

if (s3Missing) test.skip(s3NotRun('the production tutorial'), () => {});
else await hostSuite(() => {}, defineTests, { equip: () => ({ layers: [], checkout: 'no' }) });

function defineTests(lab: Lab): void {
  test('the production tutorial creates a cluster with backups and alerts, and enables repairs last', async ({
    onTestFinished,
  }) => {
    const first = lab.host('etcd0');
    const s3 = await startS3Server();
    onTestFinished(() => s3.stop());
    const events: string[] = [];
    const receiver = await listen(
      createServer((request, response) => {
        (json(request) as Promise<{ event: string }>).then(
          ({ event }) => response.end(String(events.push(event))),
          () => {},
        );
      }),
    );
    onTestFinished(receiver.stop);
    const urlInLab = async (port: number) => {
      const relay = await relayIntoLab(port);
      onTestFinished(relay.stop);
      return `http://${relay.address}`;
    };
    await equipOperator(lab, first);
    const blocks = readTutorial('production.md', {
      ACCESS_KEY: s3.credentials.full.accessKeyId,
      SECRET_KEY: s3.credentials.full.secretAccessKey,
      WEBHOOK_URL: await urlInLab(receiver.port),
      CHECKSUM: etcdArchive(first.path('/root'), '3.6.18').sha256,
      'https://s3.eu-central-1.amazonaws.com': await urlInLab(Number(new URL(s3.endpoint).port)),
      'example-etcd-backups': (await s3.createBucket()).bucket,
    });
    const watchOnly = async () => /to enable healing/.test(await replay(first, 'coordinator explain etcd1'));

    for (const block of blocks) {
      if (block.language === 'yaml') {
        first.write('/root/cluster.yaml', block.text);
        continue;
      }
      if (block === blocks.at(-1)) {
        expect(await watchOnly()).toBe(true);
        await first.must('rm', '/root/recovery.txt');
      }
      const output = await replay(first, block.text);
      for (const line of block.prints) expect(output).toContain(line);
    }

    expect(await watchOnly()).toBe(false);
    expect(await replay(first, 'eval "$(coordinator env)"; etcdctl member list')).toContain('started, etcd2');
    expect(events.filter((event) => event === 'test')).toHaveLength(3);
    expect(JSON.parse((await first.run('coordinator', 'status', '-o', 'json')).stdout)).toMatchObject({
      uploads: { newest: { name: expect.any(String) } },
      stateBackup: { state: 'current' },
    });
    await first.must('test', '-s', '/root/app/client.pem', '-a', '-s', '/root/etcd-prod/rules.yml');
    await first.must('test', '-s', '/usr/share/doc/etcd-coordinator/tutorials/production.md');
  }, 900_000);
}
