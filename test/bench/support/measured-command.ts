/** Runs a command through the coordinator's link, and derives its figures from its progress lines. */
import { CoordinatorLink, type CoordinatorLinkOptions } from '../../support/coordinator-link.js';
import { describeOutcome, type TestCluster } from '../../support/index.js';
import { PeakMemory } from './peak-memory.js';

export interface MeasuredCommand {
  readonly seconds: number;
  /** Until the cluster serves, or until the exit if the command stops no member. */
  readonly linkBytes: number;
  readonly totalLinkBytes: number;
  readonly outageSeconds: number | undefined;
  readonly coordinatorMB: number | undefined;
  readonly stdout: string;
}

/** Enough for several copies of 2 GB at 20 Mbit/s. */
const commandMsMax = 3 * 3_600_000;

/** Prints the duration of each phase as a profile. Throws if the command fails. */
export async function measureCommand(
  cluster: TestCluster,
  args: readonly string[],
  options: CoordinatorLinkOptions & { readonly env?: Readonly<Record<string, string>> },
): Promise<MeasuredCommand> {
  process.stderr.write(`${args.slice(0, 2).join(' ')}\n`);
  const link = await CoordinatorLink.start(cluster, options);
  const env = { ...options.env, ...link.env };
  const running = cluster.startCoordinator(args, { env, cwd: cluster.dir, timeoutMs: commandMsMax });
  const memory = new PeakMemory();
  let stoppedMs: number | undefined;
  let outageSeconds: number | undefined;
  let linkBytes: number | undefined;
  running.onLine((line) => {
    if (line.includes(': done (')) {
      process.stderr.write(`  ${line}, ${(link.bytes / 1e6).toFixed(2)} MB so far\n`);
    } else if (line.startsWith('Stop etcd')) {
      stoppedMs ??= performance.now();
    } else if (line.startsWith('Resume the agents')) {
      linkBytes = link.bytes;
      if (stoppedMs !== undefined) outageSeconds = (performance.now() - stoppedMs) / 1_000;
    }
  });
  const outcome = await running.ended;
  memory.stop();
  link.close();
  if (outcome.code !== 0) throw new Error(`coordinator ${args.join(' ')} ${describeOutcome(outcome)}`);
  return {
    seconds: outcome.tookMs / 1_000,
    linkBytes: linkBytes ?? link.bytes,
    totalLinkBytes: link.bytes,
    outageSeconds,
    coordinatorMB: memory.peaks.coordinator,
    stdout: outcome.stdout,
  };
}
