/** Runs the agent's watchdog on a host whose systemd loses notifications, as that of EL 8 does. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { pollUntil, waitMsMax } from './lab/commands.js';
import { elLike } from './lab/el-profile.js';
import { agentFromCheckout, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { initCoordinatorWith, startAgents } from './lab/operator.js';
import { checkoutDir } from './lab/paths.js';
import { mainPid, unitProperty, waitForNewPid, waitForState } from './lab/services.js';

const unit = '/etc/systemd/system/etcd-agent.service';

await hostSuite(prepare, defineTests, { names: ['etcd0'], equip: () => elLike(agentFromCheckout) });

function prepare(host: LabHost): void {
  host.write(unit, readFileSync(join(checkoutDir, 'agent', 'systemd', 'etcd-agent.service'), 'utf8'));
  host.write(`${unit}.d/short.conf`, '[Service]\nWatchdogSec=12s\nTimeoutStartSec=30s\n');
}

function defineTests(lab: Lab): void {
  const host = lab.host('etcd0');

  test('every restart of the agent succeeds', async () => {
    await initCoordinatorWith(lab, [host], {});
    await startAgents(lab);
    await lab.expect(0, 'bootstrap', '--yes');
    for (let restarts = 0; restarts < 10; restarts += 1)
      await host.must('systemctl', 'restart', 'etcd-agent');
  });

  test('systemd does not kill a working agent', async () => {
    const pid = await mainPid(host, 'etcd-agent');
    const pings = new Set<string>();
    await pollUntil('systemd has received 25 pings', 2 * waitMsMax, async () => {
      pings.add(await unitProperty(host, 'etcd-agent', 'WatchdogTimestampMonotonic'));
      return pings.size >= 25 ? { value: undefined } : { notYet: `${pings.size} pings` };
    });
    expect(await mainPid(host, 'etcd-agent')).toBe(pid);
    expect((await lab.expect(0, 'status')).stdout).not.toContain('agentRestarting');
  });

  test('systemd kills a hung agent, and status notes that it keeps restarting', async () => {
    const etcd = await mainPid(host, 'etcd');
    for (let kills = 0; kills < 2; kills += 1) {
      const pid = await mainPid(host, 'etcd-agent');
      await host.sh(`kill -STOP ${pid}`);
      await waitForNewPid(host, 'etcd-agent', pid);
      await waitForState(host, 'etcd-agent', 'active');
    }
    const { stdout } = await lab.expect(0, 'status');
    expect(stdout.replace(/\s+/g, ' ')).toMatch(
      /the agent failed 2 times .*\(watchdog\).*\[agentRestarting\]/,
    );
    expect(await mainPid(host, 'etcd')).toBe(etcd);
  });
}
