/** Replays docs/guides/lost-cluster.md on empty hosts, after a cluster and its coordinator were lost under load. */
import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Bucket, logPrefix } from '@etcd-agent/offsite';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Archive, etcdArchive } from '../support/etcd-archive.js';
import { credentialsText, s3Missing, s3NotRun, startS3Server } from '../support/s3-server.js';
import { readTutorial } from '../support/tutorial.js';
import { Application } from './lab/application.js';
import { until } from './lab/commands.js';
import type { Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { agentPackage } from './lab/packages.js';
import { hostNames, runDir } from './lab/paths.js';
import { relayIntoLab } from './lab/relay.js';
import { equipOperator, replay } from './lab/replay.js';
import { addKnownHost, authorise, makeOperator, sshConfig, startCoordinator, startSshd } from './lab/ssh.js';

const lossMsMax = 10_000;
const waitMs = 600_000;
const testMs = 1_500_000;
const topologyFile = join(runDir, 'cluster.yaml');
const recoveryFile = join(runDir, 'recovery.txt');
const credentialsFile = join(runDir, 's3.ini');

if (s3Missing) test.skip(s3NotRun('the guide to a lost cluster'), () => {});
else
  await hostSuite(() => {}, defineTests, {
    names: [...hostNames, 'etcd3'],
    equip: () => ({ layers: [], checkout: 'no' }),
  });

function defineTests(lab: Lab): void {
  const members = hostNames.map((name) => lab.host(name));
  const first = lab.host('etcd0');
  const spare = lab.host('etcd3');
  const guide = readTutorial('../guides/lost-cluster.md', {})[0]!;
  let s3: Awaited<ReturnType<typeof startS3Server>>;
  let relay: Awaited<ReturnType<typeof relayIntoLab>>;
  let bucket: Bucket;
  let archive: Archive;
  let options: string[];
  let application: Application;
  /** The acknowledged writes that the first loss destroyed. */
  let lostKeys: string[];

  function writeTopology(hosts: readonly Host[]): void {
    const s3 = { ...bucket.destination, endpoint: `http://${relay.address}`, credentialsFile };
    const topology = {
      name: 'prod',
      nodes: hosts.map(({ address }, at) => ({ name: `etcd${at}`, address })),
      etcd: { install: { from: 'file', file: basename(archive.file), sha256: archive.sha256 } },
      pki: { key: { algo: 'ecdsa', size: 256 } },
      snapshots: { every: '6h', minFreeBytes: 0, continuous: true, s3 },
    };
    writeFileSync(topologyFile, JSON.stringify(topology));
  }

  async function must(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await lab.coordinator(args, { timeoutMs: waitMs });
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }

  /** Cuts the power between two uploads of the log. Returns the writes that must survive. */
  async function loseEverything(): Promise<{ keys: string[]; atMs: number }> {
    const countSegments = async () => (await bucket.list(logPrefix(bucket.destination, 'prod'))).length;
    const before = await countSegments();
    await until('steady uploads of the log', waitMs, async () => {
      const count = await countSegments();
      return count >= before + 4 ? { value: count } : { notYet: `${count} segments` };
    });
    await sleep(3_000);
    const atMs = Date.now();
    await Promise.all(members.map((host) => host.powerCut()));
    rmSync(lab.stateDir, { recursive: true, force: true });
    return { keys: application.acknowledgedBefore(atMs - lossMsMax), atMs };
  }

  beforeAll(async () => {
    s3 = await startS3Server();
    relay = await relayIntoLab(Number(new URL(s3.endpoint).port));
    bucket = new Bucket(await s3.createBucket(), s3.credentials.full);
    archive = etcdArchive(runDir, '3.6.18');
    writeFileSync(credentialsFile, credentialsText(s3.credentials.full), { mode: 0o600 });
    writeTopology(members);
    await makeOperator({});
    for (const host of lab.hosts) {
      await startSshd(host);
      await authorise(host, 'root');
      await addKnownHost(host);
    }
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
    await must('apply', '--converge', ...options, '--yes');
    await until('a first upload', waitMs, async () => {
      const { code, stderr } = await lab.coordinator(['snapshot', 'upload']);
      return code === 0 ? { value: true } : { notYet: stderr };
    });
    application = new Application(lab, { pauseMs: 500 });
  }, testMs);

  afterAll(async () => {
    await application?.close();
    relay?.stop();
    await s3?.stop();
  });

  test(
    'the guide rebuilds the cluster on empty hosts, and loses at most 10 s of writes',
    async () => {
      const loss = await loseEverything();
      for (const host of members) await host.reinstall();
      await Promise.all(members.map((host) => host.boot()));
      await equipOperator(lab, first);
      await replay(first, 'apt-get install -y ./etcd-coordinator_*.deb');
      for (const file of [recoveryFile, credentialsFile, archive.file])
        copyFileSync(file, first.path(join('/root', basename(file))));

      const output = await replay(first, guide.text, 0, { answer: 'prod', timeoutMs: waitMs });

      expect(output.match(/Type the name/g)).toHaveLength(1);
      expect(output).toMatch(/Recovery point: revision \d+.*\s+from s3:\S+ and the archived log/);
      lostKeys = await application.missingOn(first);
      expect(loss.keys).not.toEqual([]);
      expect(loss.keys.filter((key) => lostKeys.includes(key))).toEqual([]);
      const lostMs =
        loss.atMs - Math.min(loss.atMs, ...lostKeys.map((key) => application.acknowledgedAt(key)));
      process.stderr.write(`total loss: ${lostKeys.length} writes of the last ${lostMs} ms were lost\n`);
    },
    testMs,
  );

  test(
    'backups continue, and running the command again keeps the new writes',
    async () => {
      await application.waitForWrite(first, performance.now(), waitMs);
      expect(await replay(first, guide.text)).toContain('already rebuilt');
      expect(await application.missingOn(first)).toEqual(lostKeys);
      await until('a healthy status', waitMs, async () => {
        const { code, stdout, stderr } = await first.run('coordinator', 'status');
        return code === 0 ? { value: true } : { notYet: stdout + stderr };
      });
      await replay(first, 'coordinator backup verify --recovery-file recovery.txt');
    },
    testMs,
  );

  test(
    'a rebuild at a new address resumes after a kill in every stage',
    async () => {
      const loss = await loseEverything();
      writeTopology([spare]);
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
      for (const point of killPoints) await killAt(lab, command, point);
      await must(...command);

      const missing = await application.missingOn(spare);
      expect(loss.keys.filter((key) => missing.includes(key))).toEqual(lostKeys);
      const { revisions } = JSON.parse(readFileSync(join(lab.stateDir, 'bootstrap.json'), 'utf8'));
      expect(Number(revisions.raises.at(-1).from)).toBeGreaterThanOrEqual(
        Number(planned.recoveryPoint.revision),
      );
      expect(JSON.parse(await must(...command, '-o', 'json'))).toMatchObject({ changed: false });
    },
    testMs,
  );
}

async function killAt(lab: Lab, command: readonly string[], point: RegExp): Promise<void> {
  const running = startCoordinator(lab, command);
  const timer = setInterval(() => point.test(running.progress()) && running.kill('SIGKILL'), 10);
  const { stderr } = await running.ended;
  clearInterval(timer);
  expect(stderr).toMatch(point);
}
