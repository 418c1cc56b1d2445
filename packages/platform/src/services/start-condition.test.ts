/** Checks that the built-in supervisor and the systemd shell scripts evaluate the start conditions identically. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  closeSync,
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { linuxFiles } from '../files/linux-files.js';
import { currentBootId } from '../process/processes.js';
import { renderDropIn, renderUnitScript } from '../systemd/unit-file.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { bootFilePaths, bootPermitText, startVerdictText } from './boot-files.js';
import { damageOverrideFile } from './database-check.js';
import { exitLogFile, parseExitLog, serviceExitsMax } from './exit-log.js';
import type { EtcdUnit } from './service-manager.js';
import { diskVerifiedText, startCondition } from './start-condition.js';
import { contradictsStopMark, stopMarkPaths } from './stop-mark.js';
import { readWalMark } from './wal-mark.js';

const bootId = '6c1c7a0e-0000-4000-8000-000000000000';
/** Larger than one read chunk. */
const preallocated = 300_000;
const segments = [0, 1, 2].map((number) => `${String(number).padStart(16, '0')}-00000000000000ff.wal`);

function world() {
  const directory = temporaryDirectory();
  const at = (name: string) => join(directory, name);
  const unit: EtcdUnit & { diskVerifiedFile: string } = {
    binary: '/bin/true',
    environmentFile: at('etcd.conf'),
    dataDir: at('100% da ta'),
    firstStartPermitFile: at('permit'),
    diskVerifiedFile: at('cleared'),
  };
  const wal = (name = '') => join(unit.dataDir, 'member', 'wal', name);
  /** Writes into a preallocated segment, as etcd does. */
  const write = (segment: string, text: string) => {
    const size = (written.get(segment) ?? 0) + text.length;
    written.set(segment, size);
    truncateSync(wal(segment), size - text.length);
    appendFileSync(wal(segment), text);
    truncateSync(wal(segment), Math.max(size, preallocated));
  };
  const written = new Map<string, number>();
  mkdirSync(wal(), { recursive: true });
  for (const segment of segments.slice(0, 2)) {
    writeFileSync(wal(segment), '');
    write(segment, `the head of ${segment}`);
  }
  const markDiskVerified = async (id = bootId) =>
    writeFileSync(
      unit.diskVerifiedFile,
      diskVerifiedText({ bootId: id, mark: await readWalMark(linuxFiles, unit, '8e9e05c52164694d') }),
    );
  return { unit, at, wal, write, markDiskVerified };
}

/**
 * Runs the drop-in's commands for one setting as systemd would, and returns whether all that matter succeeded. A shell
 * function replaces systemctl: it lists `$JOB`, and reports the agent as stopped unless `$AGENT` is set.
 */
function runHooks(unit: EtcdUnit, setting: string, variables: Record<string, string> = {}): boolean {
  const script = join(dirname(unit.environmentFile), 'script');
  const systemctl = `systemctl() {
    case "$*" in
    list-jobs*) echo "7 etcd.service $JOB running" ;;
    *ActiveState*) echo "ActiveState=\${AGENT:-failed}" ;;
    *LoadState*) echo "LoadState=\${LOAD:-loaded}" ;;
    esac
  }
  sleep() { eval "$WHILE_WAITING"; }
  head() { case "$3" in *.wal) echo "$3" >>"\${READS:-/dev/null}" ;; esac; command head "$@"; }
  `;
  writeFileSync(script, `${systemctl}${renderUnitScript(unit)}`);
  const pattern = new RegExp(`^${setting}=(-?)\\+/bin/sh ${script} (\\S+)$`, 'gm');
  const hooks = [...renderDropIn(unit, script).matchAll(pattern)];
  expect(hooks).not.toEqual([]);
  const env = { PATH: process.env.PATH, ETCD_DATA_DIR: unit.dataDir, ...variables };
  return hooks.every(
    ([, mayFail, command]) =>
      spawnSync('/bin/sh', [script, command!], { env, timeout: 60_000 }).status === 0 || mayFail === '-',
  );
}

function conditionBySystemd(unit: EtcdUnit, variables?: Record<string, string>): 'met' | 'unmet' {
  return runHooks(unit, 'ExecStartPre', variables) ? 'met' : 'unmet';
}

