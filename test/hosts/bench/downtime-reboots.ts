/** Measures the longest pause of writes in rounds of reboots that wait only for SSH. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostsWorld } from '../../worlds/hosts/hosts-world.js';
import { findGaps, type Gap } from '../lab/application.js';
import { type Reboot, rebootInTurn, rebootOrder } from '../lab/reboot-round.js';
import { enableSshd } from '../lab/ssh.js';
import { measureBothSides, settleMs, waitUntilServing } from './downtime-cluster.js';
import { extraMsMax, formatTime, isCloseToPlain, type Row, summarize } from './downtime-report.js';
import { lastStart, type Moment, printTimeline } from './downtime-timeline.js';

/** A round lasts this long after all members serve, so that it includes an election that the last member causes. */
const steadyMs = 5_000;

interface RebootOptions {
  readonly rounds: number;
  readonly offMs: number;
}

interface Round {
  readonly order: readonly string[];
  /** The leader before the round. */
  readonly leader: string;
  /** The longest time in which no member acknowledged a write. */
  readonly longestPauseMs: number;
}

export async function measureReboots(world: HostsWorld, name: string, options: RebootOptions): Promise<Row> {
  await world.lab.onAll(enableSshd);
  const runs = await measureBothSides(world, name, (label) => measureRounds(world, label, options));
  const longestPauseMs = summarize(runs, 'longestPauseMs');
  return {
    name,
    title: `Reboots in turn, each ${options.offMs / 1000} s off, waiting for SSH`,
    figures: { longestPauseMs },
    aim: `worst ≤ plain worst + ${extraMsMax / 1000} s`,
    isMet: isCloseToPlain(longestPauseMs.agent.worstMs, longestPauseMs.plain.worstMs),
    ...runs,
  };
}

/** Prints the timeline of the first round, and of each round that could miss the aim. */
async function measureRounds(
  world: HostsWorld,
  label: string,
  { rounds, offMs }: RebootOptions,
): Promise<Round[]> {
  const results: Round[] = [];
  await waitUntilServing(world);
  await sleep(settleMs);
  for (let round = 0; round < rounds; round += 1) {
    const leader = await world.leader();
    const hosts = rebootOrder(round, world.hosts, leader);
    const startedMs = Date.now();
    const reboots = await rebootInTurn(hosts, offMs);
    await waitUntilServing(world);
    await sleep(steadyMs);
    const pause = longestPause(world, startedMs);
    const longestPauseMs = pause.untilMs - pause.fromMs;
    const order = hosts.map((host) => host.name);
    results.push({ order, leader: leader.name, longestPauseMs });
    process.stderr.write(
      `${label}, round ${round + 1} (${order.join(', ')}; leader ${leader.name}): ` +
        `longest pause: ${formatTime(longestPauseMs)}\n`,
    );
    if (round > 0 && longestPauseMs <= extraMsMax) continue;
    printTimeline(world.lab, startedMs, [
      ...(await Promise.all(reboots.map(momentsOf))).flat(),
      { atMs: pause.fromMs, text: 'the longest pause starts' },
      { atMs: pause.untilMs, text: 'the longest pause ends' },
    ]);
  }
  return results;
}

function longestPause({ hosts, application }: HostsWorld, startedMs: number): Gap {
  const writeTimes = hosts.flatMap((host) => application.writeTimes(host));
  return findGaps(writeTimes, startedMs, Date.now(), 0).reduce((longest, gap) =>
    gap.untilMs - gap.fromMs > longest.untilMs - longest.fromMs ? gap : longest,
  );
}

async function momentsOf({ host, shutdownAtMs, offAtMs, bootAtMs, sshAtMs }: Reboot): Promise<Moment[]> {
  const agent = await lastStart(host, 'etcd-agent');
  const etcd = await lastStart(host, 'etcd');
  return Object.entries({
    'shuts down': shutdownAtMs,
    'is off': offAtMs,
    boots: bootAtMs,
    'answers SSH': sshAtMs,
    'executes the agent': agent.execAtMs,
    'executes etcd': etcd.execAtMs,
    'has a ready etcd': etcd.readyAtMs,
  }).map(([stage, atMs]) => ({ atMs, text: `${host.name} ${stage}` }));
}
