/**
 * `rebuild --recovery-file` with bad input, a surviving state directory and a bucket without a log. The tests run in
 * order. test/hosts/lost-cluster.test.ts covers the log, real ssh and interruptions.
 */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  formatRecoveryFile,
  generateAgeIdentity,
  listSnapshots,
  parseRecoveryFile,
  type RecoveryFile,
  readSnapshotDescription,
  type SnapshotDescription,
  snapshotName,
  snapshotObjectKeys,
} from '@etcd-agent/offsite';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  expectExit,
  type ProgramOutcome,
  programPaths,
  runProgram,
  type TestCluster,
  waitFor,
} from '../support/index.js';
import { mockSsh } from '../support/mock-ssh.js';
import { needs } from '../tools/needs.js';
import { waitMs } from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';

const confirmed = ['--yes', '--confirm', 'test'];

let world: BucketWorld;
let cluster: TestCluster;
let env: Record<string, string>;
let recovery: RecoveryFile;
/** The name of the newest snapshot. */
let newest: string;

const inDir = (name: string) => join(cluster.dir, name);
const keysOf = (name: string) => snapshotObjectKeys(world.bucket.destination, cluster.name, name);
const storedValue = async () => (await cluster.etcdctl(['get', 'key', '--print-value-only'])).stdout.trim();

function rebuild(more: readonly string[], stateDir = cluster.stateDir): Promise<ProgramOutcome> {
  const files = ['--recovery-file', world.recoveryFile, '--credentials-file', inDir('state.ini')];
  const args = ['rebuild', ...files, '--host', 'etcd0=etcd0', ...more];
  return cluster.coordinator(args, { env, stateDir, timeoutMs: 2 * waitMs });
}

/** Runs the command with and without a state directory, and checks that it writes nothing. */
async function expectRefused(more: readonly string[], message: string | RegExp): Promise<ProgramOutcome[]> {
  const digest = () =>
    execFileSync('sh', ['-c', 'find "$0" -type f | sort | xargs sha256sum', cluster.stateDir]);
  const before = String(digest());
  const outcomes: ProgramOutcome[] = [];
  for (const stateDir of [cluster.stateDir, inDir('absent')]) {
    const outcome = await rebuild([...more, ...confirmed], stateDir);
    expect(outcome.stderr).toMatch(message);
    expect(outcome.stderr).toContain('nothing was changed');
    expect(outcome.code).not.toBe(0);
    outcomes.push(outcome);
  }
  expect(String(digest())).toBe(before);
  expect(existsSync(inDir('absent'))).toBe(false);
  return outcomes;
}

function editedRecoveryFile(changes: Partial<RecoveryFile>): string[] {
  writeFileSync(inDir('edited.txt'), formatRecoveryFile({ ...recovery, ...changes }));
  return ['--recovery-file', inDir('edited.txt')];
}

/** Copies the newest snapshot, as if a host had just uploaded it. */
async function uploadCopy(changes: Partial<SnapshotDescription>): Promise<string> {
  const { bucket } = world;
  const original = await readSnapshotDescription(bucket, cluster.name, newest);
  const description = { ...original, takenAt: new Date().toISOString(), ...changes };
  const name = snapshotName(description);
  await bucket.put(keysOf(name).data, await bucket.get(keysOf(newest).data, 1e7));
  await bucket.put(keysOf(name).description, Buffer.from(JSON.stringify(description)));
  return name;
}

