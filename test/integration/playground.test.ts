/** One command starts a complete local cluster, and another removes all of it. */
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  createWorkspace,
  defaultEtcdVersion,
  etcdBinaries,
  expectExit,
  fingerprintDirectory,
  kill,
  type ProgramOutcome,
  processesUsingDir,
  programPaths,
  repoRoot,
  runProgram,
  startProgram,
  waitFor,
} from '../support/index.js';
import { ManualPage } from '../support/manual/page.js';
import { interruptInTerminal } from '../support/terminal.js';

const { etcd, etcdctl } = etcdBinaries(defaultEtcdVersion);
let home: string;
let dir: string;

beforeAll(() => {
  home = createWorkspace('playground');
  dir = join(home, 'p');
});

function coordinator(...args: string[]): Promise<ProgramOutcome> {
  // A private home and temporary directory reveal any writes outside the playground directory.
  return runProgram(programPaths.coordinator, args, { env: environment() });
}

function environment(): Record<string, string> {
  mkdirSync(join(home, 'tmp'), { recursive: true });
  return { ETCD_BIN: etcd, HOME: home, TMPDIR: join(home, 'tmp') };
}

async function ctl(...args: string[]): Promise<ProgramOutcome> {
  const { stdout } = await coordinator('--state', join(dir, 'coordinator'), '-o', 'json', 'env');
  const { variables } = JSON.parse(stdout) as { variables: Record<string, string> };
  return runProgram(etcdctl, args, { env: variables, timeoutMs: 20_000 });
}

