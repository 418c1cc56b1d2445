/**
 * An application that continuously writes through every member and records the acknowledged writes. None may ever be
 * missing. It also queries members from the operator's network namespace.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { cleanEnvironment, pollUntil, waitMsMax } from './commands.js';
import type { LabHost } from './host.js';
import type { Lab } from './lab.js';
import { checkoutDir, labNamespace, subnet } from './paths.js';

const program = join(checkoutDir, 'test/hosts/lab/etcd-client.mjs');
/** The interval between writes through one member. A light load is enough to detect lost writes. */
const defaultPauseMs = 500;
/** A shorter pause between two writes is not an outage. */
const gapMsMin = 1_000;
export const writtenKeyPrefix = 'written/';

/**
 * The response to each query, in etcd's JSON form: numbers are strings, and default values are omitted.
 */
export interface QueryResults {
  readonly keys: readonly string[];
  readonly members: {
    readonly members?: readonly {
      readonly ID: string;
      readonly name?: string;
      readonly peerURLs: readonly string[];
      readonly isLearner?: boolean;
    }[];
  };
  readonly status: {
    readonly header: { readonly member_id: string; readonly revision: string };
    readonly leader?: string;
  };
  /** The hash of all keys at the revision given as the argument. */
  readonly hash: string;
}

interface PendingQuery {
  readonly resolve: (response: unknown) => void;
  readonly reject: (error: Error) => void;
}

export class ClientApplication {
  /** The time (Date.now()) at which each key's acknowledgement was read. */
  private readonly acknowledged = new Map<string, number>();
  /** The addresses of the members that have acknowledged a write since the last `waitForWrite`. */
  private readonly writable = new Set<string>();
  private readonly pendingQueries = new Map<string, PendingQuery>();
  private queryCount = 0;
  private readonly writer: ChildProcess;

  constructor(lab: Lab, pauseMs = defaultPauseMs) {
    const words = [program, lab.stateDir, subnet.application, writtenKeyPrefix, String(pauseMs)];
    const addresses = lab.hosts.map(({ address }) => address);
    this.writer = spawn('ip', ['netns', 'exec', labNamespace, process.execPath, ...words, ...addresses], {
      env: cleanEnvironment,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    let rest = '';
    this.writer.stdout!.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) this.handleLine(line);
    });
    this.writer.once('close', () => {
      for (const { reject } of this.pendingQueries.values()) reject(new Error('the application has exited'));
    });
  }

  /** The number of acknowledged writes. */
  get count(): number {
    return this.acknowledged.size;
  }

  /** Waits until another write through the host's member is acknowledged. */
  async waitForWrite({ name, address }: LabHost): Promise<void> {
    this.writable.delete(address);
    await pollUntil(`a write through ${name} is acknowledged`, waitMsMax, async () =>
      this.writable.has(address) ? { value: true } : { notYet: `${this.count} writes through all members` },
    );
  }

  /** Acknowledged writes that the host's member does not have. */
  async missingOn(host: LabHost): Promise<string[]> {
    const expectedKeys = [...this.acknowledged.keys()];
    const storedKeys = new Set(await this.request('keys', host));
    return expectedKeys.filter((key) => !storedKeys.has(key));
  }

  acknowledgedBefore(epochMs: number): string[] {
    return [...this.acknowledged].flatMap(([key, atMs]) => (atMs < epochMs ? [key] : []));
  }

  /** The times at which the host's member acknowledged a write, in order. */
  writeTimes({ address }: LabHost): number[] {
    const prefix = `${writtenKeyPrefix}${address}/`;
    return [...this.acknowledged].flatMap(([key, atMs]) => (key.startsWith(prefix) ? [atMs] : []));
  }

  /** Rejects if the member does not respond within two seconds, or ten for expensive queries. */
  query<W extends keyof QueryResults>(
    what: W,
    { address }: LabHost,
    argument = '',
  ): Promise<QueryResults[W]> {
    this.queryCount += 1;
    const number = String(this.queryCount);
    return new Promise((resolve, reject) => {
      this.pendingQueries.set(number, {
        resolve: (response) => resolve(response as QueryResults[W]),
        reject: (error) => reject(new Error(`${what} of ${address}: ${error.message}`)),
      });
      this.writer.stdin!.write(`${number} ${what} ${address} ${argument}\n`);
    });
  }

  /** Retries for up to a minute, because a member may briefly have no leader. */
  request<W extends keyof QueryResults>(what: W, host: LabHost, argument = ''): Promise<QueryResults[W]> {
    return pollUntil(`a response from ${host.name}`, 60_000, () =>
      this.query(what, host, argument).then(
        (value) => ({ value }),
        (error: Error) => ({ notYet: error.message }),
      ),
    );
  }

  async close(): Promise<void> {
    if (this.writer.exitCode !== null) return;
    const closed = new Promise((resolve) => this.writer.once('close', resolve));
    this.writer.stdin!.end();
    await closed;
  }

  private handleLine(line: string): void {
    const [kind, first = ''] = line.split(' ', 2);
    const rest = line.slice(`${kind} ${first} `.length);
    if (kind === 'w') {
      this.acknowledged.set(rest, Date.now());
      this.writable.add(first);
      return;
    }
    const question = this.pendingQueries.get(first);
    this.pendingQueries.delete(first);
    if (kind === 'a') question?.resolve(JSON.parse(rest));
    else question?.reject(new Error(rest));
  }
}

export interface Gap {
  readonly fromMs: number;
  readonly untilMs: number;
}

export function findGaps(
  writeTimes: readonly number[],
  startedMs: number,
  nowMs: number,
  lengthMsMin = gapMsMin,
): Gap[] {
  const times = [...writeTimes.filter((ms) => ms > startedMs).sort((a, b) => a - b), nowMs];
  return times
    .map((untilMs, at) => ({ fromMs: times[at - 1] ?? startedMs, untilMs }))
    .filter(({ fromMs, untilMs }) => untilMs - fromMs >= lengthMsMin);
}
