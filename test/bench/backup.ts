/**
 * Measures `snapshot upload` from one member to SeaweedFS. The floor runs `etcdctl snapshot save`, `age` and `rclone` in
 * sequence. The command also restores the snapshot as a test, which the floor does not, so both times are reported.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connectKeyClient } from '@etcd-agent/etcd';
import { Bucket, generateAgeIdentity, listSnapshots, type S3Destination } from '@etcd-agent/offsite';
import { type MemoryPeaks, peakMemoryDuring } from '../support/agent-memory.js';
import { describeOutcome, runProgram } from '../support/programs.js';
import * as server from '../support/s3-server.js';
import { testCluster } from '../support/test-cluster.js';
import { waitFor } from '../support/wait.js';

const ratioMax = 1.5;
const peakMBMax = 250;
const timeoutMs = 3_600_000;
/** Ten values fit into one etcd request, and make up 1 MB. */
const valueBytes = 100_000;
const usage = `npm run bench -- backup [options]
  --megabytes N   size of the database (1000)
  --pairs N       runs of the command and of the floor (3)
`;

const options = readOptions();
if (server.s3ToolsMissing) {
  process.stderr.write('This benchmark needs micromamba to install SeaweedFS, age and rclone.\n');
  process.exit(1);
}
process.once('SIGINT', () => process.exit(130));
const [s3, cluster, { recipient }] = await Promise.all([
  server.startS3Server(),
  testCluster({ nodes: 1 }),
  generateAgeIdentity(),
]);
try {
  const destination = await s3.createBucket();
  await start(destination);
  await fill();
  const pairs = [];
  for (let pair = 1; pair <= options.pairs; pair += 1) {
    process.stderr.write(`pair ${pair} of ${options.pairs}\n`);
    pairs.push({ floor: await runFloor(destination), command: await runCommand() });
  }
  report(pairs);
} finally {
  await Promise.all([cluster.close(), s3.stop()]);
}

