/**
 * Runs the commands from the manual's backup, maintenance and recovery pages verbatim. Flags answer any prompts. The
 * last test fails if a page has a command that is not covered.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { describeOutcome, type ProgramOutcome, rotatingEtcdVersion, waitFor } from '../support/index.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const pages = [
  'backup',
  'coordinator-state',
  'database-size',
  'delete-data',
  'lost-cluster',
  'lost-coordinator',
  'lost-quorum',
  'manual-stages',
  'nodes',
  'recovery',
  'replace-host',
  'restart',
  'restore-cluster',
  'restore-keys',
  'settings',
  'slow',
];
const commands = new Set(
  pages.flatMap((page) =>
    [
      ...readFileSync(join(import.meta.dirname, '../../docs/guides', `${page}.md`), 'utf8').matchAll(
        /^ {4}coordinator (.*?)(?: +#.*)?$/gm,
      ),
    ].map(([, words]) => words!),
  ),
);
const tested = new Set([
  // Needs a snapshot schedule: test/integration/snapshot-fetch.test.ts.
  'snapshot fetch --to /srv/backup --keep 30',
  // Adding, removing and replacing nodes: test/integration/grow.test.ts.
  'install etcd3 --package etcd-agent_*.deb',
  // test/integration/converge.test.ts.
  'apply -f cluster.yaml --converge --remove etcd3',
  // test/hosts/ssh-install.test.ts.
  'install --manual --package FILE',
  // A lost coordinator: test/integration/lost-coordinator.test.ts, and test/hosts/lost-coordinator.test.ts over ssh.
  'adopt inspect --endpoints https://HOST:2379 --write cluster.yaml',
  'init -f cluster.yaml',
  'install --replace-coordinator --package etcd-agent_*.deb',
  'adopt take',
  'adopt finish',
  // test/hosts/lost-coordinator-host.test.ts.
  'state import /var/lib/etcd-agent/coordinator.state --recovery-file recovery.txt',
  // test/hosts/lost-coordinator.test.ts.
  'apply -f cluster.adopted.yaml --converge',
  'certs client NAME',
  // test/integration/data-restore.test.ts and point-in-time.test.ts.
  'data log /app/',
  'data restore /app/ --deleted 71-90 --dry-run --keys',
  'data restore /app/ --deleted 71-90',
  'data restore /app/ --until 10m',
  'data restore /app/ --from NODE:NAME --until "2026-12-26 10:04"',
  'data restore PREFIX --until N --dry-run',
  'data restore PREFIX --until N',
  'data restore PREFIX --from FILE',
  'data get KEY --until N',
  'data restore KEY --exact --until N --overwrite',
  // Need an S3 server: test/integration/total-loss.test.ts.
  'state import s3:latest --recovery-file recovery.txt --credentials-file s3.ini',
  'backup init --recovery-file recovery.txt',
  'rebuild',
  'topology > cluster.yaml',
  'install --package etcd-agent_*.deb',
  'rebuild --recovery-file recovery.txt',
  // Also needs ssh: test/hosts/readme.test.ts.
  'apply -f cluster.yaml --converge --package etcd-agent_*.deb',
]);

const yes = ['--yes'];
const confirmed = ['--yes', '--confirm', 'test'];

let world: HealingWorld;
/** Values for the placeholders in the pages. */
const placeholders: Record<string, string> = {};

beforeAll(async () => {
  world = await HealingWorld.start({ version: rotatingEtcdVersion('3.5.30'), nodes: 3 });
  const { dir, topologyFile } = world.cluster;
  writeFileSync(join(dir, 'passphrase'), 'correct horse battery\n');
  Object.assign(placeholders, {
    '/root/passphrase': join(dir, 'passphrase'),
    '/srv/backup/coordinator.state': join(dir, 'second.state'),
    '/srv/backup': dir,
    'cluster.yaml': topologyFile,
    NODE: 'etcd1',
  });
  return () => world.close();
});

