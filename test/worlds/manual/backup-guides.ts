/** Replays the guides to backups, the coordinator's state and the database size. The tests run in order. */
import { copyFileSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EtcdError } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { expectExit, runProgram, waitFor } from '../../support/index.js';
import { asOnRealHosts } from '../../support/manual/as-shown.js';
import { ManualPage } from '../../support/manual/page.js';
import { programPaths } from '../../support/programs.js';
import { powerOff } from '../loopback/faults.js';
import { GuideReplay, yes } from './guide-replay.js';

const apply = 'apply -f cluster.yaml';
const agentCopy = '/var/lib/etcd-agent/coordinator.state';
const importCopy = `state import ${agentCopy} --recovery-file recovery.txt`;
/** The columns `USED` and `LEADER`. */
const usage = [/\d+ % +(yes|-)/];
/** The method depends on whether a member already reports its size after the compaction. */
const methods = [/\b(online|offline)\b/];
/** The columns `ROLE`, `RAFT INDEX` and `RAFT TERM`. */
const memberColumns = [/\bvoter\b/, /\d+ +\d+$/];
const numbers = [/\b\d+(-\d+)?\b/];

/** Shows the test's `srv` directory as `/srv`. */
class BackupReplay extends GuideReplay {
  override page(guide: string): ManualPage {
    const asShown = (printed: string) =>
      asOnRealHosts(this.world.cluster, printed).replaceAll('/root/srv/', '/srv/');
    return new ManualPage(`docs/guides/${guide}.md`, { asShown });
  }
}