test.each([
  ['names its process', (pid: number) => pid, 'SIGKILL'],
  ['is left over from an earlier process', () => 2 ** 30, 'SIGTERM'],
])('if a kill request %s, a stop ends etcd with the matching signal', async (_, requested, signal) => {
  const { unit, at } = world();
  const etcd = spawn('sleep', ['60']);
  writeFileSync(at('kill-request'), `${requested(etcd.pid!)}\n`);
  runHooks(unit, 'ExecStop', { MAINPID: String(etcd.pid) });
  etcd.kill('SIGTERM');
  expect(await once(etcd, 'exit')).toEqual([null, signal]);
  expect(existsSync(at('kill-request'))).toBe(false);
});

describe('the exit log', () => {
  const exitsOf = ({ diskVerifiedFile }: World['unit']) =>
    parseExitLog(readFileSync(exitLogFile(diskVerifiedFile), 'utf8'));

  test('records stop requests and how each run ended, but not a refused start', () => {
    const { unit } = world();
    const beforeMs = Date.now();
    runHooks(unit, 'ExecStop', { MAINPID: String(process.pid) });
    for (const variables of [
      { SERVICE_RESULT: 'exit-code', EXIT_CODE: 'exited', EXIT_STATUS: '2' },
      { SERVICE_RESULT: 'signal', EXIT_CODE: 'killed', EXIT_STATUS: 'KILL' },
      { SERVICE_RESULT: 'exit-code' },
      { SERVICE_RESULT: 'oom-kill', EXIT_CODE: 'killed', EXIT_STATUS: 'KILL' },
      { SERVICE_RESULT: 'oom-kill' },
    ])
      runHooks(unit, 'ExecStopPost', variables);
    const exits = exitsOf(unit);
    expect(exits.map(({ kind, status }) => `${kind} ${status}`.trim())).toEqual([
      'stop',
      'exited 2',
      'signalled SIGKILL',
      'outOfMemory',
      'outOfMemory',
    ]);
    expect(exits.filter(({ atMs }) => atMs < beforeMs || atMs > Date.now() + 1)).toEqual([]);
  });

  test('drops its oldest lines, and damaged lines are ignored', () => {
    const { unit } = world();
    writeFileSync(exitLogFile(unit.diskVerifiedFile), `${'1.5 stop\n'.repeat(100)}garbled line\n7\n`);
    runHooks(unit, 'ExecStopPost', { SERVICE_RESULT: 'oom-kill' });
    const exits = exitsOf(unit);
    expect(exits).toHaveLength(serviceExitsMax - 1);
    expect(exits.slice(-2)).toMatchObject([{ atMs: 1_500, kind: 'stop' }, { kind: 'outOfMemory' }]);
  });
});

test('an OOM kill is a crash, although systemd runs ExecStop= with the PID, so the restart needs no agent', async () => {
  const { unit, markDiskVerified } = world();
  await markDiskVerified();
  runHooks(unit, 'ExecStop', { MAINPID: String(2 ** 30), SERVICE_RESULT: 'oom-kill' });
  runHooks(unit, 'ExecStopPost', { SERVICE_RESULT: 'oom-kill', EXIT_CODE: 'killed', EXIT_STATUS: 'KILL' });
  const exits = parseExitLog(readFileSync(exitLogFile(unit.diskVerifiedFile), 'utf8'));
  expect(exits.map(({ kind }) => kind)).toEqual(['outOfMemory']);
  expect(conditionBySystemd(unit)).toBe('met');
});

test('without a run directory, as after the removal of the package, a start logs no error', () => {
  const { unit, at } = world();
  const script = renderUnitScript({ ...unit, startedWithFile: at('missing/started-with') });
  const result = spawnSync('/bin/sh', ['-c', script, 'sh', 'record'], { encoding: 'utf8' });
  expect(result).toMatchObject({ status: 0, stdout: '', stderr: '' });
});

test('etcd does not start if a read error prevents comparing its WAL with the verified one', async () => {
  const { unit, markDiskVerified } = world();
  await markDiskVerified();
  const failingDisk = { ...linuxFiles, readRange: () => Promise.reject(new Error('EIO')) };
  expect((await startCondition(linuxFiles, unit, async () => bootId)).kind).toBe('met');
  expect((await startCondition(failingDisk, unit, async () => bootId)).kind).toBe('unmet');
});

type World = ReturnType<typeof world>;