async function start(destination: S3Destination): Promise<void> {
  const credentialsFile = join(cluster.dir, 'credentials');
  writeFileSync(credentialsFile, server.credentialsText(s3.credentials.full), { mode: 0o600 });
  const settings = { ...destination, credentialsFile, recipients: [recipient], keep: 1 };
  const snapshots = JSON.stringify({ every: '24h', keep: 1, minFreeBytes: 0, s3: settings });
  const quota = `quotaBackendBytes: ${2_048 + 2 * options.megabytes}MiB`;
  cluster.writeTopology(
    `${cluster.topologyText().replace('etcd: { ', `etcd: { ${quota}, `)}snapshots: ${snapshots}\n`,
  );
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  // The first scheduled snapshot must not overlap with a measurement.
  const bucket = new Bucket(destination, s3.credentials.full);
  const isUploaded = async () => (await listSnapshots(bucket, cluster.name)).some(({ complete }) => complete);
  await waitFor('the first scheduled upload', isUploaded, 300_000, 500);
}

async function fill(): Promise<void> {
  const variables = await cluster.etcdctlVariables();
  const pem = (name: string) => readFileSync(variables[`ETCDCTL_${name}`]!, 'utf8');
  const client = await connectKeyClient({
    endpoint: cluster.nodes[0]!.clientURL,
    ...{ ca: pem('CACERT'), cert: pem('CERT'), key: pem('KEY') },
    ...{ deadlineMs: 120_000, responseBytesMax: 64e6 },
  });
  try {
    for (let megabyte = 0; megabyte < options.megabytes; megabyte += 1)
      await client.putIfUnchanged(
        Array.from({ length: 1e6 / valueBytes }, (_, index) => ({
          key: Buffer.from(`/bench/${String(megabyte).padStart(6, '0')}/${index}`),
          value: randomBytes(valueBytes),
          modRevision: '0',
        })),
      );
  } finally {
    client.close();
  }
}

async function runFloor({ bucket }: S3Destination) {
  const env = { ...(await cluster.etcdctlVariables()), ...server.rcloneEnvironment(s3) };
  const timed = async (program: string, ...args: string[]) => {
    const outcome = await runProgram(program, args, { env, timeoutMs });
    if (outcome.code !== 0) throw new Error(`${program} ${describeOutcome(outcome)}`);
    return outcome.tookMs;
  };
  const plain = join(cluster.dir, 'floor.db');
  const encrypted = join(cluster.dir, 'floor.db.age');
  const saveMs = await timed(cluster.binaries.etcdctl, 'snapshot', 'save', plain);
  const encryptMs = await timed(server.ageBinary(), '--recipient', recipient, '--output', encrypted, plain);
  const uploadMs = await timed(
    server.rcloneBinary(),
    'copyto',
    '--no-check-dest',
    encrypted,
    `s3:${bucket}/floor`,
  );
  const { size } = statSync(plain);
  for (const file of [plain, encrypted]) rmSync(file);
  return { saveMs, encryptMs, uploadMs, ms: saveMs + encryptMs + uploadMs, size };
}

async function runCommand() {
  const node = cluster.nodes[0]!;
  let ms = 0;
  const memory = await peakMemoryDuring(node.agentPid, async () => {
    ms = (await cluster.must(['snapshot', 'upload'], { timeoutMs })).tookMs;
  });
  const testRestore = [...node.agentLog().matchAll(/test restore took (\d+) ms/g)].at(-1);
  if (testRestore === undefined) throw new Error('the agent did not log the duration of the test restore');
  return { ms, testRestoreMs: Number(testRestore[1]), memory };
}

interface Pair {
  readonly floor: Awaited<ReturnType<typeof runFloor>>;
  readonly command: Awaited<ReturnType<typeof runCommand>>;
}

function report(pairs: readonly Pair[]): void {
  type Figure = (pair: Pair) => number;
  const median = (figure: Figure) => pairs.map(figure).sort((a, b) => a - b)[Math.floor(pairs.length / 2)]!;
  const seconds = (figure: Figure) => `${(median(figure) / 1_000).toFixed(1)} s`;
  const ratioOf = (figure: Figure) => median((pair) => figure(pair) / pair.floor.ms);
  const verdict = (isMet: boolean, target: string) =>
    `(${isMet ? 'meets' : 'MISSES'} the target of ${target})`;
  const whole: Figure = ({ command }) => command.ms;
  const backup: Figure = ({ command }) => command.ms - command.testRestoreMs;
  const peakOf = (name: keyof MemoryPeaks) => Math.max(...pairs.map(({ command }) => command.memory[name]));
  const peakMB = peakOf('totalMB');
  const [save, encrypt, upload, floor] = (['saveMs', 'encryptMs', 'uploadMs', 'ms'] as const).map((name) =>
    seconds((pair) => pair.floor[name]),
  );
  const lines = [
    `snapshot of ${(median((pair) => pair.floor.size) / 1e6).toFixed(0)} MB, etcd ${cluster.binaries.version}, median of ${pairs.length}`,
    `floor                      ${floor}  (etcdctl ${save}, age ${encrypt}, rclone ${upload})`,
    `save, encrypt and upload   ${seconds(backup)}  ratio ${ratioOf(backup).toFixed(2)} ${verdict(ratioOf(backup) <= ratioMax, `${ratioMax}`)}`,
    `with the test restore      ${seconds(whole)}  ratio ${ratioOf(whole).toFixed(2)}`,
    `agent and child processes  peak ${peakMB.toFixed(0)} MB ${verdict(peakMB < peakMBMax, `${peakMBMax} MB`)}`,
    `separate peaks             agent ${peakOf('agentMB').toFixed(0)} MB, largest child ${peakOf('childMB').toFixed(0)} MB`,
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
}

function readOptions(): { megabytes: number; pairs: number } {
  try {
    const { values } = parseArgs({
      options: { megabytes: { type: 'string', default: '1000' }, pairs: { type: 'string', default: '3' } },
    });
    const parsed = { megabytes: Number(values.megabytes), pairs: Number(values.pairs) };
    if (Object.values(parsed).every((value) => Number.isInteger(value) && value > 0)) return parsed;
  } catch {
    // An unknown option gets the usage text too.
  }
  process.stderr.write(usage);
  process.exit(2);
}
