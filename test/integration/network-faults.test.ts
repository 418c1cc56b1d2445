/** The diagnosis of packets that nftables drops between real agents and members. */
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { installLabTools } from '../hosts/lab/lab.js';
import { describeOutcome } from '../support/programs.js';
import { sleep } from '../support/wait.js';
import { needs } from '../tools/needs.js';
import { BridgedCluster } from '../worlds/loopback/bridged-cluster.js';

const patiently = { timeout: 120_000, interval: 2_000 };
const recovery = /coordinator (--state \S+ )?recover/;

describe.runIf(needs('root'))('dropped packets', { timeout: 600_000 }, () => {
  let world: BridgedCluster;
  const address = (name: string) => world.node(name).address;
  const output = async (...args: string[]) => describeOutcome(await world.coordinator(...args));
  const eventually = (...args: string[]) => expect.poll(() => output(...args), patiently);

  beforeAll(async () => {
    await installLabTools();
    world = await BridgedCluster.start('outagesQuietMsMin=3600000');
    return () => world.close();
  }, 600_000);

  afterEach(() => world.drop());

  /** Waits until every agent reports etcd2 as healthy. */
  async function waitForConnection(): Promise<void> {
    await eventually('explain', 'etcd2').toMatch(/etcd0 +ok\n +etcd1 +ok\n +etcd2 +ok/);
  }

  test('a stalled handshake suggests the MTU, and not the removal of the member', async () => {
    await waitForConnection();
    // The size of a handshake depends on the Node.js version, but always exceeds this length.
    await world.drop(`ip saddr ${address('etcd2')} ip length > 600`);
    const explained = await output('explain', 'etcd2');
    expect(explained).toContain(`-M do -s 1472 ${address('etcd2')}`);
    expect(explained).not.toContain('member remove');
  });

  test('a link that fails in one direction is not taken for a lost host or a closed port', async () => {
    await waitForConnection();
    await world.drop(`ip saddr ${address('etcd0')} ip daddr ${address('etcd2')}`);
    await eventually('status').toContain('the network between two hosts is failing');
    await eventually('explain', 'etcd0').toContain(`-M do -s 1472 ${address('etcd2')}`);
    await eventually('check').toContain('another node reaches that port');
  });

  test('no view suggests a recovery for a node that is isolated from a quorum, or once a partition has cost that quorum', async () => {
    const between = (from: string, to: string) => `ip saddr ${address(from)} ip daddr ${address(to)}`;
    const isolation = ['etcd0', 'etcd1'].flatMap((peer) => [between(peer, 'etcd2'), between('etcd2', peer)]);
    await waitForConnection();
    await world.drop(...isolation);
    for (const command of [['status'], ['explain', 'etcd2'], ['check']]) {
      await eventually(...command).toMatch(/^etcd2: .*The other members serve.*\[memberIsolated\]$/m);
      expect(await output(...command)).not.toMatch(recovery);
    }
    // The other agents have not noticed this yet.
    await world.drop(...isolation, between('etcd0', 'etcd1'), between('etcd1', 'etcd0'));
    const explained = await output('explain', 'etcd2');
    expect(explained).toContain('NO QUORUM');
    expect(explained).not.toContain('The other members serve');
    expect(explained).not.toMatch(recovery);
  });

  test('a blocked peer port is named by check', async () => {
    await waitForConnection();
    await world.drop(`ip daddr ${address('etcd2')} tcp dport ${world.node('etcd2').ports.peer}`);
    await eventually('check').toContain('reach-peer: open the port');
  });

  test('large packets that are dropped between the nodes are named by check, and by status once a write needs one', async () => {
    await waitForConnection();
    await eventually('member', 'move-leader', 'etcd0').toMatch(/^exited with 0/);
    await world.drop(
      ...['etcd0', 'etcd1'].map(
        (peer) => `ip saddr ${address(peer)} ip daddr ${address('etcd2')} ip length > 1000`,
      ),
    );
    await eventually('check').toContain('check the MTU');
    const { variables } = JSON.parse((await world.coordinator('env', '-o', 'json')).stdout);
    const env = { ...variables, ETCDCTL_ENDPOINTS: world.node('etcd0').clientURL };
    const put = await world.run([world.cluster.binaries.etcdctl, 'put', 'large', 'x'.repeat(20_000)], {
      env,
    });
    expect(put.code).toBe(0);
    await eventually('status').toMatch(/^exited with 3.*etcd2: .*MTU/s);
  });

  test('a flapping link is reported between its outages, and does not block a rolling restart', async () => {
    const isReported = async () => /etcd0 observed \d+ outages/.test(await output('status'));
    // An outage counts only if the agent saw the member in service before it, so a round may add none.
    for (let round = 0; round < 10 && !(await isReported()); round += 1) {
      await world.drop(`ip saddr ${address('etcd2')}`, `ip daddr ${address('etcd2')}`);
      await sleep(15_000);
      await world.drop();
      await waitForConnection();
    }
    await eventually('events').toMatch(/(outage +etcd2 did not serve for .*?){4}/s);
    await eventually('status').toMatch(
      /^exited with 3.*3 of 3 voters healthy.*etcd2: [^\n]*\[repeatedOutages\]\n +etcd0 observed \d+ outages of etcd2/s,
    );
    await eventually('explain', 'etcd2').toContain('its link is flapping');
    await eventually('check', '--verbose').toMatch(/^etcd2 +healing +warn +a host keeps disconnecting/m);
    await eventually('restart', '--yes').toMatch(/^exited with 0/);
  });
});