export function defineBackupGuideTests(): void {
  const replay = new BackupReplay(['backup', 'coordinator-state', 'lost-coordinator', 'database-size']);
  const { placeholders } = replay;
  const path = (name: string) => join(replay.world.cluster.dir, name);

  /** Runs `coordinator topology > cluster.yaml`, and adds the keys of each YAML text to their sections. */
  async function editTopology(...edits: string[]): Promise<void> {
    const { cluster } = replay.world;
    const printed = await runProgram(programPaths.coordinator, ['--state', cluster.stateDir, 'topology']);
    expectExit(printed, 0);
    const topology = parse(printed.stdout);
    for (const [section, keys] of edits.flatMap((edit) => Object.entries<object>(parse(edit))))
      topology[section] = { ...topology[section], ...keys };
    cluster.writeTopology(stringify(topology));
  }

  /** Runs a step that is not a coordinator command. */
  async function runShell(guide: string, command: string): Promise<void> {
    const { dir, stateDir } = replay.world.cluster;
    const { text } = replay.page(guide).step(command);
    const script = text.replaceAll('/root/', `${dir}/`).replaceAll('/var/lib/etcd-coordinator', stateDir);
    expectExit(await runProgram('sh', ['-ec', script], { cwd: dir }), 0);
  }

  /** Returns false if an alarm or an election rejects the write. */
  async function put(key: string, value: string): Promise<boolean> {
    try {
      await replay.world.admin(replay.world.cluster.node('etcd0')).put(key, value);
      return true;
    } catch (error) {
      if (error instanceof EtcdError) return false;
      throw error;
    }
  }

  test('the history is limited', async () => {
    // The small quota is for the next test, whose large writes can make a member on a busy machine seem hung.
    const forNextTest = '{ etcd: { quotaBackendBytes: 64MiB }, healing: { hang: 10m, slowThreshold: 1m } }';
    await editTopology(replay.page('database-size').step('autoCompactionMode').text, forNextTest);
    await replay.run('database-size', apply, { more: yes });
    for (let index = 0; index < 120; index++)
      await waitFor('a write', () => put(`/app/config/${index}`, 'x'.repeat(2_000)));
  });

  test('a full database accepts writes again', async () => {
    const { world } = replay;
    const isFull = async () =>
      !(await put('/app/report', 'x'.repeat(500_000))) &&
      (await world.admin(await world.leader()).alarms()).length > 0;
    await waitFor('a NOSPACE alarm', isFull, 120_000, 1);
    const options = { section: 'the-database-is-full', varies: usage };
    await replay.run('database-size', 'alarm list', { ...options, code: 3 });
    await replay.run('database-size', 'compact', { ...options, more: yes });
    await replay.run('database-size', 'defrag --dry-run', { varies: methods });
    await replay.run('database-size', 'defrag', { ...options, varies: methods });
    await replay.run('database-size', 'alarm disarm NOSPACE', options);
    await replay.run('database-size', 'quota', options);
  });

  test('the quota is raised, and maintenance is enabled without a restart', async () => {
    const { cluster } = replay.world;
    await replay.run('database-size', 'quota set 4GiB', { more: yes, varies: usage });
    await editTopology(replay.page('database-size').step('maintenance:').text);
    expect(readFileSync(cluster.topologyFile, 'utf8')).toContain('quotaBackendBytes: 4294967296');
    const pids = cluster.etcdPids();
    await replay.run('database-size', apply, { more: yes });
    expect(cluster.etcdPids()).toEqual(pids);
  });

  test('snapshots are scheduled without a restart, copied and tested', async () => {
    const { cluster } = replay.world;
    const pids = cluster.etcdPids();
    await editTopology(replay.page('backup').step('snapshots:').text);
    await replay.run('backup', apply, { more: yes });
    expect(cluster.etcdPids()).toEqual(pids);
    const isListed = async () => {
      const { stdout } = await cluster.coordinator(['snapshot', 'list']);
      return stdout.match(/\.snapshot\.db .*Z$/gm)?.length === 3 && stdout.match(/ current$/gm)?.length === 3;
    };
    await waitFor('a verified snapshot on each node', isListed, 240_000, 2_000);
    await replay.run('backup', 'snapshot list', { varies: numbers });

    placeholders['/srv/backup'] = path('srv/backup');
    mkdirSync(path('srv/backup'), { recursive: true });
    const fetched = await replay.run('backup', 'snapshot fetch --to /srv/backup', {
      varies: [/taken .* ago/],
    });
    placeholders.FILE = /^fetched (\S+)/m.exec(`${fetched.stdout}${fetched.stderr}`)?.[1] ?? '';
    await replay.run('backup', 'snapshot verify FILE', { varies: numbers });
    await replay.run('backup', 'snapshot save /srv/backup --verify', { varies: numbers });
    await replay.run('backup', 'snapshot fetch --to /srv/backup --keep 30');
    await replay.run('backup', 'snapshot prune --keep 20');
  });

  test('a recovery file is created, verified and replaced', async () => {
    const run = (line: string) => replay.run('coordinator-state', line, { section: 'the-recovery-file' });
    await run('backup init --recovery-file recovery.txt');
    await run('backup verify --recovery-file recovery.txt');
    await run('status');
    await runShell('coordinator-state', 'rm recovery.txt');
    expect((await replay.world.cluster.must(['status'])).stdout).not.toContain('stateNotBackedUp');
    await replay.run('coordinator-state', 'backup init --rotate --recovery-file NEWFILE');
    renameSync(path('NEWFILE'), path('vault'));
  });

  test('a damaged file is repaired from an export', async () => {
    const { cluster } = replay.world;
    await runShell('coordinator-state', 'umask 077');
    Object.assign(placeholders, {
      '/root/passphrase': path('passphrase'),
      '/srv/backup/coordinator.state': path('export.state'),
      FILE: path('export.state'),
    });
    const run = (line: string) => replay.run('coordinator-state', line);
    await run('state export /srv/backup/coordinator.state --passphrase-file /root/passphrase');
    writeFileSync(join(cluster.stateDir, 'ca/peer-ca-key.pem'), '');
    await replay.run('coordinator-state', 'status', { section: 'damaged-files', code: 3 });
    await run('--state NEWDIR state import FILE --passphrase-file /root/passphrase');
    await runShell('coordinator-state', 'cp -p NEWDIR');
    await replay.waitUntilHealthy();
    await runShell('coordinator-state', 'rm -r NEWDIR');
  });

  test("a refresh shows and takes a colleague's changes", async () => {
    const { cluster } = replay.world;
    const colleague = { stateDir: path('colleague'), cwd: cluster.dir };
    const copy = join(cluster.node('etcd1').stateDir, 'coordinator.state');
    await cluster.must(['state', 'import', copy, '--recovery-file', 'vault'], colleague);
    await editTopology('snapshots: { keep: 12 }');
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', ...yes], colleague);
    await cluster.must(['certs', 'client', 'patroni'], colleague);
    const varies = [/generation: \d+ -> \d+/];
    await replay.run('coordinator-state', 'state refresh --dry-run', { varies });
    await replay.run('coordinator-state', 'state refresh', { varies });
    expect((await cluster.must(['status'])).stdout).not.toContain('is behind');
  });

  test("a lost state directory is replaced by an export or an agent's copy, also if a member is lost with it", async () => {
    const { cluster } = replay.world;
    const loseState = (name: string) => renameSync(cluster.stateDir, path(name));
    loseState('lost-first');
    await replay.run('lost-coordinator', 'state import FILE --passphrase-file /root/passphrase');

    loseState('lost-second');
    placeholders[agentCopy] = join(cluster.node('etcd1').stateDir, 'coordinator.state');
    copyFileSync(path('vault'), path('recovery.txt'));
    await replay.run('lost-coordinator', importCopy, { section: 'import-an-agents-copy' });
    await runShell('lost-coordinator', 'rm recovery.txt');
    await replay.run('lost-coordinator', 'status', { varies: memberColumns });

    loseState('lost-third');
    await powerOff(cluster.node('etcd0'));
    copyFileSync(path('vault'), path('recovery.txt'));
    await replay.run('lost-coordinator', importCopy, { section: 'if-the-lost-host-also-ran-etcd', code: 5 });
  });

  replay.testCoverage([
    // editTopology above.
    'topology > cluster.yaml',
    // The colleague's import above, into another state directory.
    'state import coordinator.state --recovery-file recovery.txt',
    // test/integration/lost-coordinator.test.ts, and test/hosts/lost-coordinator.test.ts over ssh.
    'adopt inspect --endpoints https://HOST:2379 --write cluster.yaml',
    'init -f cluster.yaml',
    'install --replace-coordinator',
    'adopt take',
    'adopt finish',
    'apply -f cluster.adopted.yaml',
    'certs client NAME',
    // test/hosts/lost-coordinator-host.test.ts.
    'apply -f cluster.yaml',
    // test/integration/total-loss.test.ts.
    'state import s3:latest --recovery-file recovery.txt --credentials-file s3.ini',
  ]);
}
