/** One careless operator on one cluster: draws a command, runs it under a disturbance, and checks the four invariants. */

import { problemLines } from '@etcd-agent/protocol';
import { type EtcdVersion, etcdVersions, sleep } from '../../support/index.js';
import { problemsOf, withoutBackupNote } from '../../support/problems.js';
import type { SimChance } from '../simulated/chance.js';
import { type Advice, adviceOfProblems, parseAdvice } from './advice.js';
import { commandGenerators } from './commands.js';
import { commandDisturbances, type DisturbedCommandResult } from './disturbances.js';
import { ClusterInspector } from './inspector.js';
import {
  claimsNoChange,
  configurationDifferences,
  expectOrderlyExit,
  expectUnchanged,
} from './outcome-checks.js';
import { etcdInstallSetting, type TestSite } from './site.js';
import { StateDirCopies } from './state-copies.js';
import { pickWeighted } from './values.js';

export interface CommandResult {
  /** The etcd version that was running when the command started. */
  readonly version: string;
  readonly command: string;
  readonly outcome: 'done' | 'dry run' | 'declined' | 'refused' | 'stopped' | 'killed';
  readonly effect: DisturbedCommandResult['effect'];
}

const adviceStepsMax = 3;

export class OperatorSession {
  readonly inspector: ClusterInspector;
  private readonly states: StateDirCopies;

  constructor(private readonly site: TestSite) {
    this.inspector = new ClusterInspector(site);
    this.states = new StateDirCopies(site.cluster);
  }

  async start(version: EtcdVersion, chance: SimChance): Promise<void> {
    await this.site.bootstrap(version, chance.pick([1, 3, 3, 3, 3, 3, 3, 5]));
    await this.inspector.settle();
  }

  /** Throws if an invariant is violated. */
  async next(chance: SimChance): Promise<CommandResult> {
    const { site, inspector, states } = this;
    const { version } = inspector.members[0]!;
    const members = inspector.members.map(({ node }) => node);
    site.history.push(site.inForce());
    const [command, row] = pickWeighted(chance, commandGenerators);
    const [name, disturbance] = pickWeighted(chance, commandDisturbances);
    const isDryRun = chance.happens(0.12) && row.hasDryRun;
    const args = await row.draw(
      {
        site,
        chance: chance.stream('command'),
        topology: site.inForce(),
        mistakeRate: disturbance.needsProgress ? 0.25 : 0.75,
      },
      version,
    );
    if (isDryRun) args.push('--dry-run');
    states.save();

    site.log(`$ coordinator ${args.join(' ')}   # ${name}`);
    const { outcome, effect, hasChanged } = await this.checked(args, () =>
      disturbance.run({
        site,
        chance: chance.stream('disturbance'),
        args,
        confirmed: [...args, '--yes'],
        progressLines: 8,
        members,
        states,
      }),
    );
    // A crash also activates pending settings, so half of the time the advice gets to do that.
    if (chance.happens(0.5) || outcome.code !== 0)
      await inspector.whileWriting(() => inspector.expectCrashTolerance());
    const advice = isDryRun || effect === 'declined' ? undefined : parseAdvice(outcome.stderr, args);
    // If nothing has changed, the previous file is still in force.
    await this.followAdvice(advice?.kind === 'restoreFile' && !hasChanged ? undefined : advice);
    await inspector.whileWriting(() => inspector.expectCrashTolerance());
    await inspector.expectNoLostWrite();
    states.useNewest();
    await site.retireHosts(inspector.members.map(({ node }) => node));

    const resultKind = outcome.code === 0 ? 'done' : hasChanged ? 'stopped' : 'refused';
    return {
      version,
      command,
      effect,
      outcome: isDryRun ? 'dry run' : effect === 'declined' || effect === 'killed' ? effect : resultKind,
    };
  }