const isExpectedJob = `pwd | grep -q '100% da ta/member/snap$' && grep -q '^{"path":"db","runAs":{"uid":65534,'`;
const reportDamage = ['/bin/sh', '-c', `${isExpectedJob} && echo '{"kind":"damaged"}'`];

test.each<[string, 'met' | 'unmet', readonly string[], string, ((world: World) => void)?]>([
  ['the database is damaged', 'unmet', reportDamage, 'active'],
  ['the verdict is unknown', 'met', ['/bin/echo', '{"kind":"unknown"}'], 'active'],
  ['the check cannot run', 'met', ['/missing/node'], 'active'],
  ['the agent is not running', 'met', reportDamage, 'failed'],
  [
    'an operator ignores the damage',
    'met',
    reportDamage,
    'active',
    ({ unit }) => writeFileSync(damageOverrideFile(unit.dataDir), ''),
  ],
  [
    'an operator skips the verification',
    'met',
    reportDamage,
    'active',
    ({ unit }) => writeFileSync(unit.diskVerifiedFile, '\n'),
  ],
])(
  'if %s after a crash, the start condition is %s',
  async (_, expected, databaseCheckCommand, agent, change) => {
    const fixture = world();
    const unit = { ...fixture.unit, user: 'nobody', databaseCheckCommand };
    mkdirSync(join(unit.dataDir, 'member/snap'), { recursive: true });
    await fixture.markDiskVerified();
    runHooks(unit, 'ExecStopPost', { EXIT_CODE: 'killed', SERVICE_RESULT: 'signal' });
    change?.(fixture);
    expect(conditionBySystemd(unit, { AGENT: agent, WHILE_WAITING: 'rm "$blocked"' })).toBe(expected);
  },
);

test.each([
  ['a crash', { SERVICE_RESULT: 'signal' }],
  ['a restart', { JOB: 'restart' }],
])('%s hashes the WAL up to its mark once, and notices a change between two hooks', async (_, stop) => {
  const { unit, at, wal, markDiskVerified } = world();
  const variables = { ...stop, EXIT_CODE: 'killed', READS: at('reads') };
  await markDiskVerified();
  runHooks(unit, 'ExecStopPost', variables);
  expect(conditionBySystemd(unit, variables)).toBe('met');
  expect(readFileSync(at('reads'), 'utf8')).toBe(`${segments[1]}\n`);
  runHooks(unit, 'ExecStopPost', variables);
  writeFileSync(wal(segments[1]!), 'T', { flag: 'r+' });
  expect(conditionBySystemd(unit, variables)).toBe('unmet');
});

test("a restart without a WAL waits for the agent's repair, or fails with the agent's reason", async () => {
  const { at, wal, markDiskVerified, ...fixture } = world();
  const unit = { ...fixture.unit, startedWithFile: at('started-with') };
  writeFileSync(unit.startedWithFile, '');
  await markDiskVerified();
  rmSync(wal(), { recursive: true });
  const refuses = 'printf "refuse 1\\nhealing is paused\\n" >"$verdict_file"';
  expect(conditionBySystemd(unit, { AGENT: 'active', WHILE_WAITING: refuses })).toBe('unmet');
  const message = readFileSync(at('start-blocked'), 'utf8');
  expect(message).toContain('etcd-agent: healing is paused');
  expect(message).not.toContain('systemctl start etcd-agent');
  const repairs = 'touch "$first_start_permit"; echo boot >"$verified"; rm "$blocked"';
  expect(conditionBySystemd(unit, { AGENT: 'active', WHILE_WAITING: repairs })).toBe('met');
});

test('a repeated start without a WAL stays marked as blocked, so that a repair does not stop it', () => {
  const { unit, at, wal } = world();
  rmSync(wal(), { recursive: true });
  writeFileSync(at('start-blocked'), '');
  // A marker that is deleted and created again would no longer share this link.
  linkSync(at('start-blocked'), at('link'));
  expect(conditionBySystemd(unit)).toBe('unmet');
  expect(readFileSync(at('link'), 'utf8')).toContain('there is no write-ahead log');
});