describe.runIf(needs('s3'))('a rebuild from the bucket', () => {
  beforeAll(async () => {
    world = await bucketWorld({ nodes: 1 });
    cluster = world.cluster;
    env = mockSsh(cluster);
    await world.bootstrap({ continuous: false });
    recovery = parseRecoveryFile(readFileSync(world.recoveryFile, 'utf8'), 'recovery.txt');
    expectExit(await cluster.etcdctl(['put', 'key', 'before the loss']), 0);
    const patroni = { initialize: '7312345678901234567', config: '{"ttl":30}', leader: 'pg1' };
    for (const [name, value] of Object.entries(patroni))
      expectExit(await cluster.etcdctl(['put', `/service/db/${name}`, value]), 0);
    const upload = async () => (await cluster.coordinator(['snapshot', 'upload'])).code === 0;
    await waitFor('a snapshot upload', upload, waitMs, 1_000);
    newest = (await listSnapshots(world.bucket, cluster.name))[0]!.name;
    return world.close;
  });

  test('previous hosts that still respond are refused before any change', async () => {
    await expectRefused([], 'etcd0 still responds');
  });

  test('a plain rebuild ignores the recovery file in the environment, and hosts that return afterward are refused', async () => {
    await cluster.killEverything();
    const stateDir = inDir('forgetful');
    execFileSync('cp', ['-a', cluster.stateDir, stateDir]);
    const options = { stateDir, env: { ...env, COORDINATOR_RECOVERY_FILE: world.recoveryFile } };
    expect((await cluster.must(['rebuild', ...confirmed], options)).stdout).toContain('ready for new hosts');
    await cluster.startAgents();
    expectExit(await rebuild(confirmed, stateDir), 6, 'previous host of etcd0', 'nothing was changed');
  });

  test('a previous host that is stopped but still has its data is not reused', async () => {
    await cluster.killEverything();
    await expectRefused([], 'the host is enrolled as etcd0');
  });

  describe('on an empty host', () => {
    beforeAll(async () => {
      const node = cluster.nodes[0]!;
      rmSync(node.dir, { recursive: true, maxRetries: 5 });
      mkdirSync(node.dir);
      node.configure({});
      await cluster.startAgents();
    });

    test('a wrong recovery file or a damaged snapshot is refused before any change', async () => {
      const otherKey = await generateAgeIdentity();
      await expectRefused(
        editedRecoveryFile({ ...otherKey, passphrase: 'another passphrase' }),
        /recovery.file/,
      );
      await expectRefused(editedRecoveryFile(otherKey), `cannot read s3:${newest}`);
      const { data } = keysOf(newest);
      const intact = await world.bucket.get(data, 1e7);
      onTestFinished(() => world.bucket.put(data, intact));
      await world.bucket.put(data, Buffer.from(intact).fill(0, intact.length - 32));
      await expectRefused([], `cannot read s3:${newest}`);
    });

    test('a topology with another name, a missing etcd archive or another bucket is refused before any change', async () => {
      const edited = (from: string, to: string) => {
        writeFileSync(inDir('edited.yaml'), readFileSync(cluster.topologyFile, 'utf8').replace(from, to));
        return ['-f', inDir('edited.yaml')];
      };
      await expectRefused(edited('name: test', 'name: other'), 'the lost cluster is test');
      const install = `install: { from: file, file: etcd.tar.gz, sha256: ${'a'.repeat(64)} },`;
      await expectRefused(edited('etcd: {', `etcd: { ${install}`), 'etcd.tar.gz not found');
      const otherBucket = edited('"bucket":"', '"bucket":"other-');
      expectExit(await rebuild(otherBucket, inDir('absent')), 6, 'different S3 destinations');
    });

    test('a recovery file that is passed as the topology is refused without printing its key', async () => {
      const { stderr } = await rebuild(['-f', world.recoveryFile, '--dry-run']);
      expect(stderr).toContain('must be a mapping');
      expect(stderr).not.toContain('AGE-SECRET-KEY');
    });

    test('two plausible histories are refused before any change, with a working command for each', async () => {
      const other = await uploadCopy({ incarnationId: randomUUID() });
      onTestFinished(async () => {
        for (const key of Object.values(keysOf(other))) await world.bucket.delete(key);
      });
      for (const { stderr } of await expectRefused([], 'cannot determine which history')) {
        const chosen: string[] = [];
        for (const words of stderr.match(/(?<=coordinator )--state \S+ rebuild [^#]*/g)!) {
          const args = [...words.trim().split(' '), '--dry-run', '-o', 'json'];
          const planned = await runProgram(programPaths.coordinator, args, { env });
          expectExit(planned, 0);
          chosen.push(JSON.parse(planned.stdout).recoveryPoint.snapshot);
        }
        expect(chosen).toEqual([`s3:${other}`, `s3:${newest}`]);
      }
    });

    test('the recovery file can be a pipe with the keys from before and after a rotation', async () => {
      execFileSync('mkfifo', [inDir('pipe')]);
      const previous = formatRecoveryFile({ ...recovery, passphrase: 'the previous passphrase' });
      const current = formatRecoveryFile({ ...recovery, ...(await generateAgeIdentity()) });
      const written = writeFile(inDir('pipe'), previous + current);
      expectExit(await rebuild(['--recovery-file', inDir('pipe'), '--dry-run'], inDir('absent')), 0);
      await written;
    });

    test('an upload by unreachable previous hosts stops the rebuild before etcd starts', async () => {
      let uploaded: Promise<string> | undefined;
      world.front.fault = ({ url }) => {
        if (url?.includes('.db.age')) uploaded ??= uploadCopy({});
        return 'none';
      };
      expectExit(await rebuild(confirmed), 6, 'probably still running');
      newest = await uploaded!;
      expect(cluster.nodes[0]!.etcdPids()).toEqual([]);
    });

    test("without a log, the newest snapshot is restored, and the agents never get the operator's credentials", async () => {
      for (const name of ['s3.ini', 's3-ca.pem']) rmSync(inDir(name));
      const outcome = await rebuild([...confirmed, '-o', 'json']);
      expectExit(outcome, 3, 'which no archived log continues', /warning: \S+s3.ini .* does not exist/);
      expect(JSON.parse(outcome.stdout)).toMatchObject({
        outcome: 'done',
        recoveryPoint: { snapshot: `s3:${newest}`, replaysLog: false },
        restore: { clusterId: cluster.record()!.clusterId },
      });
      expect(outcome.stderr).toContain('patronictl resume db');
      expect(await storedValue()).toBe('before the loss');
      expect(existsSync(inDir('s3-ca.pem'))).toBe(true);
      expect(existsSync(inDir('s3.ini'))).toBe(false);
    });

    test('Patroni is rebuilt paused and without its leader key', async () => {
      const { stdout } = await cluster.etcdctl(['get', '--prefix', '/service/db/', '--print-value-only']);
      expect(stdout).toBe('{"ttl":30,"pause":true}\n7312345678901234567\n');
    });

    test('another run keeps the new writes, also without the state directory or while the host is stopped', async () => {
      expectExit(await cluster.etcdctl(['put', 'key', 'after the rebuild']), 0);
      expectExit(await rebuild(confirmed), 3, 'nothing was changed', 's3.ini');
      expectExit(await rebuild(['--until', '2', ...confirmed]), 6, /already rebuilt from revision \d/);
      expectExit(await rebuild(confirmed, inDir('absent')), 6, 'still responds');
      expect(await storedValue()).toBe('after the rebuild');
      await cluster.killEverything();
      await expectRefused(['--from', `s3:${newest}`], 'the host is enrolled as etcd0');
    });
  });
});