/** Runs one command from a page. `more` holds extra arguments, such as flags that answer its prompts. */
async function runDocumented(line: string, more: readonly string[] = [], code = 0): Promise<ProgramOutcome> {
  expect(commands, 'a line of the manual').toContain(line);
  tested.add(line);
  const words = [...line.matchAll(/"([^"]*)"|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain!);
  const typed = words.map((word) => placeholders[word] ?? word);
  const [flag, state] = typed;
  const outcome = await world.cluster.coordinator(
    flag === '--state' ? typed.slice(2).concat(more) : [...typed, ...more],
    {
      timeoutMs: 180_000,
      ...(flag === '--state' ? { stateDir: state! } : {}),
    },
  );
  expect(outcome.code, `${line} ${describeOutcome(outcome)}`).toBe(code);
  return outcome;
}

const healthy = () =>
  waitFor(
    'a healthy cluster',
    async () => (await world.cluster.coordinator(['status'])).code === 0,
    90_000,
    500,
  );

test('backup guides: snapshots are saved and tested, and the state is exported and imported', async () => {
  const { dir } = world.cluster;
  await runDocumented('snapshot save', [join(dir, 'now.db')]);
  await runDocumented('snapshot save /srv/backup --verify');
  const [newest] = readdirSync(dir).filter((name) => name.endsWith('.snapshot.db'));
  placeholders.FILE = join(dir, newest!);
  await runDocumented('snapshot verify FILE');
  expect((await runDocumented('snapshot list')).stdout).toContain(newest!);
  await runDocumented('state export /srv/backup/coordinator.state --passphrase-file /root/passphrase');
  Object.assign(placeholders, { NEWDIR: join(dir, 'imported') });
  const snapshot = placeholders.FILE;
  placeholders.FILE = join(dir, 'second.state');
  await runDocumented('--state NEWDIR state import FILE --passphrase-file /root/passphrase');
  await runDocumented('state refresh --dry-run');
  await runDocumented('state refresh');
  placeholders.FILE = snapshot;
});

test('maintenance guides: space is freed, healing is paused, and a member is removed and re-added', async () => {
  await runDocumented('quota');
  await runDocumented('compact', yes);
  await runDocumented('defrag --dry-run');
  await runDocumented('defrag', yes);
  await runDocumented('alarm list');
  await runDocumented('data top');
  await runDocumented('alarm disarm NOSPACE');
  await runDocumented('apply -f cluster.yaml --dry-run');
  await runDocumented('apply -f cluster.yaml');
  await runDocumented('apply -f cluster.yaml --converge', yes);
  await runDocumented('check');
  await runDocumented('member move-leader etcd1');
  await runDocumented('restart', yes);
  await runDocumented('restart etcd1', yes);
  await runDocumented('restart --pending', yes);
  await runDocumented('quota set 4GiB', yes);
  expect((await world.cluster.must(['topology'])).stdout).toContain('quotaBackendBytes: 4294967296');
  await runDocumented('heal pause --for 2h --reason "new switch"');
  await runDocumented('heal resume');
  await runDocumented('member remove etcd1', yes);
  await runDocumented('member replace etcd1', yes);
  await healthy();
  await runDocumented('token etcd1 --replace');
  await runDocumented('bootstrap', yes);
  await runDocumented('node accept-disk etcd1');
  // The page documents that this is refused after a successful bootstrap.
  await runDocumented('bootstrap --reset', yes, 6);
});

test('recovery guides: a restore is undone, keys are deleted, and a lost quorum is recovered', async () => {
  await runDocumented('status');
  await runDocumented('explain NODE');
  await runDocumented('restore FILE --dry-run');
  await runDocumented('restore FILE', confirmed);
  await runDocumented('restore undo', confirmed);
  await runDocumented('data list');
  await runDocumented('data delete --preset kubernetes --dry-run');
  await runDocumented('data delete --preset openshift', confirmed);
  await runDocumented('audit list');
  const lost = world.nodes.slice(0, 2);
  await Promise.all(lost.map((node) => wipeDataDir(node, 'killed')));
  await waitFor('no quorum', async () => (await world.list()) === undefined, 30_000);
  await runDocumented('recover --dry-run');
  await runDocumented('recover', confirmed);
  await healthy();
});

test('every command in the backup, maintenance and recovery guides is run by a test', () => {
  expect([...commands].filter((command) => !tested.has(command))).toEqual([]);
});