test.each<[string, 'met' | 'unmet', (world: World) => unknown]>([
  ['nothing has changed', 'met', () => {}],
  ['etcd has appended to the WAL', 'met', ({ write }) => write(segments[1]!, 'more'.repeat(50_000))],
  [
    'etcd has started a new segment and purged the old ones',
    'met',
    ({ wal }) => {
      writeFileSync(wal(segments[2]!), 'new');
      for (const segment of segments.slice(0, 2)) rmSync(wal(segment));
    },
  ],
  ['the newest segment is missing', 'unmet', ({ wal }) => rmSync(wal(segments[1]!))],
  [
    'an older copy has replaced the data directory',
    'unmet',
    async ({ at, unit, write, markDiskVerified }) => {
      cpSync(unit.dataDir, at('copy'), { recursive: true });
      write(segments[1]!, 'acknowledged');
      await markDiskVerified();
      rmSync(unit.dataDir, { recursive: true });
      renameSync(at('copy'), unit.dataDir);
    },
  ],
  [
    'an older WAL was copied into the same directory',
    'unmet',
    async ({ at, wal, write, markDiskVerified }) => {
      cpSync(wal(), at('copy'), { recursive: true });
      write(segments[1]!, 'acknowledged');
      await markDiskVerified();
      cpSync(at('copy'), wal(), { recursive: true });
    },
  ],
  [
    'an identical copy has replaced the data directory',
    'unmet',
    ({ at, unit }) => {
      cpSync(unit.dataDir, at('copy'), { recursive: true });
      renameSync(unit.dataDir, at('former'));
      renameSync(at('copy'), unit.dataDir);
    },
  ],
  [
    'a bit is flipped in the middle of the WAL',
    'unmet',
    async ({ wal, write, markDiskVerified }) => {
      write(segments[1]!, 'acknowledged'.repeat(1_000));
      await markDiskVerified();
      const bytes = readFileSync(wal(segments[1]!));
      bytes[5_000]! ^= 1;
      writeFileSync(wal(segments[1]!), bytes);
    },
  ],
  [
    'the WAL mark is of format 1, which has no checksum',
    'met',
    ({ unit }) =>
      writeFileSync(
        unit.diskVerifiedFile,
        readFileSync(unit.diskVerifiedFile, 'utf8').split('\n').slice(0, 2).join('\n'),
      ),
  ],
  ['the data directory is missing', 'unmet', ({ unit }) => rmSync(unit.dataDir, { recursive: true })],
  ['the disk-verified file is missing', 'unmet', ({ unit }) => rmSync(unit.diskVerifiedFile)],
  [
    'the disk-verified file has no WAL mark',
    'met',
    ({ unit }) => writeFileSync(unit.diskVerifiedFile, `${bootId}\n`),
  ],
  [
    'the WAL is empty and there is a first-start permit',
    'met',
    async ({ unit, markDiskVerified }) => {
      rmSync(join(unit.dataDir, 'member'), { recursive: true });
      mkdirSync(join(unit.dataDir, 'member', 'wal'), { recursive: true });
      await markDiskVerified();
      writeFileSync(unit.firstStartPermitFile, '');
    },
  ],
])(
  'after the agent has approved the WAL, if %s, the condition for starting etcd is %s',
  async (_what, expected, change) => {
    const fixture = world();
    await fixture.markDiskVerified();
    await change(fixture);
    expect((await startCondition(linuxFiles, fixture.unit, async () => bootId)).kind).toBe(expected);
    expect(conditionBySystemd(fixture.unit)).toBe(expected);
  },
);

test("an operator can let systemd start etcd on a WAL that changed after the agent's check by writing an empty approval file", async () => {
  const { unit, wal, markDiskVerified } = world();
  await markDiskVerified();
  rmSync(wal(segments[1]!));
  writeFileSync(unit.diskVerifiedFile, '');
  expect(conditionBySystemd(unit)).toBe('met');
});

