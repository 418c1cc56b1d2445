/** A packaged node explains its own state, and the advice that it prints works when it is pasted. */

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { pollUntilMatches } from './lab/commands.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  initCoordinatorWith,
  runPreflightCheck,
  startAgents,
  waitForAgentPort,
  waitForHealthyCluster,
} from './lab/operator.js';
import { checkoutDir, runDir } from './lab/paths.js';
import { skipGracePeriod, waitForUnitStatus } from './lab/services.js';
import { WebhookReceiver } from './lab/webhook.js';

const stateDir = '/var/lib/etcd-agent';
const configFile = '/etc/etcd-agent/agent.yaml';
const topologyFile = join(runDir, 'cluster.yaml');

await hostSuite(() => {}, defineTests, { equip: () => agentFromPackage });

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  let ids: Record<string, string>;
  const receiver = new WebhookReceiver();
  beforeAll(() => receiver.start());

  async function expectSameMembers(): Promise<void> {
    expect(await waitForHealthyCluster(lab)).toEqual(ids);
  }

  test('three agents bootstrap a cluster with a webhook', async () => {
    await initCoordinatorWith(lab, lab.hosts, { webhook: receiver.settings });
    await startAgents(lab);
    await lab.expect(0, 'bootstrap', '--yes');
    ids = await waitForHealthyCluster(lab);
  });

  test('status shows a healthy cluster and a working etcdctl command, also with the agent stopped', async () => {
    const version = /^etcd Version: (\S+)/.exec(await etcd0.must('etcd', '--version'))![1]!;
    copyFileSync(join(checkoutDir, '.cache', 'etcd', version, 'etcdctl'), etcd0.path('/usr/bin/etcdctl'));
    const running = await nodeStatus(etcd0, /^waiting for +nothing$/m);
    await etcd0.must('systemctl', 'stop', 'etcd-agent');
    const stopped = await nodeStatus(etcd0, /^agent +not running$/m);
    for (const status of [running, stopped]) {
      expect(row(status, 'member')).toMatch(/^healthy, (leader|follower)/);
      expect(row(status, 'cluster')).toMatch(/^healthy: 3 of 3/);
      expect(row(status, 'certificates')).toMatch(/^valid; the first expires at \d{4}/);
      expect(await etcd0.sh(row(status, 'etcdctl'))).toContain(etcd2.address);
    }
    await etcd0.sh(firstStep(stopped, 'agentDown'));
    await nodeStatus(etcd0, /^agent +running/m);
  });

  test('in an outage, status shows the lost quorum and what the agent waits for, and its etcdctl command works', async () => {
    await Promise.all([etcd1.powerCut(), etcd2.powerCut()]);
    const status = await nodeStatus(etcd0, /^cluster +NO QUORUM.*\(quorumLost\)/ms);
    expect(firstStep(status, 'quorumLost')).toContain('bring the other members');
    expect(row(status, 'member')).toMatch(/^unhealthy/);
    expect(await etcd0.sh(row(status, 'etcdctl'))).toContain(etcd0.address);
    await Promise.all([etcd1.boot(), etcd2.boot()]);
    await expectSameMembers();
  });

  test('check and status report a typo in agent.yaml before the next start, and logLevel accepts warning', async () => {
    const findings = async () =>
      (await runPreflightCheck(lab)).findings.filter((each) => each.check === 'agent-config');
    await etcd0.sh(`echo "logLevl: warning" >>${configFile}`);
    expect(await findings()).toMatchObject([
      { node: 'etcd0', result: 'fail', message: expect.stringContaining('logLevl') },
    ]);
    await nodeStatus(etcd0, /^etcd0: .*\[agentConfigInvalid\]\n.*logLevl/);
    await etcd0.sh(`sed -i s/logLevl/logLevel/ ${configFile}; systemctl restart etcd-agent`);
    await waitForAgentPort(etcd0);
    expect(await findings()).toEqual([]);
  });

  test('after a boot with an empty member-spec.json, the peers report the member, and the advice brings it back', async () => {
    await rebootAfter(etcd1, `: >${stateDir}/member-spec.json`);
    const status = await nodeStatus(etcd1, /^etcd1: the agent has lost its member configuration/);
    expect(firstStep(status, 'nodeUnconfigured')).toContain('coordinator apply');
    await waitForUnitStatus(etcd1, /etcd starts without the verification/);
    const lastAlert = () =>
      receiver.received
        .map(({ status, summary }) => `${status}: ${summary}`)
        .findLast((alert) => alert.includes('etcd1')) ?? '';
    await pollUntilMatches(/^firing: .*etcd1 is (down|unreachable)/, lastAlert);
    const { stdout, stderr } = await lab.coordinator(['status']);
    const advice = /coordinator (?:--state \S+ )?(apply[^#\n]*)/.exec(stdout + stderr);
    expect(advice, stdout + stderr).not.toBeNull();
    const words = advice![1]!.trim().replace('FILE', topologyFile).split(' ');
    await lab.expect(0, ...words, '--yes');
    await expectSameMembers();
    await pollUntilMatches(/^resolved: /, lastAlert);
  });

  test('apply also sends a lost member spec again', async () => {
    await rebootAfter(etcd1, `: >${stateDir}/member-spec.json`);
    await waitForAgentPort(etcd1);
    const applied = await lab.coordinator(['apply', '-f', topologyFile, '--yes']);
    expect(applied.code, applied.stderr).toBe(0);
    await expectSameMembers();
  });

  test('after a boot with an empty healing.json, etcd starts without the agent, and the advice brings the agent back', async () => {
    await rebootAfter(etcd2, `: >${stateDir}/healing.json`);
    await waitForUnitStatus(etcd2, /if the agent is not working in/);
    await skipGracePeriod(etcd2);
    const status = await nodeStatus(etcd2, /^agent +not running.*^member +healthy/ms);
    expect(status).toContain('healing.json is not JSON');
    expect(status).toContain('started without the agent');
    expect(await journal(etcd2, 'err')).toMatch(/^etcd-agent: .*healing.json is not JSON/m);
    await etcd2.sh(firstStep(status, 'stateFileDamaged'));
    await expectSameMembers();
  });

  test('after a boot with the state directory on a full disk, etcd starts, and status names the cause', async () => {
    etcd0.write(
      '/etc/systemd/system/full-disk.service',
      `[Unit]
Before=etcd.service etcd-agent.service
[Service]
Type=oneshot
ExecStart=/bin/cp -a ${stateDir} /root/state
ExecStart=/bin/mount -t tmpfs -o size=32m,mode=700 tmpfs ${stateDir}
ExecStart=/bin/cp -a /root/state/. ${stateDir}
ExecStart=-/bin/cp /dev/zero ${stateDir}/filler
[Install]
WantedBy=multi-user.target
`,
    );
    await rebootAfter(etcd0, 'systemctl enable full-disk');
    await waitForUnitStatus(etcd0, /if the agent is not working in|active \(running\)/);
    await skipGracePeriod(etcd0);
    const status = await nodeStatus(etcd0, /^member +healthy/m);
    expect(status).toMatch(/^etcd0: .* is full.*\[stateDiskUnusable\]/);
    await etcd0.sh(`systemctl stop etcd-agent; rm ${stateDir}/filler; mount -o remount,ro ${stateDir}`);
    await nodeStatus(etcd0, /^etcd0: .* is read-only/);
    await etcd0.sh(`mount -o remount,rw ${stateDir}; systemctl restart etcd-agent`);
    await expectSameMembers();
  });

  test("journalctl -p warning shows the agent's warnings as plain JSON", async () => {
    await etcd1.sh(`echo damaged >${stateDir}/join-token; systemctl restart etcd-agent`);
    const lines = (await pollUntilMatches(/^\{"level"/m, () => journal(etcd1, 'warning'))).split('\n');
    for (const line of lines.filter((each) => each.includes('"level"')))
      expect(['warn', 'error']).toContain(JSON.parse(line).level);
    expect(lines.join()).not.toContain('SIGTERM');
  });
}

async function rebootAfter(host: LabHost, damage: string): Promise<void> {
  await pollUntilMatches(/^boot-permit$/m, () => host.must('ls', stateDir));
  await host.sh(`systemctl stop etcd-agent; ${damage}`);
  await host.powerCut();
  await host.boot();
}

function nodeStatus(host: LabHost, pattern: RegExp): Promise<string> {
  return pollUntilMatches(pattern, async () => (await host.run('etcd-agent', 'status')).stdout);
}

/** Returns the first line of a row of `etcd-agent status`. */
function row(status: string, label: string): string {
  const found = new RegExp(`^${label} +(.*)`, 'm').exec(status);
  expect(found, `the row "${label}" in:\n${status}`).not.toBeNull();
  return found![1]!;
}

/** Returns the action of the first problem, which must have this ID. */
function firstStep(status: string, id: string): string {
  expect(status.split('\n')[0], status).toContain(`[${id}]`);
  return row(status, '  next:').replace(/^on \S+: /, '');
}

function journal(host: LabHost, priority: string): Promise<string> {
  return host.must('journalctl', '-u', 'etcd-agent', '-p', priority, '-o', 'cat');
}
