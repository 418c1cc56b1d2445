/** A packaged node explains its own state, and the advice that it prints works when it is pasted. */
import { copyFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterAll, expect, test } from 'vitest';
import { listen, selfSignedCertificate } from '../support/s3-front.js';
import { until } from './lab/commands.js';
import { fromPackage, type Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { check, enrol, waitForAgentPort, waitForHealthyCluster } from './lab/operator.js';
import { runSlow } from './lab/packages.js';
import { checkout, runDir, subnet } from './lab/paths.js';
import { relayIntoLab } from './lab/relay.js';
import { skipGracePeriod } from './lab/services.js';

const stateDir = '/var/lib/etcd-agent';
const configFile = '/etc/etcd-agent/agent.yaml';
const topologyFile = join(runDir, 'cluster.yaml');
const waitMs = 90_000;

await hostSuite(() => {}, defineTests, { equip: () => fromPackage });

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  const alerts: string[] = [];
  const servers: { stop: () => unknown }[] = [];
  let ids: Record<string, string>;
  afterAll(() => Promise.all(servers.map(({ stop }) => stop())));

  async function startWebhookReceiver(): Promise<Record<string, string>> {
    const pem = selfSignedCertificate(subnet.coordinator);
    const server = await listen(
      createServer({ key: pem, cert: pem }, (request, response) => {
        json(request).then(
          (body) => {
            const { status, summary } = body as Record<string, string>;
            alerts.push(`${status}: ${summary}`);
            response.end();
          },
          () => {},
        );
      }),
    );
    const relay = await relayIntoLab(server.port);
    servers.push(server, relay);
    const webhook = { urlFile: join(runDir, 'url'), caFile: join(runDir, 'webhook-ca.pem'), delay: '5s' };
    writeFileSync(webhook.urlFile, `https://${relay.address}/\n`);
    writeFileSync(webhook.caFile, pem);
    return webhook;
  }

  async function expectSameMembers(): Promise<void> {
    expect(await waitForHealthyCluster(lab)).toEqual(ids);
  }

  test('three agents bootstrap a cluster with a webhook', async () => {
    const topology = {
      name: 'explained',
      nodes: lab.hosts.map(({ name, address }) => ({ name, address })),
      pki: { key: { algo: 'ecdsa', size: 256 } },
      webhook: await startWebhookReceiver(),
    };
    writeFileSync(topologyFile, JSON.stringify(topology));
    expect(await lab.coordinator(['init', '-f', topologyFile])).toMatchObject({ code: 0 });
    for (const host of lab.hosts) {
      await host.must('systemctl', 'enable', '--now', 'etcd-agent');
      await waitForAgentPort(host);
      await enrol(lab, host);
    }
    expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 0 });
    ids = await waitForHealthyCluster(lab);
  });

  test('status shows a healthy cluster and a working etcdctl command, also with the agent stopped', async () => {
    const version = /^etcd Version: (\S+)/.exec(await etcd0.must('etcd', '--version'))![1]!;
    copyFileSync(join(checkout, '.cache', 'etcd', version, 'etcdctl'), etcd0.path('/usr/bin/etcdctl'));
    const running = await nodeStatus(etcd0, /^waiting for +nothing$/m);
    await etcd0.must('systemctl', 'stop', 'etcd-agent');
    const stopped = await nodeStatus(etcd0, /^agent +not running$/m);
    for (const status of [running, stopped]) {
      expect(row(status, 'member')).toMatch(/^healthy, (leader|follower)/);
      expect(row(status, 'cluster')).toMatch(/^healthy: 3 of 3/);
      expect(row(status, 'certificates')).toMatch(/^valid; the first expires at \d{4}/);
      expect(await sh(etcd0, row(status, 'etcdctl'))).toContain(etcd2.address);
    }
    await sh(etcd0, row(stopped, 'next'));
    await nodeStatus(etcd0, /^agent +running/m);
  });

  test('in an outage, status shows the lost quorum and what the agent waits for, and its etcdctl command works', async () => {
    await Promise.all([etcd1.powerCut(), etcd2.powerCut()]);
    const status = await nodeStatus(etcd0, /^cluster +NO QUORUM.*\(quorumLost\)/ms);
    expect(row(status, 'member')).toMatch(/^unhealthy/);
    expect(await sh(etcd0, row(status, 'etcdctl'))).toContain(etcd0.address);
    await Promise.all([etcd1.boot(), etcd2.boot()]);
    await expectSameMembers();
  });

  test('check and status report a typo in agent.yaml before the next start, and logLevel accepts warning', async () => {
    const findings = async () => (await check(lab)).findings.filter((each) => each.check === 'agent-config');
    await sh(etcd0, `echo "logLevl: warning" >>${configFile}`);
    expect(await findings()).toMatchObject([
      { node: 'etcd0', result: 'fail', message: expect.stringContaining('logLevl') },
    ]);
    await nodeStatus(etcd0, /^problem +the agent cannot start: .*logLevl/m);
    await sh(etcd0, `sed -i s/logLevl/logLevel/ ${configFile}; systemctl restart etcd-agent`);
    await waitForAgentPort(etcd0);
    expect(await findings()).toEqual([]);
  });

  test('after a boot with an empty member-spec.json, the peers report the member, and the advice brings it back', async () => {
    await rebootAfter(etcd1, `: >${stateDir}/member-spec.json`);
    const status = await nodeStatus(etcd1, /^problem +the agent has lost its member configuration/m);
    expect(row(status, 'next')).toContain('coordinator apply');
    await unitStatus(etcd1, /etcd starts without the verification/);
    const lastAlert = async () => alerts.findLast((alert) => alert.includes('etcd1')) ?? '';
    await matching(/^firing: .*etcd1 is (down|unreachable)/, lastAlert);
    const { stdout, stderr } = await lab.coordinator(['status']);
    const advice = /coordinator (?:--state \S+ )?(apply[^#\n]*)/.exec(stdout + stderr);
    expect(advice, stdout + stderr).not.toBeNull();
    const words = advice![1]!.trim().replace('FILE', topologyFile).split(' ');
    expect(await lab.coordinator([...words, '--yes'])).toMatchObject({ code: 0 });
    await expectSameMembers();
    await matching(/^resolved: /, lastAlert);
  });

  test('apply --converge also sends a lost member spec again', async () => {
    await rebootAfter(etcd1, `: >${stateDir}/member-spec.json`);
    await waitForAgentPort(etcd1);
    const applied = await lab.coordinator(['apply', '-f', topologyFile, '--converge', '--yes']);
    expect(applied.code, applied.stderr).toBe(0);
    await expectSameMembers();
  });

  test('after a boot with an empty healing.json, etcd starts without the agent, and the advice brings the agent back', async () => {
    await rebootAfter(etcd2, `: >${stateDir}/healing.json`);
    await unitStatus(etcd2, /if the agent is not working in/);
    await skipGracePeriod(etcd2);
    const status = await nodeStatus(etcd2, /^agent +not running.*^member +healthy/ms);
    expect(row(status, 'problem')).toContain('healing.json is not JSON');
    expect(status).toContain('started without the agent');
    await sh(etcd2, row(status, 'next'));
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
    await unitStatus(etcd0, /if the agent is not working in|active \(running\)/);
    await skipGracePeriod(etcd0);
    const status = await nodeStatus(etcd0, /^member +healthy/m);
    expect(row(status, 'problem')).toMatch(/is full/);
    await sh(etcd0, `systemctl stop etcd-agent; rm ${stateDir}/filler; mount -o remount,ro ${stateDir}`);
    await nodeStatus(etcd0, /^problem .* is read-only/m);
    await sh(etcd0, `mount -o remount,rw ${stateDir}; systemctl restart etcd-agent`);
    await expectSameMembers();
  });
}

function sh(host: Host, script: string) {
  return runSlow(host, 'sh', '-ec', script);
}

async function rebootAfter(host: Host, damage: string): Promise<void> {
  await matching(/^boot-permit$/m, () => host.must('ls', stateDir));
  await sh(host, `systemctl stop etcd-agent; ${damage}`);
  await host.powerCut();
  await host.boot();
}

function nodeStatus(host: Host, pattern: RegExp): Promise<string> {
  return matching(pattern, async () => (await host.run('etcd-agent', 'status')).stdout);
}

function unitStatus(host: Host, pattern: RegExp): Promise<string> {
  return matching(pattern, async () => (await host.run('systemctl', 'status', '--full', 'etcd')).stdout);
}

function matching(pattern: RegExp, read: () => Promise<string>): Promise<string> {
  return until(`output that matches ${pattern}`, waitMs, async () => {
    const text = await read();
    return pattern.test(text) ? { value: text } : { notYet: text };
  });
}

/** Returns the first line of a row of `etcd-agent status`. */
function row(status: string, label: string): string {
  const found = new RegExp(`^${label} +(.*)`, 'm').exec(status);
  expect(found, `the row "${label}" in:\n${status}`).not.toBeNull();
  return found![1]!;
}