describe('playground', () => {
  test('up --detach starts a healthy cluster and writes only to its own directory', async () => {
    const outcome = await coordinator('playground', 'up', '--detach', '--dir', dir);
    expectExit(outcome, 0, 'playground down --dir');
    expect(outcome.stdout.match(/is healthy/g)).toHaveLength(3);
    expect((await ctl('put', 'kept', 'through everything')).code).toBe(0);
    expect(readdirSync(home).sort()).toEqual(['p', 'tmp']);
    expect(readdirSync(join(home, 'tmp'))).toEqual([]);
    expect(processesUsingDir(dir)).toHaveLength(6);
  });

  test('up on a running playground restarts no process', async () => {
    const before = pids();
    expectExit(await coordinator('playground', 'up', '--detach', '--dir', dir), 0);
    expect(pids()).toEqual(before);
  });

  test('status reports the playground, and other commands reach it with --state', async () => {
    const outcome = await coordinator('playground', 'status', '--dir', dir, '-o', 'json');
    expectExit(outcome, 0);
    expect(JSON.parse(outcome.stdout)).toMatchObject({
      kind: 'PlaygroundStatus',
      quorum: { voters: 3, healthy: 3, tolerates: 1 },
    });
    expectExit(await coordinator('--state', join(dir, 'coordinator'), 'health'), 0);
  });

  test('a dry run of apply refuses to install an etcd binary from a file, because the agents have a fixed etcdBinary', async () => {
    const sha256 = createHash('sha256').update(readFileSync(etcd)).digest('hex');
    const file = join(dir, 'other-etcd.yaml');
    const install = `install: { from: file, file: ${etcd}, sha256: ${sha256} }, `;
    writeFileSync(file, readFileSync(join(dir, 'cluster.yaml'), 'utf8').replace('etcd: { ', `$&${install}`));
    const words = ['apply', '-f', file, '--dry-run'];
    expectExit(await coordinator('--state', join(dir, 'coordinator'), ...words), 6, 'etcdBinary');
  });

  describe('break', () => {
    function breakIt(...args: string[]): Promise<ProgramOutcome> {
      return coordinator('playground', 'break', '--dir', dir, ...args);
    }
    const pidOf = (node: string) =>
      processesUsingDir(dir).find(({ dataDir }) => dataDir === join(dir, node, 'data'))?.pid;

    test.each([
      [[], 'no fault specified'],
      [['--kill', '--wipe'], 'one fault at a time'],
    ])('the fault options %j are a usage error, and no fault is injected', async (faults, words) => {
      const before = pids();
      expectExit(await breakIt('etcd1', ...faults), 2, words);
      expect(pids()).toEqual(before);
    });

    test('an unknown node and a missing playground directory are refused', async () => {
      expectExit(await breakIt('etcd7', '--kill'), 2, 'etcd0, etcd1, etcd2');
      const nowhere = join(home, 'nowhere');
      expectExit(
        await coordinator('playground', 'break', 'etcd1', '--kill', '--dir', nowhere),
        1,
        'there is no playground',
      );
    });

    test('--kill: etcd is restarted as the same member', async () => {
      const before = pidOf('etcd1');
      const outcome = await breakIt('etcd1', '--kill', '-o', 'json');
      expectExit(outcome, 0, 'killed etcd', 'is a healthy voter');
      const { memberBefore, memberAfter } = JSON.parse(outcome.stdout);
      expect(memberAfter).toBe(memberBefore);
      expect(pidOf('etcd1')).not.toBe(before);
    });

    test('--wipe: the leader rejoins as a new member, and the repair steps are reported', async () => {
      const outcome = await breakIt('leader', '--wipe', '-o', 'json');
      expectExit(outcome, 0, 'removed the old member', 'promoted to voter');
      const report = JSON.parse(outcome.stdout);
      expect(report.memberAfter).not.toBe(report.memberBefore);
      expect(report.members.map((member: { id: string }) => member.id)).toContain(report.memberAfter);
      expect(report.story.length).toBeGreaterThan(4);
    });

    test('--corrupt: the agent finds the damaged WAL record and replaces the member', async () => {
      const outcome = await breakIt('follower', '--corrupt', '-o', 'json');
      expectExit(outcome, 0, /replacing the member: its WAL is damaged/);
      const { memberBefore, memberAfter } = JSON.parse(outcome.stdout);
      expect(memberAfter).not.toBe(memberBefore);
    });

    test('--remove: a member removed through a peer rejoins automatically', async () => {
      const outcome = await breakIt('etcd2', '--remove', '-o', 'json');
      expectExit(outcome, 0, 'was removed manually');
      const { memberBefore, memberAfter } = JSON.parse(outcome.stdout);
      expect(memberAfter).not.toBe(memberBefore);
    });

    test('--hang --no-follow returns at once and says how to undo it', async () => {
      const before = pidOf('etcd0');
      const outcome = await breakIt('etcd0', '--hang', '--no-follow');
      expectExit(outcome, 0, `kill -CONT ${before}`, 'restarts etcd after 5s', 'events --node etcd0');
      expect(outcome.stdout).toContain('SIGSTOP');
      kill(before!, 'SIGCONT');
      await waitFor(
        'a healthy playground',
        async () => (await coordinator('playground', 'status', '--dir', dir)).code === 0,
        90_000,
      );
    });

    test('Ctrl-C stops the progress output of --wipe, and the repair continues', async () => {
      const running = startProgram(
        programPaths.coordinator,
        ['playground', 'break', 'follower', '--wipe', '--dir', dir],
        { env: environment() },
      );
      running.onLine((line) => {
        if (line.includes('deleted all of its data')) running.kill('SIGINT');
      });
      expectExit(await running.ended, 130, 'no longer watching');
      await waitFor(
        'a healthy playground',
        async () => (await coordinator('playground', 'status', '--dir', dir)).code === 0,
        90_000,
      );
    });

    test('a hung agent is reported as unreachable, and no fault is injected', async () => {
      const before = pidOf('etcd1');
      const { nodes } = JSON.parse(readFileSync(join(dir, 'playground.json'), 'utf8'));
      const { pid } = nodes.find(({ name }: { name: string }) => name === 'etcd1').agent;
      kill(pid, 'SIGSTOP');
      const outcome = await breakIt('etcd1', '--kill').finally(() => kill(pid, 'SIGCONT'));
      expectExit(outcome, 5, 'the agent on etcd1 is slow or hung');
      expect(pidOf('etcd1')).toBe(before);
    });
  });

  test('down --keep stops every process, and up resumes with the same data', async () => {
    expectExit(await coordinator('playground', 'down', '--keep', '--dir', dir), 0);
    expect(processesUsingDir(dir)).toEqual([]);
    const stopped = await coordinator('playground', 'status', '--dir', dir);
    expectExit(stopped, 5, 'agents not running: etcd0, etcd1, etcd2');
    // While it is stopped, a member loses its data. The next up is not given the etcd path.
    rmSync(join(dir, 'etcd1', 'data'), { recursive: true });
    const { ETCD_BIN: _, ...env } = environment();
    const words = ['playground', 'up', '--detach', '--dir', dir];
    expectExit(
      await runProgram(programPaths.coordinator, words, { env: { ...env, PATH: '/usr/bin:/bin' } }),
      0,
    );
    expect((await ctl('get', 'kept', '--print-value-only')).stdout).toBe('through everything\n');
    expect(JSON.parse(readFileSync(join(dir, 'playground.json'), 'utf8'))).toMatchObject({ etcd });
  });

  test('up does not report a removed member as unhealthy', async () => {
    const remove = ['member', 'remove', 'etcd2', '--yes'];
    expectExit(await coordinator('--state', join(dir, 'coordinator'), ...remove), 3);
    const outcome = await coordinator('playground', 'up', '--detach', '--dir', dir);
    expectExit(outcome, 0);
    expect(outcome.stdout.match(/ is (un)?healthy/g)).toEqual([' is healthy', ' is healthy']);
    expect(outcome.stderr, 'two members cannot survive a wipe').not.toContain('--wipe');
  });

  test('up with another etcd says that the running agents must be stopped first', async () => {
    const other = join(home, 'tmp', 'other-etcd');
    symlinkSync(etcd, other);
    const outcome = await coordinator('playground', 'up', '--detach', '--dir', dir, '--etcd', other);
    rmSync(other);
    expectExit(outcome, 0, `playground down --keep --dir ${dir}`);
  });

  test('down removes only its own files and leaves no process', async () => {
    expectExit(await coordinator('playground', 'down', '--dir', dir), 0);
    expect(processesUsingDir(dir)).toEqual([]);
    expect(readdirSync(dir)).toEqual(['other-etcd.yaml']);
    rmSync(dir, { recursive: true });
    expectExit(await coordinator('playground', 'down', '--dir', dir), 1, 'there is no playground');
  });

  test('up, down and status refuse a directory that is not a playground, and leave it unchanged', async () => {
    const other = join(home, 'documents');
    mkdirSync(other);
    writeFileSync(join(other, 'thesis.txt'), 'years of work');
    const before = fingerprintDirectory(other);
    for (const command of ['up', 'down', 'status']) {
      expectExit(await coordinator('playground', command, '--dir', other), 6, 'is not a playground');
    }
    // A marker file that the playground did not write is not accepted.
    writeFileSync(join(other, 'playground.json'), '{}');
    expectExit(await coordinator('playground', 'down', '--dir', other), 6, 'is not a playground');
    expect(readFileSync(join(other, 'thesis.txt'), 'utf8')).toBe('years of work');
    expect(fingerprintDirectory(other).filter((line) => line.startsWith('thesis'))).toEqual(
      before.filter((line) => line.startsWith('thesis')),
    );
  });

  /** Runs `playground up` and sends SIGINT at the first line that starts with `line`. */
  async function upUntil(line: string, ...args: string[]): Promise<ProgramOutcome> {
    const all = ['playground', 'up', '--nodes', '1', '--dir', dir, ...args];
    const running = startProgram(programPaths.coordinator, all, { env: environment() });
    let pressed = false;
    running.onLine((each) => {
      if (pressed || !each.startsWith(line)) return;
      pressed = true;
      running.kill('SIGINT');
    });
    return running.ended;
  }

  test('foreground up prints one JSON document, serves until Ctrl-C and then removes everything', async () => {
    const outcome = await upUntil('Press Ctrl-C to stop and remove', '-o', 'json');
    expectExit(outcome, 0, 'Stopped 1 nodes and removed');
    expect(JSON.parse(outcome.stdout)).toMatchObject({ kind: 'Playground' });
    expect(processesUsingDir(dir)).toEqual([]);
    expect(existsSync(dir)).toBe(false);
  });

  test('foreground up, once stopped by another command, exits without touching a newer playground', async () => {
    const all = ['playground', 'up', '--nodes', '1', '--dir', dir];
    const running = startProgram(programPaths.coordinator, all, { env: environment() });
    await new Promise<void>((resolve) => {
      running.onLine((line) => {
        if (line.startsWith('Press Ctrl-C to stop')) resolve();
      });
    });
    expectExit(await coordinator('playground', 'down', '--dir', dir), 0);
    expectExit(await coordinator('playground', 'up', '--nodes', '1', '--detach', '--dir', dir), 0);
    running.kill('SIGTERM');
    expectExit(await running.ended, 0, 'stopped by another command');
    expect((await ctl('put', 'still', 'there')).code).toBe(0);
    expectExit(await coordinator('playground', 'down', '--dir', dir), 0);
  });

  for (const phase of ['Wait until all members', 'Create the CAs', 'Start 1 agents'])
    test(`foreground up interrupted at "${phase}" exits 130 and leaves nothing behind`, async () => {
      let outcome = await upUntil(phase);
      // Startup may finish before the signal arrives, which gives exit code 0, but not five times in a row.
      for (let retry = 1; retry <= 4 && outcome.code === 0; retry += 1) outcome = await upUntil(phase);
      expectExit(outcome, 130, 'everything was stopped and removed');
      expect(processesUsingDir(dir)).toEqual([]);
      expect(existsSync(dir)).toBe(false);
    });

  test('an interrupted up --detach stops its processes and keeps the directory', async () => {
    expectExit(await upUntil('Start 1 agents', '--detach'), 130, `kept ${dir}`, `playground up --dir ${dir}`);
    expect(processesUsingDir(dir)).toEqual([]);
    expect(existsSync(dir)).toBe(true);
    expectExit(await coordinator('playground', 'down', '--dir', dir), 0);
    expect(existsSync(dir)).toBe(false);
  });

  test('Ctrl-C stops a pre-existing playground and keeps its data', async () => {
    expectExit(await coordinator('playground', 'up', '--nodes', '1', '--detach', '--dir', dir), 0);
    expect((await ctl('put', 'kept', 'again')).code).toBe(0);
    expectExit(await coordinator('playground', 'down', '--keep', '--dir', dir), 0);
    expectExit(await upUntil('Start 1 agents', '--nodes', '1'), 130, `kept ${dir}`);
    expectExit(await upUntil('Press Ctrl-C to stop the playground and keep'), 0, `kept their data in ${dir}`);
    expect(processesUsingDir(dir)).toEqual([]);
    expectExit(await coordinator('playground', 'up', '--detach', '--dir', dir), 0);
    expect((await ctl('get', 'kept', '--print-value-only')).stdout).toBe('again\n');
    expectExit(await coordinator('playground', 'down', '--dir', dir), 0);
  });

  test('a missing etcd binary is a usage error that suggests --etcd', async () => {
    const outcome = await coordinator('playground', 'up', '--etcd', join(home, 'no-etcd'), '--dir', dir);
    expectExit(outcome, 2, 'no-etcd', '--etcd PATH');
    expect(existsSync(dir)).toBe(false);
  });
});

