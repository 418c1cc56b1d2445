/** The cluster of the downtime benchmark, which runs either with packaged agents or with a plain `Restart=always` unit. */
import { HostsWorld } from '../../worlds/hosts/hosts-world.js';
import type { LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { initialiseFrom, labTopology, openEtcdctl } from '../lab/operator.js';

export const quotaMiB = 256;
/** Lets the agents record the members' positions, as they have in a cluster that has been running. */
export const settleMs = 15_000;
const writePauseMs = 100;
const dropIns = '/etc/systemd/system/etcd.service.d';
const plainUnit = `[Unit]
After=network-online.target
StartLimitIntervalSec=0
[Service]
Type=notify
User=etcd
EnvironmentFile=/etc/etcd/etcd.conf
ExecStart=/usr/bin/etcd
Restart=always
TimeoutStartSec=0
[Install]
WantedBy=multi-user.target
`;

export interface Sides<T> {
  readonly agent: T;
  readonly plain: T;
}

/** Bootstraps the cluster, and starts a client that writes through every member. */
export async function startCluster(lab: Lab): Promise<HostsWorld> {
  const topology = await labTopology(lab, { hold: '0s', repairsPerDayMax: '100' });
  await initialiseFrom(
    lab,
    topology.replace(/# quotaBackendBytes: \w+/, `quotaBackendBytes: ${quotaMiB}MiB`),
  );
  return HostsWorld.start(lab, writePauseMs);
}

/** Two of these values fill a page of the database, so four transactions add a megabyte. */
export async function loadKeys(lab: Lab, megabytes: number): Promise<void> {
  process.stderr.write(`writing ${megabytes} MB\n`);
  const etcdctl = await openEtcdctl(lab);
  const value = 'v'.repeat(1_900);
  for (let batch = 0; batch < megabytes * 4; batch += 1) {
    const puts = Array.from({ length: 122 }, (_, at) => `put /load/${batch}/${at} ${value}\n`);
    await etcdctl(['txn'], `\n${puts.join('')}\n\n`);
  }
}

/** Runs `measure` with the agents and then without them, and leaves the cluster with the agents. */
export async function measureBothSides<T>(
  world: HostsWorld,
  name: string,
  measure: (label: string) => Promise<T>,
): Promise<Sides<T>> {
  const { lab } = world;
  const agent = await measure(`${name}, agent`);
  await waitUntilServing(world);
  await lab.onAll(usePlainUnit);
  const plain = await measure(`${name}, plain`);
  // The agents also repair whatever plain etcd has left broken.
  await lab.onAll(useAgent);
  await waitUntilServing(world);
  // An etcd that the plain unit started has no verification, which would slow down its next start.
  for (const host of lab.hosts) {
    // The agent may refuse data that plain etcd has recreated, and then replaces the member.
    const { code } = await host.run('systemctl', 'restart', 'etcd');
    if (code !== 0) process.stderr.write((await host.run('journalctl', '-u', 'etcd', '-n', '10')).stdout);
    await waitUntilServing(world);
  }
  return { agent, plain };
}

export async function waitUntilServing(world: HostsWorld): Promise<void> {
  await world.waitUntilHealthy();
  await world.lab.onAll((host) => world.application.waitForWrite(host));
}

async function usePlainUnit(host: LabHost): Promise<void> {
  await host.must('systemctl', 'disable', '--now', 'etcd-agent');
  host.write('/etc/systemd/system/etcd.service', plainUnit);
  await host.sh(`mv ${dropIns} /root/drop-ins; systemctl daemon-reload`);
}

async function useAgent(host: LabHost): Promise<void> {
  await host.sh(`rm /etc/systemd/system/etcd.service; mv /root/drop-ins ${dropIns}
    systemctl daemon-reload; systemctl enable --now etcd-agent`);
}
