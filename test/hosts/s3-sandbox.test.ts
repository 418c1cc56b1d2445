/** The packaged agent uploads a snapshot from inside its systemd sandbox. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Bucket, downloadSnapshot, generateIdentity, listSnapshots } from '@etcd-agent/offsite';
import { expect, test } from 'vitest';
import { startS3Front } from '../support/s3-front.js';
import { credentialsText, s3Missing, s3NotRun, startS3Server } from '../support/s3-server.js';
import { until } from './lab/commands.js';
import { fromPackage, type Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { enrol, waitForAgentPort } from './lab/operator.js';
import { checkout, runDir } from './lab/paths.js';
import { relayIntoLab } from './lab/relay.js';
import { property } from './lab/services.js';

if (s3Missing) test.skip(s3NotRun('uploads from a systemd host'), () => {});
else await hostSuite(installEtcdctl, uploadFromSandbox, { names: ['etcd0'], equip: () => fromPackage });

/** A test restore needs etcdctl, which Debian's etcd-server package does not include. */
function installEtcdctl(host: Host): void {
  copyFileSync(join(checkout, '.cache', 'etcd', '3.4.23', 'etcdctl'), host.path('/usr/bin/etcdctl'));
}

function uploadFromSandbox(lab: Lab): void {
  test("the process that uploads snapshots to S3 runs in the agent's systemd sandbox at a low priority", async ({
    onTestFinished,
  }) => {
    const host = lab.host('etcd0');
    const [s3, key] = await Promise.all([startS3Server(), generateIdentity()]);
    onTestFinished(() => s3.stop());
    const front = await startS3Front(s3.endpoint);
    onTestFinished(() => front.stop());
    const relay = await relayIntoLab(Number(new URL(front.endpoint).port));
    onTestFinished(relay.stop);
    const destination = await s3.createBucket();
    const credentialsFile = join(runDir, 's3-credentials');
    writeFileSync(credentialsFile, credentialsText(s3.credentials.full));
    const topology = {
      name: 'sandbox',
      nodes: [{ name: host.name, address: host.address }],
      pki: { key: { algo: 'ecdsa', size: 256 } },
      snapshots: {
        every: '1h',
        minFreeBytes: 0,
        s3: {
          ...destination,
          endpoint: `http://${relay.address}`,
          credentialsFile,
          recipients: [key.recipient],
        },
      },
    };
    writeFileSync(join(runDir, 'cluster.yaml'), JSON.stringify(topology));
    expect(await lab.coordinator(['init', '-f', join(runDir, 'cluster.yaml')])).toMatchObject({ code: 0 });
    await host.must('systemctl', 'enable', '--now', 'etcd-agent');
    await waitForAgentPort(host);
    await enrol(lab, host);
    expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 0 });

    await until('a first upload', 60_000, async () => {
      const { code, stderr } = await lab.coordinator(['snapshot', 'upload']);
      return code === 0 ? { value: true } : { notYet: stderr };
    });
    const bucket = new Bucket(destination, s3.credentials.full);
    const earlier = (await listSnapshots(bucket, topology.name)).map(({ name }) => name);

    front.fault = 'hang';
    const interrupted = lab.coordinator(['snapshot', 'upload']);
    await until('a worker with nice value 10', 120_000, async () => {
      const script =
        'for p in /proc/[0-9]*; do grep -qsa "upload-worke[r]" $p/cmdline && cut -d" " -f19 $p/stat; done; true';
      const nice = await host.must('sh', '-c', script);
      return nice === '10' ? { value: nice } : { notYet: nice };
    });
    await host.must('systemctl', 'stop', 'etcd-agent');
    expect(await property(host, 'etcd-agent', 'Result')).toBe('success');
    await interrupted;
    front.fault = 'none';
    await host.must('systemctl', 'start', 'etcd-agent');
    const name = await until('the retried upload', 120_000, async () => {
      const { stdout } = await lab.coordinator(['status', '-o', 'json']);
      const newest = JSON.parse(stdout).uploads.newest as { name: string } | null;
      return newest === null || earlier.includes(newest.name) ? { notYet: stdout } : { value: newest.name };
    });
    const copy = join(runDir, 'downloaded.db');
    const { sizeBytes } = await downloadSnapshot(bucket, topology.name, name, [key.identity], copy);
    expect(readFileSync(copy)).toHaveLength(sizeBytes);
    expect(await host.must('journalctl', '-u', 'etcd-agent')).not.toContain(
      s3.credentials.full.secretAccessKey,
    );
  }, 400_000);
}
