/**
 * Wipes one follower three times under systemd, with packaged agents and the template's settings. Each repair is timed from
 * the wipe until the new member votes and serves a linearizable read. The floor is a script that repairs the same host with
 * etcdctl and systemctl, without agents and without confirming the loss.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { memberIdFromUint64 } from '@etcd-agent/etcd';
import { readOptions } from '../../bench/support/options.js';
import { wipeDataDir } from '../../worlds/hosts/faults.js';
import { HostsWorld } from '../../worlds/hosts/hosts-world.js';
import { waitMsMax } from '../lab/commands.js';
import { installEtcdctl } from '../lab/etcd-packages.js';
import { agentFromPackage, type LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { eventsSince, initCoordinator } from '../lab/operator.js';
import { agentTlsOptions } from '../lab/paths.js';
import { withLab } from './with-lab.js';

/** The template's `repairsPerDayMax`. */
const wipes = 3;
const targetMs = 3_000;
/** etcd changes its membership only after the voters have been connected for 5 s. The first snapshot also finishes. */
const settleMs = 10_000;
const pollMs = 25;
const plainUnit = `[Service]
Type=notify
User=etcd
EnvironmentFile=/etc/etcd/etcd.conf
ExecStart=/usr/bin/etcd
`;
const usage = `npm run bench -- repair [options]
ETCD_AGENT_TEST_DEBIAN selects bookworm with etcd 3.4 (default) or trixie with etcd 3.5.
`;

const { asJson } = readOptions({}, usage);
await withLab('repair', installEtcdctl, measure, { equip: () => agentFromPackage });

async function measure(lab: Lab): Promise<void> {
  await initCoordinator(lab);
  const world = await HostsWorld.start(lab);
  try {
    const host = await world.follower();
    const oursMs = await timeRepairs(world, host);
    await lab.onAll((each) => each.must('systemctl', 'stop', 'etcd-agent'));
    host.write('/etc/systemd/system/etcd.service', plainUnit);
    await host.sh(
      'rm -r /etc/systemd/system/etcd.service.d; systemctl daemon-reload; systemctl restart etcd',
    );
    const floorMs = await timeRepairs(world, host, repairByScript);
    await world.expectNothingLost();
    report(oursMs, floorMs);
  } finally {
    await world.close();
  }
}

/** Prints the agents' events during each repair, which show where the time goes. */
async function timeRepairs(
  world: HostsWorld,
  host: LabHost,
  repair?: typeof repairByScript,
): Promise<number[]> {
  const times: number[] = [];
  for (let wipe = 1; wipe <= wipes; wipe += 1) {
    await sleep(settleMs);
    const leader = await world.leader();
    if (leader === host)
      throw new Error(`${host.name} became the leader; run the benchmark on an idle machine`);
    const oldId = (await world.application.request('status', host)).header.member_id;
    const startedMs = Date.now();
    await wipeDataDir(host, 'killed');
    await repair?.(host, leader, oldId);
    while (!(await hasRejoined(world, host, leader, oldId).catch(() => false))) {
      if (Date.now() - startedMs > waitMsMax)
        throw new Error(`${host.name} did not rejoin after wipe ${wipe}`);
      await sleep(pollMs);
    }
    times.push(Date.now() - startedMs);
    process.stderr.write(`${repair === undefined ? 'agents' : 'floor'}, wipe ${wipe}: ${times.at(-1)} ms\n`);
    await world.waitUntilHealthy();
    for (const { at, node, kind, message } of eventsSince(world.lab, startedMs))
      process.stderr.write(`  ${Date.parse(at) - startedMs} ms ${node} ${kind}: ${message}\n`);
  }
  return times;
}

async function hasRejoined(
  { application }: HostsWorld,
  host: LabHost,
  leader: LabHost,
  oldId: string,
): Promise<boolean> {
  const { members = [] } = await application.query('members', leader);
  if (!members.some(({ ID, name, isLearner }) => name === host.name && ID !== oldId && !isLearner))
    return false;
  await application.query('keys', host);
  return true;
}

async function repairByScript(host: LabHost, leader: LabHost, oldId: string): Promise<void> {
  await host.sh(`cd /etc/etcd
    export ETCDCTL_ENDPOINTS=https://${leader.address}:2379
    etcdctl() { command etcdctl ${agentTlsOptions.join(' ')} "$@"; }
    etcdctl member remove ${memberIdFromUint64(oldId)}
    added=$(etcdctl member add ${host.name} --learner --peer-urls=https://${host.address}:2380)
    set -- $added
    systemctl restart etcd
    until etcdctl member promote "$2"; do sleep 0.02; done`);
}

function report(oursMs: readonly number[], floorMs: readonly number[]): void {
  const result = { apiVersion: 'etcd-agent/v1', kind: 'RepairBenchmark', oursMs, floorMs, targetMs };
  const table = [
    ...oursMs.map((ms, at) => `wipe ${at + 1}: ${ms} ms, floor ${floorMs[at]} ms`),
    `target: each under ${targetMs} ms: ${Math.max(...oursMs) < targetMs ? 'met' : 'missed'}`,
  ];
  process.stdout.write(`${asJson ? JSON.stringify(result, null, 2) : table.join('\n')}\n`);
}