describe.runIf(process.platform === 'linux')('starting a stopped etcd while the agent is not running', () => {
  /** Stops an etcd that has written past the WAL mark. `interleave` runs while etcd has its WAL open. */
  async function stopped(
    interleave: (fixture: World) => unknown = () => {},
    variables: Record<string, string> = {},
  ) {
    const fixture = world();
    await fixture.markDiskVerified();
    cpSync(fixture.wal(), fixture.at('older'), { recursive: true });
    fixture.write(segments[1]!, 'acknowledged');
    const open = openSync(fixture.wal(segments[1]!), 'r');
    interleave(fixture);
    runHooks(fixture.unit, 'ExecStop', { MAINPID: String(process.pid) });
    closeSync(open);
    runHooks(fixture.unit, 'ExecStopPost', {
      JOB: 'stop',
      SERVICE_RESULT: 'success',
      EXIT_CODE: 'killed',
      ...variables,
    });
    expect(existsSync(fixture.unit.diskVerifiedFile)).toBe(false);
    return fixture;
  }
  const contradicts = async ({ unit, wal }: World) =>
    contradictsStopMark(linuxFiles, { ...unit, walDir: wal() }, await currentBootId());

  test.each([{}, { JOB: 'restart' }, { SERVICE_RESULT: 'signal' }])(
    'is allowed once if the data has not changed since the stop (systemd stop variables: %j)',
    async (variables) => {
      const fixture = await stopped(undefined, variables);
      expect(await contradicts(fixture)).toBe(false);
      expect(conditionBySystemd(fixture.unit)).toBe('met');
      rmSync(fixture.unit.diskVerifiedFile);
      expect(conditionBySystemd(fixture.unit)).toBe('unmet');
    },
  );

  test('is left to the agent if an etcd outside the unit has appended to the WAL, which is no rollback', async () => {
    const fixture = await stopped(({ write }) => write(segments[1]!, '\0\0padded'));
    fixture.write(segments[1]!, 'appended');
    expect(conditionBySystemd(fixture.unit)).toBe('unmet');
    expect(await contradicts(fixture)).toBe(false);
    cpSync(fixture.at('older'), fixture.wal(), { recursive: true });
    fixture.write(segments[1]!, 'appended to an older copy, and therefore longer');
    expect(await contradicts(fixture)).toBe(true);
  });

  test('is no rollback either if an etcd outside the unit appends after a failed restart', async () => {
    const fixture = await stopped(undefined, { JOB: 'restart' });
    runHooks(fixture.unit, 'ExecStopPost', { JOB: 'start', SERVICE_RESULT: 'exit-code' });
    fixture.write(segments[1]!, 'appended');
    expect(await contradicts(fixture)).toBe(false);
  });

  test('is refused on an older WAL copy that lacks the last write, until the current WAL is restored', async () => {
    const fixture = await stopped();
    const { unit, at, wal } = fixture;
    cpSync(wal(), at('newest'), { recursive: true });
    cpSync(at('older'), wal(), { recursive: true });
    // The agent can write the file again just after the hook has renamed it.
    cpSync(stopMarkPaths(unit.diskVerifiedFile).suspended, unit.diskVerifiedFile);
    expect(await contradicts(fixture)).toBe(true);
    expect(conditionBySystemd(unit)).toBe('unmet');
    runHooks(unit, 'ExecStopPost', { JOB: 'start', SERVICE_RESULT: 'exit-code' });
    expect(conditionBySystemd(unit)).toBe('unmet');
    cpSync(at('newest'), wal(), { recursive: true });
    expect(conditionBySystemd(unit)).toBe('met');
  });

  test('is allowed even on an older WAL copy if an operator creates the approval file', async () => {
    const { unit, at, wal } = await stopped();
    cpSync(at('older'), wal(), { recursive: true });
    writeFileSync(unit.diskVerifiedFile, '\n');
    expect(conditionBySystemd(unit)).toBe('met');
  });

  test('is refused if the configuration names another data or WAL directory', async () => {
    const { unit, at } = await stopped();
    expect(conditionBySystemd(unit, { ETCD_DATA_DIR: at('other') })).toBe('unmet');
    expect(conditionBySystemd(unit, { ETCD_WAL_DIR: at('older') })).toBe('unmet');
    writeFileSync(unit.diskVerifiedFile, '\n');
    expect(conditionBySystemd(unit, { ETCD_DATA_DIR: at('other') })).toBe('unmet');
  });

  test.each<[string, (fixture: World) => unknown, Record<string, string>?]>([
    ['the agent ordered the stop', ({ unit }) => rmSync(unit.diskVerifiedFile)],
    ['etcd exited by itself with status 0', () => {}, { JOB: '' }],
    [
      'a copy replaced the WAL of the running etcd',
      ({ at, wal }) => {
        rmSync(wal(), { recursive: true });
        renameSync(at('older'), wal());
      },
    ],
  ])('is refused if %s', async (_what, interleave, variables) => {
    expect(conditionBySystemd((await stopped(interleave, variables)).unit)).toBe('unmet');
  });
});

