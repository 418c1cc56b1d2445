/** The commands that operators and playbooks run on a plain etcd host, with and without a running agent. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { sleep } from '../support/wait.js';
import { ClientApplication } from './lab/application.js';
import { pollUntil, pollUntilMatches } from './lab/commands.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  eventsSince,
  initCoordinatorAsRunbook,
  startAgents,
  waitForExplanation,
  waitForHealthyCluster,
} from './lab/operator.js';
import { agentTlsOptions, checkoutDir } from './lab/paths.js';
import {
  expectRefused,
  expectStartFails,
  mainPid,
  probeEquals,
  runWithSystemdAdapter,
  unitProperty,
  waitForState,
  waitForUnitStatus,
} from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const units = '/etc/systemd/system';
/** How long the agent leaves a manually stopped etcd down. The default is one minute. */
const stoppedMs = 15_000;

const agentUnit = readFileSync(join(checkoutDir, 'agent', 'systemd', 'etcd-agent.service'), 'utf8');

await hostSuite((host) => host.write(`${units}/etcd-agent.service`, agentUnit), defineTests);

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  let application: ClientApplication;
  let ids: Record<string, string>;
  afterAll(() => application?.close());

  async function expectIntact(): Promise<void> {
    expect(await waitForHealthyCluster(lab)).toEqual(ids);
    for (const host of lab.hosts) expect(await application.missingOn(host)).toEqual([]);
  }

  /** The events in which the host's agent delays a start because etcd was stopped manually. */
  function manualStopWaits({ name }: LabHost, sinceMs: number) {
    const events = eventsSince(lab, sinceMs);
    return events.filter(
      ({ node, message }) => node === name && message.includes('stopped manually; starting it again in'),
    );
  }

  test('three agents bootstrap a cluster', async () => {
    await initCoordinatorAsRunbook(lab, { stopped: `${stoppedMs}ms` });
    await startAgents(lab);
    await lab.expect(0, 'bootstrap', '--yes');
    application = new ClientApplication(lab);
    ids = await waitForHealthyCluster(lab);
  });

  // Together these exceed the start limit of three starts a minute.
  describe.each(['start', 'stop'])('after systemctl %s etcd-agent', (verb) => {
    test.each([
      'systemctl restart etcd',
      'systemctl try-restart etcd',
      'systemctl stop etcd; systemctl start etcd',
      'dpkg -i /var/cache/apt/archives/etcd-server_*.deb',
    ])('%s returns after the member is running again', async (script) => {
      await etcd1.must('systemctl', verb, 'etcd-agent');
      const before = await mainPid(etcd1, 'etcd');
      await etcd1.sh(`${script}; systemctl is-active etcd`);
      expect(await mainPid(etcd1, 'etcd')).not.toBe(before);
      await application.waitForWrite(etcd1);
    });
  });

  describe('starting etcd while the agent is stopped', () => {
    test('after the agent has stopped etcd, a start is refused until the agent runs again', async () => {
      await runWithSystemdAdapter(etcd1, 'await services.stop(2_000);');
      await expectStartFails(etcd1, 'has not verified', 'systemctl start etcd-agent');
      await etcd1.sh('systemctl start etcd-agent');
      await etcd1.sh('systemctl start etcd; systemctl is-active etcd');
      await expectIntact();
    });

    test('a manually stopped etcd can be started again even if the agent ran briefly while etcd was stopped', async () => {
      await etcd2.sh('systemctl stop etcd; systemctl restart etcd-agent; sleep 2; systemctl stop etcd-agent');
      await etcd2.sh('systemctl start etcd; systemctl is-active etcd; systemctl start etcd-agent');
    });

    test('after a reboot, the start of etcd stays pending until the agent runs', async () => {
      await etcd2.must('systemctl', 'disable', 'etcd-agent');
      await etcd2.shutDown();
      await etcd2.boot();
      expect(await unitProperty(etcd2, 'etcd', 'ActiveState')).toBe('activating');
      await expectRefused(etcd2);
      await etcd2.sh(
        'systemctl enable --now --no-block etcd-agent; systemctl start etcd; systemctl is-active etcd',
      );
      await expectIntact();
    });
  });

  test('after SIGTERM, the agent restarts etcd without the delay that it applies after systemctl stop', async () => {
    const atMs = Date.now();
    const pid = await mainPid(etcd1, 'etcd');
    await etcd1.must('sh', '-c', `kill -TERM ${pid}; while kill -0 ${pid} 2>/dev/null; do sleep 0.02; done`);
    await application.waitForWrite(etcd1);
    await expectIntact();
    expect(manualStopWaits(etcd1, atMs)).toEqual([]);
  });

  test('after systemctl stop, the agent reports the manual stop and restarts etcd after the configured delay', async () => {
    const atMs = Date.now();
    await etcd2.must('systemctl', 'stop', 'etcd');
    await waitForState(etcd2, 'etcd', 'active');
    expect(Date.now() - atMs).toBeGreaterThan(stoppedMs - 500);
    await expectIntact();
    expect(manualStopWaits(etcd2, atMs)).not.toEqual([]);
  });

  test('etcd stays down while its unit is disabled or masked', async () => {
    const down = async (word: string) => {
      await waitForExplanation(lab, etcd0, new RegExp(`\\[etcdMasked\\] etcd.service is ${word}`));
      expect(await unitProperty(etcd0, 'etcd', 'ActiveState')).toBe('inactive');
    };
    await etcd0.must('systemctl', 'disable', '--now', 'etcd');
    await sleep(stoppedMs + 1_000);
    await down('disabled');
    await etcd0.must('systemctl', 'mask', 'etcd');
    await down('masked');
    await etcd0.must('systemctl', 'unmask', 'etcd');
    await down('disabled');
    await etcd0.must('systemctl', 'enable', 'etcd');
    await application.waitForWrite(etcd0);
    await expectIntact();
  });

  describe('starting etcd while the agent is running', () => {
    test('a restart after a playbook has changed the data directory in etcd.conf still starts the member on its original data', async () => {
      await etcd0.sh(`sed -i s,${dataDir},/var/lib/etcd/other, /etc/etcd/etcd.conf; systemctl restart etcd`);
      expect((await etcd0.run('test', '-e', '/var/lib/etcd/other')).code).toBe(1);
      await expectIntact();
    });

    test('a restart by the coordinator is not reported as a manual stop of etcd', async () => {
      const atMs = Date.now();
      await lab.expect(0, 'restart', 'etcd0', '--yes');
      expect(eventsSince(lab, atMs).filter(({ rule }) => rule === 'startEtcd')).toEqual([]);
    });
  });

  test('a deleted /etc/etcd is recreated with its owners and modes, without restarting etcd', async () => {
    const listing = () => etcd0.must('sh', '-c', 'cd /etc/etcd && stat -c "%n %a %U:%G" . etcd* peer*');
    const pid = await mainPid(etcd0, 'etcd');
    const files = await listing();
    // Simulates drop-ins written by another agent version.
    const dropIns = '/etc/systemd/system/etcd.service.d';
    const texts = () => etcd0.must('sh', '-c', `cat ${dropIns}/*.conf`);
    const current = await texts();
    await etcd0.must('sh', '-c', `for each in ${dropIns}/*.conf; do echo '# older' >>$each; done`);
    await etcd0.must('rm', '-rf', '/etc/etcd');
    await pollUntil('the files are recreated', 30_000, async () => {
      const { stdout } = await etcd0.run('sh', '-c', 'cd /etc/etcd && stat -c "%n %a %U:%G" . etcd* peer*');
      return probeEquals(stdout.trimEnd(), files);
    });
    // The drop-ins are rewritten too, which must not restart etcd.
    await pollUntil('the drop-ins are written', 60_000, async () => probeEquals(await texts(), current));
    expect(await mainPid(etcd0, 'etcd')).toBe(pid);
    // etcd must be able to start with the recreated files.
    await etcd0.must('systemctl', 'restart', 'etcd');
    await expectIntact();
  });

  test('if two of three hosts return after a power cut, the status shows the time left and an override that works', async () => {
    await lab.onAll((host) => host.powerCut());
    await Promise.all([etcd0.boot(), etcd1.boot()]);
    const sinceMs = Date.now();
    for (const host of [etcd0, etcd1]) {
      const status = await waitForUnitStatus(
        host,
        /etcd-agent: etcd starts anyway in \d.*\n.*skip the wait: /,
      );
      await host.sh(`timeout 1 sh -c '${/skip the wait: (.*)/.exec(status)![1]}' || true`);
    }
    await application.waitForWrite(etcd0);
    // An agent may see the new quorum before it sees its own etcd, and request a start that has no effect.
    const startsAfterTimeout = eventsSince(lab, sinceMs).filter(
      ({ rule, message }) => rule === 'startEtcd' && message.includes('be reached for'),
    );
    expect(startsAfterTimeout).toEqual([]);
    await etcd2.boot();
    await expectIntact();
  });

  test('after a crash loop, a requested start succeeds without waiting for the backoff', async () => {
    const dropIn = `${units}/etcd.service.d/zzz-broken.conf`;
    etcd2.write(dropIn, '[Service]\nExecStart=\nExecStart=/bin/false\n');
    await etcd2.sh('systemctl daemon-reload; systemctl kill -s KILL etcd');
    // This backoff is longer than the time for which a start waits for the agent.
    await pollUntil('the backoff is 32 s', 180_000, async () => {
      const text = await unitProperty(etcd2, 'etcd-agent', 'StatusText');
      return /attempt \d+ in (2[5-9]|[3-9]\d)/.test(text) ? { value: text } : { notYet: text };
    });
    await etcd2.sh(
      `rm ${dropIn}; systemctl daemon-reload; systemctl reset-failed etcd; systemctl restart etcd`,
    );
    await expectIntact();
  });

  test('a member starts again after an etcd outside the unit has purged its WAL', {
    tags: 'extended',
  }, async () => {
    await lab.expect(0, 'heal', 'pause', '--for', '1h', '--reason', 'debugging');
    await etcd2.must('systemctl', 'stop', 'etcd');
    const newest = await etcd2.sh(`ls ${dataDir}/member/wal/*.wal | tail -1`);
    await etcd2.sh(
      'systemd-run --unit manual --uid etcd -p EnvironmentFile=/etc/etcd/etcd.conf etcd --max-wals 1 --snapshot-count 10',
    );
    installEtcdctl(etcd0);
    const credentials = agentTlsOptions.join(' ');
    const put = `ETCDCTL_API=3 etcdctl --endpoints https://${etcd0.address}:2379 ${credentials} put large`;
    await etcd0.sh(`cd /etc/etcd; for write in $(seq 70); do head -c 1048576 /dev/zero | ${put}; done`);
    await pollUntil('the segment is purged', 240_000, async () => {
      return (await etcd2.run('test', '-e', newest)).code === 0 ? { notYet: newest } : { value: true };
    });
    await etcd2.sh('systemctl stop manual && systemctl start etcd');
    await lab.expect(0, 'heal', 'resume');
    await expectIntact();
  });

  test('after --force-new-cluster in a shell, the unit starts again, and the operator can keep that side', async () => {
    await lab.expect(0, 'heal', 'pause', '--for', '1h', '--reason', 'manual recovery');
    await etcd2.must('systemctl', 'stop', 'etcd');
    for (let writes = 0; writes < 5; writes += 1) await application.waitForWrite(etcd0);
    await etcd2.sh(
      'systemd-run --unit forced -p EnvironmentFile=/etc/etcd/etcd.conf etcd --force-new-cluster',
    );
    for (const host of [etcd0, etcd1])
      await pollUntilMatches(/only copy/, async () => (await lab.coordinator(['explain', host.name])).stdout);
    // The agent checks the WAL while the other etcd is still writing to it.
    await sleep(stoppedMs + 5_000);
    await etcd2.sh('systemctl stop forced && systemctl start etcd');
    await lab.expect(0, 'heal', 'resume');
    await lab.expect(3, 'status');
    for (const { name } of [etcd0, etcd1]) await lab.expect(0, 'member', 'replace', name, '--yes');
    expect((await waitForHealthyCluster(lab)).etcd2).toBe(ids.etcd2);
  });
}
