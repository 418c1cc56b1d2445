/** The events of the downtime benchmark. Each is the same with and without the agent. */
import { setTimeout as sleep } from 'node:timers/promises';
import { reboot, signalEtcd, wipeDataDir } from '../../worlds/hosts/faults.js';
import type { LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { partitionNetwork } from '../lab/partition.js';
import { quotaMiB } from './downtime-cluster.js';

interface Stage {
  readonly lab: Lab;
  readonly leader: LabHost;
  readonly followers: readonly [LabHost, LabHost];
  etcdctl(args: readonly string[], input?: string): Promise<string>;
}

export interface DowntimeEvent {
  readonly title: string;
  /** Runs before the measurement starts. */
  prepare?(stage: Stage): Promise<unknown>;
  run(stage: Stage): Promise<unknown>;
}

export const downtimeEvents: Readonly<Record<string, DowntimeEvent>> = {
  'second-reboots': {
    title: 'One host is down, and a second reboots',
    async prepare({ followers }) {
      await followers[0].powerCut();
      await sleep(30_000);
    },
    run: ({ followers }) => reboot(followers[1]),
  },
  // The network namespace of a host without power still refuses connections, as a real host would not.
  'second-reboots-silent': {
    title: 'One host drops packets, and a second reboots',
    async prepare({ leader, followers }) {
      await followers[0].powerCut();
      await partitionNetwork([followers[0].name], [leader.name, followers[1].name]);
      await sleep(30_000);
    },
    run: ({ followers }) => reboot(followers[1]),
  },
  'two-return': {
    title: 'After a power cut, two of three hosts return',
    async run({ lab, followers }) {
      await lab.onAll((host) => host.powerCut());
      await Promise.all(followers.map((host) => host.boot()));
    },
  },
  'all-return': {
    title: 'After a power cut, all hosts return',
    async run({ lab }) {
      await lab.onAll((host) => host.powerCut());
      await lab.onAll((host) => host.boot());
    },
  },
  killed: {
    title: 'etcd is killed on all hosts',
    run: ({ lab }) => lab.onAll((host) => signalEtcd(host, 'KILL')),
  },
  restarted: {
    title: 'etcd is restarted on all hosts',
    run: ({ lab }) => lab.onAll((host) => host.must('systemctl', 'restart', 'etcd')),
  },
  'leader-reboots': { title: 'The leader reboots', run: ({ leader }) => reboot(leader) },
  wiped: {
    title: 'A member is wiped; another host fails 30 s later',
    async run({ followers }) {
      await wipeDataDir(followers[0], 'killed');
      await sleep(30_000);
      await followers[1].powerCut();
    },
  },
  hung: {
    title: 'The leader hangs',
    // The template's `hangUptime` protects an etcd that has just started.
    prepare: () => sleep(45_000),
    run: ({ leader }) => signalEtcd(leader, 'STOP'),
  },
  quota: {
    title: 'History fills the quota',
    async run({ etcdctl }) {
      const value = 'x'.repeat(1024 ** 2);
      for (let written = 0; written < quotaMiB; written += 1) {
        const result = await etcdctl(['put', '/history'], value).catch((error: Error) => error.message);
        if (result.includes('database space exceeded')) return;
      }
    },
  },
};
