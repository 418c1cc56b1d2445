/** `etcd-agent drain` waits until this host may go down. The running agent decides, and this command repeats the request. */
import { hostname, networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { escapeControlCharacters, formatDuration } from '@etcd-agent/protocol';
import { type ConfigSources, loadConfig } from '../../host/config.js';
import { type DrainAttempt, endDrain, requestDrain } from './local-agent.js';

export interface DrainOptions {
  /** In milliseconds. */
  readonly wait: number;
  readonly for: number;
  readonly allowDowntime?: true;
  readonly end?: true;
  readonly output: 'table' | 'json';
}

interface Outcome {
  readonly result: 'drained' | 'noMember' | 'refused' | 'ended' | 'notDrained';
  readonly node: string | null;
  readonly message: string;
  readonly until?: string;
  readonly newLeader?: string | null;
  readonly next?: string;
}

/** The coordinator's exit code for a refusal. */
const refusedExitCode = 6;
const retryMs = 1_000;
/** Progress is repeated this often even if the reason has not changed. */
const reminderMs = 60_000;

export async function runDrain(sources: ConfigSources, options: DrainOptions): Promise<void> {
  const outcome = await (options.end ? end(sources) : drain(sources, options));
  const { result, node, message, until = null, newLeader = null, next = null } = outcome;
  const document = {
    apiVersion: 'etcd-agent/v1',
    kind: 'Drain',
    node,
    result,
    until,
    newLeader,
    message,
    next,
  };
  if (options.output === 'json') process.stdout.write(`${JSON.stringify(document, null, 2)}\n`);
  else if (result !== 'refused') process.stdout.write(escapeControlCharacters(`${message}\n`));
  if (result === 'refused')
    throw Object.assign(new Error(escapeControlCharacters(message)), { next, exitCode: refusedExitCode });
}

async function end(sources: ConfigSources): Promise<Outcome> {
  const { node, wasDrained, otherNode } = await endDrain(loadConfig(sources));
  const other = otherNode === undefined ? '' : ` To end the drain of ${otherNode}, run this command there.`;
  return wasDrained
    ? { result: 'ended', node, message: `The drain of ${node} has ended.` }
    : { result: 'notDrained', node, message: `${node ?? 'This host'} is not drained.${other}` };
}

async function drain(sources: ConfigSources, options: DrainOptions): Promise<Outcome> {
  const request = { forMs: options.for, allowsDowntime: options.allowDowntime === true };
  const startedMs = performance.now();
  const showProgress = progressPrinter();
  for (;;) {
    // With an invalid configuration, the agent would not start after the reboot, and neither would etcd.
    const attempt = await requestDrain(loadConfig(sources), request, () =>
      showProgress('checking the cluster', performance.now() - startedMs, true),
    );
    const waitedMs = performance.now() - startedMs;
    if (attempt.kind !== 'blocked') return success(attempt);
    if (attempt.isFinal || waitedMs >= options.wait)
      return refusal(attempt, Math.min(waitedMs, options.wait));
    showProgress(attempt.reason, waitedMs, false);
    // Hosts that began at the same moment must not keep competing for the lock.
    await sleep(Math.min(retryMs * (1 + Math.random()), options.wait - waitedMs));
  }
}

function success(attempt: Exclude<DrainAttempt, { kind: 'blocked' }>): Outcome {
  const { node } = attempt;
  if (attempt.kind === 'noMember')
    return { result: 'noMember', node, message: 'This host has no etcd member, so it may go down.' };
  const { until, newLeader, primaries = [] } = attempt;
  const local = primaries.filter(({ hosts }) => hosts.some(isThisHost)).map(({ prefix }) => prefix);
  const message = [
    ...(newLeader === null ? [] : [`Moved the leadership to ${newLeader}.`]),
    `${node} is drained, and this host may go down.`,
    ...(local.length === 0
      ? []
      : [
          `The primary of Patroni cluster ${local.join(', ')} runs here. To avoid a failover, first run: patronictl switchover`,
        ]),
    `The drain ends when etcd serves after a reboot, with "etcd-agent drain --end", or at ${until}.`,
  ].join('\n');
  return { result: 'drained', node, message, until, newLeader };
}

/** Host names are compared without their domains. */
function isThisHost(host: string): boolean {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  return (
    addresses.some(({ address }) => address === host) ||
    host.split('.')[0] === hostname().toLowerCase().split('.')[0]
  );
}

function refusal(attempt: Extract<DrainAttempt, { kind: 'blocked' }>, waitedMs: number): Outcome {
  const { node, reason, next, isFinal, earlierUntil } = attempt;
  const waited = isFinal || waitedMs < retryMs ? '' : ` after waiting for ${formatDuration(waitedMs)}`;
  const reserved =
    earlierUntil === undefined ? 'nothing is reserved' : `its earlier drain lasts until ${earlierUntil}`;
  const message = `this host may not go down${waited}: ${reason}; ${reserved}`;
  return { result: 'refused', node, message, next, ...(earlierUntil && { until: earlierUntil }) };
}

/** Prints a reason when it differs from the last one in more than its numbers. `isFirstOnly` skips all but a first line. */
function progressPrinter(): (reason: string, waitedMs: number, isFirstOnly: boolean) => void {
  let last: { readonly words: string; readonly atMs: number } | undefined;
  return (reason, waitedMs, isFirstOnly) => {
    const words = reason.replace(/(?<= )[\d.]+/g, '');
    if (last !== undefined && (isFirstOnly || (words === last.words && waitedMs - last.atMs < reminderMs)))
      return;
    last = { words, atMs: waitedMs };
    process.stderr.write(escapeControlCharacters(`waiting (${Math.round(waitedMs / 1_000)} s): ${reason}\n`));
  };
}