interface Demo {
  readonly undo: { readonly deleted: number; readonly restored: number };
  readonly health: readonly { readonly kind: string }[];
  readonly members: readonly { readonly id: string; readonly name: string; readonly isLeader: boolean }[];
  readonly fault: { readonly memberBefore: string; readonly memberAfter: string };
  readonly writes: {
    readonly acknowledged: number;
    readonly found: number;
    readonly missing: readonly string[];
    readonly longestStallMs: number;
  };
  readonly healMs: number;
}

describe('demo', () => {
  afterAll(() => {
    expect(processesUsingDir(home)).toEqual([]);
  });

  test('repairs a wiped member under load, keeps every acknowledged write, undoes a delete, exits 0 and cleans up', async () => {
    const outcome = await coordinator('-o', 'json', 'playground', 'demo');
    expectExit(
      outcome,
      0,
      'deleted all of its data',
      'is a healthy voter',
      'Everything was stopped and removed.',
    );
    expect(outcome.stderr).not.toMatch(/UNAVAILABLE|ECONN|etcdserver|addMember/);
    expect(outcome.stderr.match(/^Wait until all members.*\n.*/gm)).toEqual([
      'Wait until all members are healthy ...\nStart a client that writes unique keys continuously ...',
    ]);
    const report = JSON.parse(outcome.stdout) as Demo;
    expect(report.health.map(({ kind }) => kind)).toEqual(['healthy', 'healthy', 'healthy']);
    expect(report.fault.memberAfter).not.toBe(report.fault.memberBefore);
    expect(report.members.map(({ id }) => id)).toContain(report.fault.memberAfter);
    expect(report.members.map(({ id }) => id)).not.toContain(report.fault.memberBefore);
    expect(report.writes.acknowledged).toBeGreaterThan(5);
    expect(report.writes).toMatchObject({ found: report.writes.acknowledged, missing: [] });
    expect(outcome.stderr).toMatch(/\d\d:\d\d:\d\d.* delete .*\/app\/\* \(3 keys\)/);
    expect(outcome.stderr).toMatch(
      /^to undo the delete .*: (.* data restore \/app\/ --deleted \d+)\n\$ \1 --yes\n3 keys restored/m,
    );
    expect(report.undo).toEqual({ deleted: 3, restored: 3 });
    expect(report.healMs).toBeGreaterThan(1_000);
    expect(report.writes.longestStallMs).toBeGreaterThan(0);
    expect(readdirSync(join(home, 'tmp'))).toEqual([]);
    expect(processesUsingDir(join(home, 'tmp'))).toEqual([]);
  });

  test('refuses to run with fewer than three nodes', async () => {
    expectExit(await coordinator('playground', 'demo', '--nodes', '2'), 2, 'at least 3 nodes');
  });

  test('exits 130 and cleans up if interrupted during the repair', async () => {
    const running = startProgram(programPaths.coordinator, ['playground', 'demo'], { env: environment() });
    running.onLine((line) => {
      if (line.includes('replacing the member')) running.kill('SIGINT');
    });
    expectExit(await running.ended, 130, 'interrupted');
    expect(readdirSync(join(home, 'tmp'))).toEqual([]);
    expect(processesUsingDir(home)).toEqual([]);
  });

  test.each([
    ['under a spinner', /Enrol/],
    ['between the spinners', /killed etcd/],
  ])('exits 130 and cleans up after Ctrl-C in a terminal %s', async (_when, trigger) => {
    const { code, screen } = await interruptInTerminal(['playground', 'demo'], trigger, environment());
    expect(code, screen).toBe(130);
    expect(screen).toContain('interrupted; everything was stopped and removed');
    expect(readdirSync(join(home, 'tmp'))).toEqual([]);
    expect(processesUsingDir(home)).toEqual([]);
  });

  // The `playground up` tests cover the other phases.
  test('exits 130 and cleans up if interrupted while etcd starts', async () => {
    const running = startProgram(programPaths.coordinator, ['playground', 'demo'], { env: environment() });
    running.onLine((line) => {
      if (line.startsWith('Wait until all members') && line.endsWith(' ...')) running.kill('SIGINT');
    });
    expectExit(await running.ended, 130, 'interrupted');
    expect(readdirSync(join(home, 'tmp'))).toEqual([]);
    expect(processesUsingDir(home)).toEqual([]);
  });
});

test('the README playground commands work verbatim in a new shell in a checkout', async () => {
  const block = new ManualPage('README.md').step('playground up').text;
  expect(block).toContain('/tmp/playground');
  const words = `cd '${repoRoot}'\n${block.replaceAll('/tmp/playground', join(home, 'pasted'))}`;
  // The PATH includes node, but neither etcdctl nor this checkout.
  const env = {
    COORDINATOR_CHECKOUT: repoRoot,
    HOME: home,
    PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
  };
  const outcome = await runProgram('/bin/bash', ['-ec', words], { env });
  expectExit(
    outcome,
    0,
    'is a healthy voter',
    `next: eval "$(${repoRoot}/node_modules/.bin/coordinator --state`,
  );
  expect(outcome.stdout.match(/, started, etcd\d, /g)).toHaveLength(3);
  expect(outcome.stderr).not.toContain('environment variable');
  expect(processesUsingDir(home)).toEqual([]);
});

function pids(): number[] {
  return processesUsingDir(dir)
    .map(({ pid }) => pid)
    .sort((a, b) => a - b);
}
