/** Runs temporary etcds, uploaded binaries and webhooks from the packaged agent's sandbox. The tests run in order. */

import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { beforeAll, expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { isPlanted } from '../support/foreign-files.js';
import { needs } from '../tools/needs.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { initCoordinatorWith, startAgents } from './lab/operator.js';
import { runSlowCommand } from './lab/packages.js';
import { runDir } from './lab/paths.js';
import { mainPid, unitProperty } from './lab/services.js';
import { WebhookReceiver } from './lab/webhook.js';

const snapshots = '/srv/private/snapshots';
const pollOptions = { timeout: 120_000, interval: 1_000 };
const normal = /^etcd 1000 0 (none: prio \d|best-effort: prio 4) /;
const low = /^etcd 1000 10 best-effort: prio 7 /;
/** Without CAP_SYS_RESOURCE, as in many containers, the units must start anyway, with a score of 0. */
const mayLowerScore = spawnSync('sh', ['-c', 'echo -900 >/proc/self/oom_score_adj']).status === 0;

if (needs('etcd 3.6.18'))
  await hostSuite(recordRuns, defineTests, { names: ['etcd0'], equip: () => agentFromPackage });

/** Most runs are too short to observe, so each unit first records its user, OOM score, priorities and command. */
function recordRuns(host: LabHost): void {
  writeFileSync(
    host.path('/etc/record-run'),
    'echo $(id -un; cat /proc/self/oom_score_adj; nice; ionice; grep ^ExecStart= /run/systemd/system/$1) $ETCD_NAME >>/srv/runs\n',
  );
  const directory = host.path('/etc/systemd/system/etcd-temporary-.service.d');
  mkdirSync(directory, { recursive: true });
  writeFileSync(
    join(directory, 'record.conf'),
    '[Service]\nReadWritePaths=/srv/runs\nExecStartPre=/bin/sh /etc/record-run %n\n',
  );
}

function defineTests(lab: Lab): void {
  const host = lab.host('etcd0');
  const topology = join(runDir, 'cluster.yaml');
  const servicePids = () => Promise.all([mainPid(host, 'etcd'), mainPid(host, 'etcd-agent')]);
  const journal = () => host.must('journalctl', '-u', 'etcd-agent', '-o', 'cat');
  const isRunning = async (pid: string) => (await host.run('test', '-e', `/proc/${pid}`)).code === 0;
  const kill = (pid: string | number) => host.must('sh', '-c', `kill -KILL ${pid}`);

  const receiver = new WebhookReceiver();
  beforeAll(() => receiver.start());

  function expectRuns(command: string, conditions: RegExp): void {
    const lines = readFileSync(host.path('/srv/runs'), 'utf8').split('\n');
    expect(lines.findLast((line) => line.includes(command)) ?? 'no run', command).toMatch(conditions);
  }

  function unverified(): string[] {
    return readdirSync(host.path(snapshots))
      .filter((name) => name.endsWith('.json'))
      .map((name) => JSON.parse(readFileSync(host.path(`${snapshots}/${name}`), 'utf8')) as StoredSnapshot)
      .flatMap(({ name, verified }) => (verified === null ? [name] : []));
  }

  /** Suspends the next temporary etcd whose command line matches, and returns its PID. */
  async function suspend(pattern: string): Promise<string> {
    const find = `grep -lsa -e '${pattern}' /proc/[0-9]*/cmdline | cut -d/ -f3`;
    const script = `until pid=$(${find}); kill -STOP $pid 2>/dev/null; do sleep 0.03; done; echo $pid`;
    return (await runSlowCommand(host, 'sh', '-c', script)).trim();
  }
  const suspendTestRestore = () => suspend('name=tria[l].--data-dir');

  test("an uploaded binary is tried and rehearsed as etcd's user", async () => {
    await host.must(
      'sh',
      '-c',
      'install -m 666 /dev/null /srv/runs; mkdir -m 700 /srv/private; rm -f /usr/bin/etcd',
    );
    await initCoordinatorWith(lab, [host], {
      webhook: receiver.settings,
      etcd: { install: { from: 'file', ...etcdArchive(runDir, '3.6.18') } },
      snapshots: { every: '10s', keep: 100, minFreeBytes: 0, continuous: true, dir: snapshots },
    });
    await startAgents(lab);
    await host.sh('install -o etcd -m 755 /bin/true /usr/bin/etcd');
    await lab.coordinator(['check']);
    expectRuns('/usr/bin/etcd" "--version"', normal);
    await host.must('rm', '/usr/bin/etcd');
    await lab.expect(0, 'etcd', 'install');
    await lab.expect(0, 'bootstrap', '--yes');
    for (const command of [
      'unpacked/etcd" "--version"',
      'current/etcd" "--version"',
      'etcdutl" "version"',
      'etcd-rehearsal-',
    ])
      expectRuns(command, normal);
  });

  test('scheduled test restores and replays have low priority, and work in a directory that only root can enter', async () => {
    await expect.poll(journal, pollOptions).toContain('a test replay of');
    for (const command of ['"restore"', 'etcd" "--name=trial"', '--pre-vote']) expectRuns(command, low);
    expect(await host.must('stat', '-c', '%a %U', '/srv/private', snapshots)).toBe('700 root\n700 root');
  });

  test('a killed test restore keeps only the newest unverified snapshot, and affects neither the agent nor the member', async () => {
    const before = await servicePids();
    for (let kills = 0; kills < 2; kills += 1) {
      const pid = await suspendTestRestore();
      expect(await host.must('stat', '-c', '%U', `/proc/${pid}`)).toBe('etcd');
      expect(await host.must('cat', `/proc/${pid}/cgroup`)).toContain('etcd-temporary-');
      const names = unverified();
      expect(names).toHaveLength(1);
      await kill(pid);
      await expect.poll(journal, pollOptions).toContain(`${names[0]} is kept as unverified`);
      expect(readdirSync(host.path(snapshots))).toContain(names[0]);
    }
    await expect.poll(unverified, pollOptions).toEqual([]);
    expect(await servicePids()).toEqual(before);
  });

  test('a frozen test restore is stopped, and the schedule continues', async () => {
    const pid = await suspendTestRestore();
    await expect.poll(journal, { timeout: 240_000, interval: 5_000 }).toContain('made no progress for 2');
    expect(await isRunning(pid)).toBe(false);
    await expect.poll(unverified, pollOptions).toEqual([]);
  });

  test('a killed replay worker leaves no temporary etcd', async () => {
    const before = await servicePids();
    const pid = await suspend('pre-vot[e].--snapshot-count');
    const [, worker] = /etcd-temporary-(\d+)/.exec(await host.must('cat', `/proc/${pid}/cgroup`))!;
    await kill(worker!);
    await expect.poll(() => isRunning(pid), pollOptions).toBe(false);
    expect(await servicePids()).toEqual(before);
    expect(await unitProperty(host, 'etcd-agent', 'OOMPolicy')).toBe('continue');
  });

  test('a killed agent leaves no temporary etcd, even if it cannot start again', async () => {
    const [member, agent] = await servicePids();
    const config = host.path('/etc/etcd-agent/agent.yaml');
    const valid = readFileSync(config);
    const pid = await suspendTestRestore();
    writeFileSync(config, 'logLevel: invalid\n');
    await kill(agent);
    await expect.poll(() => isRunning(pid), pollOptions).toBe(false);
    expect(await mainPid(host, 'etcd')).toBe(member);
    writeFileSync(config, valid);
    await host.must('systemctl', 'restart', 'etcd-agent');
    await expect
      .poll(() => host.must('ls', '/run/etcd-agent', '/run/systemd/system'), pollOptions)
      .not.toContain(`etcd-temporary-${agent}-`);
    expect(await host.must('systemctl', '--failed')).not.toContain('etcd-');
  });

  test("an operator's point-in-time restore is unprivileged, and has normal priority", async () => {
    writeFileSync(topology, readFileSync(topology, 'utf8').replace('"10s"', '"6h"'));
    await lab.expect(0, 'apply', '-f', topology, '--yes');
    const dryRun = () => lab.coordinator(['restore', '--until', 'end', '--dry-run']);
    // A last scheduled test may still be running.
    await expect.poll(dryRun, pollOptions).toMatchObject({ code: 0 });
    expectRuns('--pre-vote', normal);
    await lab.expect(0, 'snapshot', 'verify', 'latest');
    expectRuns('etcd" "--name=trial"', normal);
    await lab.expect(0, 'restore', '--until', 'end', '--yes', '--confirm', 'etcd-cluster');
    expectRuns('"--name=etcd0"', normal);
  });

  test('only etcd and the main process of the agent are protected from the OOM killer, unless the operator overrides that', async () => {
    const override = '/etc/systemd/system/etcd.service.d/override.conf';
    const scores = async () => {
      const files = (await servicePids()).map((pid) => `/proc/${pid}/oom_score_adj`);
      return (await host.must('cat', ...files)).split('\n');
    };
    expect(await unitProperty(host, 'etcd', 'OOMScoreAdjust')).toBe('-900');
    expect(await unitProperty(host, 'etcd-agent', 'OOMScoreAdjust')).toBe('-500');
    await expect.poll(scores, pollOptions).toEqual(mayLowerScore ? ['-900', '-500'] : ['0', '0']);

    // Both the agent and the script of etcd.service run systemctl. The unit's own reset-failed keeps etcd's score.
    const record =
      'test "$1" = reset-failed || echo $(grep -om1 "etcd[a-z-]*.service" /proc/self/cgroup | head -1; cat /proc/self/oom_score_adj)';
    host.write('/usr/local/bin/systemctl', `#!/bin/sh\n${record} >>/run/scores\nexec /bin/systemctl "$@"\n`);
    await host.sh('chmod 755 /usr/local/bin/systemctl');
    await lab.expect(0, 'restart', 'etcd0', '--yes');
    const children = await host.sh('rm /usr/local/bin/systemctl; grep ^etcd /run/scores | sort -u');
    expect(children.split('\n')).toEqual(['etcd-agent.service 0', 'etcd.service 0']);

    host.write(override, '[Service]\nOOMScoreAdjust=100\n');
    await host.sh('systemctl daemon-reload; systemctl restart etcd');
    expect((await scores())[0]).toBe('100');
    await host.sh(`rm ${override}; systemctl daemon-reload`);
  });

  test("etcd.service checks the database as etcd's user", async () => {
    const script = '/etc/systemd/system/etcd.service.d/etcd-agent.sh';
    const dataDir = /^data_dir='(.*)'$/m.exec(readFileSync(host.path(script), 'utf8'))![1];
    const database = `${dataDir}/member/snap/db`;
    // This hook runs after the check, and gives the file back to etcd.
    const dropIn = '/etc/systemd/system/etcd.service.d/zzz-test.conf';
    host.write(dropIn, `[Service]\nExecStartPre=+/bin/chown etcd ${database}\n`);
    // The restore has changed etcd.conf, so the next start is the agent's decision.
    await host.sh('systemctl daemon-reload; systemctl restart etcd');
    await lab.expect(0, 'health');
    const verdictIfOwnedBy = (user: string) =>
      host.sh(`chown ${user} ${database}; systemctl restart etcd; cat /run/etcd-agent/database-verdict`);
    // A running agent would consume the verdict.
    const agent = await mainPid(host, 'etcd-agent');
    await host.sh(`kill -STOP ${agent}`);
    try {
      expect(await verdictIfOwnedBy('root')).toMatch(/"unknown".*(EACCES|permission denied)/);
      expect(await verdictIfOwnedBy('etcd')).toContain('"sound"');
    } finally {
      await host.sh(`kill -CONT ${agent}; rm ${dropIn}; systemctl daemon-reload`);
    }
  });

  test('the killed test restores leave no files behind, and only root can read the snapshots', async () => {
    const others = () =>
      readdirSync(host.path(snapshots)).filter(
        (name) => !isPlanted(name) && !/\.(snapshot\.(db|json)|owner\.json)$/.test(name),
      );
    await expect.poll(others, pollOptions).toEqual([expect.stringMatching(/^\.etcd-agent-etcd0-/)]);
    const workFiles = () => readdirSync(host.path(`${snapshots}/${others()[0]}`));
    await expect.poll(workFiles, pollOptions).toEqual(['incoming', 'log', 'tested.json']);
    const modes = await host.sh(
      `cd ${snapshots}; stat -c '%a %U:%G' . .etcd-agent-* .etcd-agent-*/*/ *.db | sort -u`,
    );
    expect(modes).toBe('600 root:root\n700 root:root');
  });

  test('the agent delivers webhooks from inside its systemd sandbox, and a hung receiver does not block an agent restart', async () => {
    const statuses = (name: string) =>
      receiver.received.filter(({ event }) => event === name).map(({ status }) => status);
    await lab.expect(0, 'webhook', 'test');
    expect(statuses('test')).toEqual(['info']);
    await lab.expect(0, 'heal', 'pause', '--for', '1h', '--reason', 'test');
    receiver.hangs = true;
    await host.must('systemctl', 'stop', 'etcd');
    await expect.poll(() => receiver.hungRequests, pollOptions).toBeGreaterThan(0);
    await host.must('systemctl', 'stop', 'etcd-agent');
    expect(await unitProperty(host, 'etcd-agent', 'Result')).toBe('success');
    receiver.hangs = false;
    await host.must('systemctl', 'start', 'etcd-agent');
    await expect.poll(() => statuses('quorumLost').at(-1), pollOptions).toBe('firing');
    await host.must('systemctl', 'start', 'etcd');
    await expect.poll(() => statuses('quorumLost').at(-1), pollOptions).toBe('resolved');
    expect(await journal()).not.toContain(receiver.secret);
  });
}
