/**
 * Times the README's `apply` from hosts without etcd to a healthy cluster, by phase. The floor is a script that
 * unpacks the same archive over SSH and starts etcd, without agents, TLS or checks.
 */
import { copyFileSync } from 'node:fs';
import { readOptions } from '../../bench/support/options.js';
import { median } from '../../bench/support/statistics.js';
import { uninstallEtcdAndTools } from '../lab/etcd-packages.js';
import { distributionOnly, type LabHost } from '../lab/host.js';
import { commandMsMax, type Lab } from '../lab/lab.js';
import { type LabMirror, startLabMirror } from '../lab/release-mirror.js';
import { prepareOperatorHost, replayShellBlock } from '../lab/replay.js';
import { withLab } from './with-lab.js';

const version = '3.6.18';
const usage = `npm run bench -- first-cluster [options]
  --rounds N        number of rounds (3)
`;
const { asJson, rounds } = readOptions({ rounds: 3 }, usage);
await withLab('first-cluster', uninstallEtcdAndTools, measure, { equip: () => distributionOnly });

async function measure(lab: Lab): Promise<void> {
  const mirror = await startLabMirror(lab.hosts, [version]);
  const seconds = new Map<string, number[]>();
  try {
    for (let round = 1; round <= rounds; round += 1) {
      if (round > 1) {
        await lab.onAll((host) => host.powerCut());
        await lab.onAll((host) => host.reinstall());
        await lab.onAll((host) => host.boot());
      }
      const first = lab.hosts[0]!;
      await prepareOperatorHost(lab, first);
      const floor = await timeFloor(lab, first, mirror);
      const times = [...(await timeConverge(first, mirror)), ['Floor', floor] as const];
      for (const [name, time] of times) seconds.set(name, [...(seconds.get(name) ?? []), time]);
      process.stderr.write(`round ${round}: ${times.at(-2)![1].toFixed(1)} s, floor ${floor.toFixed(1)} s\n`);
    }
  } finally {
    await mirror.stop();
  }
  const phases = [...seconds].map(([name, times]) => ({ name, seconds: median(times) }));
  const result = { apiVersion: 'etcd-agent/v1', kind: 'FirstClusterBenchmark', rounds, phases };
  const table = phases.map((phase) => `${phase.seconds.toFixed(1).padStart(6)} s  ${phase.name}`);
  process.stdout.write(`${asJson ? JSON.stringify(result, null, 2) : table.join('\n')}\n`);
}

/** Returns the seconds of each phase that the command reports, and then the total. */
async function timeConverge(first: LabHost, mirror: LabMirror): Promise<(readonly [string, number])[]> {
  mirror.trustOn(first);
  const setUp =
    'dpkg -i etcd-coordinator_*.deb\ncoordinator template 10.0.0.1 10.0.0.2 10.0.0.3 > cluster.yaml';
  await replayShellBlock(first, mirror.adapt(setUp));
  const { seconds, output } = await timeScript(first, 'coordinator apply -f cluster.yaml --yes');
  const phases = [...output.matchAll(/^(.+): done \(([\d.]+) s\)$/gm)];
  return [...phases.map(([, name, time]) => [name!, Number(time)] as const), ['Total', seconds]];
}

async function timeFloor(lab: Lab, first: LabHost, mirror: LabMirror): Promise<number> {
  copyFileSync(mirror.archives.get(version)!.file, first.path('/root/etcd.tar.gz'));
  const peers = lab.hosts.map(({ name, address }) => `${name}=http://${address}:2380`).join(',');
  const starts = lab.hosts.map(({ name, address }) => {
    const flags = [
      `--name ${name} --data-dir /srv/floor/data --initial-cluster ${peers}`,
      '--heartbeat-interval 500 --election-timeout 2500',
      `--listen-peer-urls http://${address}:2380 --initial-advertise-peer-urls http://${address}:2380`,
    ];
    const unpack = 'mkdir /srv/floor && tar -xz --strip-components 1 -C /srv/floor';
    const start = `systemd-run --unit floor -p Type=notify /srv/floor/etcd ${flags.join(' ')}`;
    return `ssh ${address} '${unpack} && ${start}' < etcd.tar.gz &`;
  });
  const { seconds } = await timeScript(first, `${starts.join('\n')}\nwait; /srv/floor/etcdctl put key value`);
  await lab.onAll((host) => host.sh('systemctl stop floor; rm -r /srv/floor'));
  return seconds;
}

async function timeScript(host: LabHost, script: string): Promise<{ seconds: number; output: string }> {
  const startedMs = performance.now();
  const { code, stderr } = await host.runWith({ timeoutMs: commandMsMax }, 'sh', '-c', `cd /root\n${script}`);
  if (code !== 0) throw new Error(`${script} exited with ${code}: ${stderr}`);
  return { seconds: (performance.now() - startedMs) / 1000, output: stderr };
}
