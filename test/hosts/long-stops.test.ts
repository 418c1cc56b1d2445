/** With `healing.stopped: 30m`, only a manual stop lasts that long, and the advice of `status` ends it at once. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ClientApplication } from './lab/application.js';
import { pollUntilMatches } from './lab/commands.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { createCluster, waitForHealthyCluster } from './lab/operator.js';
import { checkoutDir } from './lab/paths.js';
import { mainPid, unitProperty, waitForState } from './lab/services.js';

const units = '/etc/systemd/system';
const agentUnit = readFileSync(join(checkoutDir, 'agent', 'systemd', 'etcd-agent.service'), 'utf8');
const wipe = 'rm -rf /var/lib/etcd/default.etcd/member';
const manualStop = /stopped manually; starting it again in [23]\d(\.\d)? min/;

await hostSuite((host) => host.write(`${units}/etcd-agent.service`, agentUnit), defineTests);

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  let application: ClientApplication;
  let ids: Record<string, string>;
  afterAll(() => application?.close());

  /** Returns the names of the members that were replaced since the last call. */
  async function replacedMembers(): Promise<string[]> {
    const before = ids;
    ids = await waitForHealthyCluster(lab);
    for (const host of lab.hosts) expect(await application.missingOn(host)).toEqual([]);
    return Object.keys(ids).filter((name) => ids[name] !== before[name]);
  }

  /** Returns the coordinator's page, once both it and the host's own page match. */
  async function statusMatching(host: LabHost, pattern: RegExp): Promise<string> {
    await pollUntilMatches(pattern, async () => (await host.run('etcd-agent', 'status')).stdout);
    return pollUntilMatches(pattern, async () => (await lab.coordinator(['status'])).stdout);
  }

  async function pasteFirstStep(host: LabHost, page: string): Promise<void> {
    const [, name, command] = /next: on (\w+): (.*)/.exec(page) ?? [];
    expect(name, page).toBe(host.name);
    await host.sh(command!);
  }

  async function pasteReplacement(page: string): Promise<void> {
    const [, words] = /coordinator (?:--state \S+ )?(member replace \w+)/.exec(page) ?? [];
    expect(words, page).toBeDefined();
    await lab.expect(0, ...words!.split(' '), '--yes');
  }

  test('three agents bootstrap a cluster', async () => {
    await createCluster(lab, { stopped: '30m' });
    application = new ClientApplication(lab);
    ids = await waitForHealthyCluster(lab);
    await application.waitForWrite(etcd0);
  });

  test('a manual stop right after a planned restart outlasts a killed agent, and the printed start works', async () => {
    await lab.expect(0, 'restart', 'etcd1', '--yes');
    await etcd1.sh('systemctl stop etcd; systemctl daemon-reload; systemctl kill -s KILL etcd-agent');
    const page = await statusMatching(etcd1, manualStop);
    await pasteFirstStep(etcd1, page);
    expect(await replacedMembers()).toEqual([]);
  });

  test('the printed replacement of a stopped member works', async () => {
    await etcd1.must('systemctl', 'stop', 'etcd');
    await pasteReplacement(await statusMatching(etcd1, manualStop));
    expect(await replacedMembers()).toEqual(['etcd1']);
  });

  test('if the data is deleted during a manual stop, the status shows the wait and a replacement that skips it', async () => {
    await etcd2.sh(`systemctl stop etcd; ${wipe}`);
    await pasteReplacement(await statusMatching(etcd2, /repair waits for another [23]\d(\.\d)? min/));
    expect(await replacedMembers()).toEqual(['etcd2']);
  });

  test('if a second host fails, the stopped member stays down, and starting it is the first step', async () => {
    await etcd1.must('systemctl', 'stop', 'etcd');
    await etcd2.powerCut();
    const page = await statusMatching(
      etcd1,
      /stopped manually; starting it again in .*\[(quorumLost|hostDown)\]/s,
    );
    expect(page).not.toContain('member replace etcd1');
    expect(await unitProperty(etcd1, 'etcd', 'ActiveState')).toBe('inactive');
    await pasteFirstStep(etcd1, page);
    await application.waitForWrite(etcd0);
    await etcd2.boot();
    expect(await replacedMembers()).toEqual([]);
  });

  test('a planned stop ends although the agent is killed in the middle of it', async () => {
    const dropIn = `${units}/etcd.service.d/zzz-kill-agent.conf`;
    etcd0.write(dropIn, '[Service]\nExecStopPost=+/bin/systemctl kill -s KILL etcd-agent\n');
    await etcd0.must('systemctl', 'daemon-reload');
    const agent = await mainPid(etcd0, 'etcd-agent');
    await lab.expect(5, 'restart', 'etcd0', '--yes');
    await waitForState(etcd0, 'etcd', 'active');
    expect(await mainPid(etcd0, 'etcd-agent')).not.toBe(agent);
    expect(await etcd0.must('journalctl', '-u', 'etcd-agent')).toContain('stopped for a planned operation');
    await etcd0.sh(`rm ${dropIn}; systemctl daemon-reload`);
    expect(await replacedMembers()).toEqual([]);
  });

  test('etcd is started if a failed dependency kept the boot from starting it', async () => {
    etcd2.write(
      `${units}/late-disk.service`,
      '[Service]\nType=oneshot\nExecStart=/bin/sh -c "! mkdir /run/late-disk"\n',
    );
    etcd2.write(
      `${units}/etcd.service.d/disk.conf`,
      '[Unit]\nRequires=late-disk.service\nAfter=late-disk.service\n',
    );
    await etcd2.shutDown();
    await etcd2.boot();
    await waitForState(etcd2, 'etcd', 'active');
    expect(await etcd2.must('journalctl', '-b', '-u', 'etcd-agent')).toContain('has not been started yet');
    expect(await replacedMembers()).toEqual([]);
  });
}