describe.runIf(process.platform === 'linux')('the first start after a boot', () => {
  /** A host with a boot permit, whose first attempt to start etcd was long ago. */
  async function booted() {
    const fixture = world();
    const { at } = fixture;
    const unit = { ...fixture.unit, bootPermitFile: at('boot-permit'), startedWithFile: at('started-with') };
    const files = bootFilePaths(unit.diskVerifiedFile);
    writeFileSync(unit.environmentFile, '');
    writeFileSync(unit.bootPermitFile, (await bootPermitText(linuxFiles, unit))!);
    writeFileSync(files.firstAttempt, '-1000\n');
    return { ...fixture, unit, files, blocked: () => readFileSync(at('start-blocked'), 'utf8') };
  }
  type Booted = Awaited<ReturnType<typeof booted>>;

  test('is allowed without a working agent, is recorded as unverified, and is repeated after a crash', async () => {
    const { unit, files } = await booted();
    expect(conditionBySystemd(unit)).toBe('met');
    expect(readFileSync(files.unverified, 'utf8')).toMatch(/^\d{4}-.*Z\n$/);
    runHooks(unit, 'ExecStopPost', { SERVICE_RESULT: 'signal', EXIT_CODE: 'killed' });
    expect(conditionBySystemd(unit)).toBe('met');
  });

  test.each<[string, (fixture: Booted) => unknown]>([
    ['the permit was revoked', ({ unit }) => rmSync(unit.bootPermitFile)],
    ['the WAL is missing', ({ wal }) => segments.map((name) => rmSync(wal(name), { force: true }))],
    [
      'an unmounted volume exposes an old copy of the data',
      ({ at, unit }) => {
        renameSync(unit.dataDir, at('volume'));
        cpSync(at('volume'), unit.dataDir, { recursive: true });
      },
    ],
    [
      'an agent refused the start and then died',
      ({ files }) => writeFileSync(files.verdict, startVerdictText({ kind: 'refuse', reason: 'fenced' }, 1)),
    ],
    ['etcd has already run since the boot', ({ unit }) => writeFileSync(unit.startedWithFile, '')],
  ])('is refused without a working agent, with a next step, if %s', async (_what, change) => {
    const fixture = await booted();
    change(fixture);
    expect(conditionBySystemd(fixture.unit)).toBe('unmet');
    expect(existsSync(fixture.files.unverified)).toBe(false);
    expect(fixture.blocked()).toMatch(/^next: /m);
  });

  test('waits for the agent during the first two minutes, even if it is not running yet', async () => {
    const { at, unit, files } = await booted();
    rmSync(files.firstAttempt);
    const agentStarts = `echo boot >"${unit.diskVerifiedFile}"; rm "${at('start-blocked')}"`;
    expect(conditionBySystemd(unit, { WHILE_WAITING: agentStarts })).toBe('met');
    expect(existsSync(files.unverified)).toBe(false);
  });

  test("fails with the agent's reason as text, and without an override, if a working agent refuses it", async () => {
    const { unit, files, blocked } = await booted();
    const REFUSAL = startVerdictText({ kind: 'refuse', reason: 'fenced \\c $(id)\nby etcd1' }, 1);
    const WHILE_WAITING = `printf %s "$REFUSAL" >"${files.verdict}"`;
    expect(conditionBySystemd(unit, { AGENT: 'active', REFUSAL, WHILE_WAITING })).toBe('unmet');
    expect(blocked()).toContain('etcd-agent: fenced \\c $(id) by etcd1\n');
    expect(blocked()).not.toContain('echo >');
  });

  test("ends its wait if an operator approves the data, but not while the agent's own start is unfinished", async () => {
    const { at, unit } = await booted();
    const verified = `"${unit.diskVerifiedFile}"`;
    const WHILE_WAITING = `if test -e ${verified}; then echo >${verified}; touch "${at('approved')}"; else echo boot >${verified}; fi`;
    expect(conditionBySystemd(unit, { AGENT: 'active', WHILE_WAITING })).toBe('met');
    expect(existsSync(at('approved'))).toBe(true);
  });

  test('does not advise starting an agent that has been uninstalled', async () => {
    const { unit, blocked } = await booted();
    rmSync(unit.dataDir, { recursive: true });
    expect(conditionBySystemd(unit, { LOAD: 'not-found' })).toBe('unmet');
    expect(blocked()).not.toContain('start etcd-agent');
  });
});