  /** Runs a command under clients that write, watch and hold leases, waits for the cluster to settle by itself, and checks invariant 2. */
  private async checked(
    args: readonly string[],
    run: () => Promise<DisturbedCommandResult>,
  ): Promise<DisturbedCommandResult & { hasChanged: boolean }> {
    const { inspector } = this;
    const before = inspector.configuration();
    const runAndSettle = async () => {
      const result = await run();
      this.site.logOutcome(result.outcome);
      await inspector.settle();
      return result;
    };
    const hadFault = ({ effect }: DisturbedCommandResult) => effect === 'crash' || effect === 'wipe';
    const disturbed = await inspector.whileStreaming(
      () => inspector.expectQuorumDuring(runAndSettle, hadFault),
      (result) =>
        (args[0] === 'compact' && hadFault(result)) ||
        [...before, ...inspector.configuration()].some((line) =>
          line.includes('ETCD_AUTO_COMPACTION_RETENTION'),
        ),
    );
    expectOrderlyExit(disturbed);
    // The test itself has replaced the state directory or caused a repair.
    const exempt = disturbed.effect === 'stale' ? 'coordinator' : disturbed.wiped?.name;
    const changes = configurationDifferences(before, inspector.configuration(), exempt);
    if (claimsNoChange(args, disturbed)) expectUnchanged(changes);
    return { ...disturbed, hasChanged: changes.length > 0 };
  }

  /** Invariant 4. Follows the command's own advice and then that of `status`, until there is none and the cluster is healthy. */
  private async followAdvice(first: Advice | undefined): Promise<void> {
    const followed: string[] = [];
    let advice = first ?? (await this.adviceOfStatus());
    while (advice !== undefined) {
      const situation = JSON.stringify([advice, this.inspector.configuration()]);
      if (followed.includes(situation))
        throw new Error(`invariant 4: the advice loops at ${JSON.stringify(advice)}`);
      if (followed.length === adviceStepsMax)
        throw new Error(`invariant 4: ${adviceStepsMax} commands were not enough`);
      followed.push(situation);
      advice = (await this.follow(advice)) ?? (await this.adviceOfStatus());
    }
  }

  private async follow(advice: Advice): Promise<Advice | undefined> {
    const args = await this.prepare(advice);
    this.site.log(`advice (${advice.kind})${args === undefined ? '' : `: $ coordinator ${args.join(' ')}`}`);
    if (args === undefined) return undefined;
    const { outcome } = await this.checked(args, async () => ({ outcome: await this.site.run(args) }));
    return parseAdvice(outcome.stderr, args);
  }

  /** Does the manual part of the advice, and returns the command that completes it. */
  private async prepare(advice: Advice): Promise<readonly string[] | undefined> {
    const { site } = this;
    switch (advice.kind) {
      case 'run':
        return advice.args;
      case 'installAgents':
        await site.installAgents();
        return ['bootstrap', '--yes'];
      case 'installPatch': {
        const topology = site.inForce();
        topology.etcd.install = etcdInstallSetting(
          etcdVersions.findLast((each) => each.startsWith(`${advice.minor}.`))!,
        );
        return [...site.write(topology), '--yes'];
      }
      case 'restoreFile':
        return [...site.write(site.history.at(-1)!), '--yes'];
      case 'useNewerState':
        this.states.useNewest();
        return undefined;
    }
  }

  /** Undefined if the cluster is healthy. Agents may need a few rounds to notice that it is. */
  private async adviceOfStatus(): Promise<Advice | undefined> {
    for (let attempts = 20; ; attempts--) {
      const status = await this.site.run(['status', '-o', 'json']);
      const advice =
        status.stdout === ''
          ? parseAdvice(status.stderr, [])
          : adviceOfProblems(withoutBackupNote(problemsOf(status)));
      if (advice === undefined && status.code === 0) return undefined;
      if (advice !== undefined || attempts === 0) {
        this.site.log('$ coordinator status');
        const lines = status.stdout === '' ? [] : problemsOf(status).flatMap(problemLines);
        this.site.logOutcome({ ...status, stdout: lines.join('\n') });
        if (advice !== undefined) return advice;
        throw new Error('invariant 4: the cluster is unhealthy, and status names no command that repairs it');
      }
      await sleep(1_000);
    }
  }
}
