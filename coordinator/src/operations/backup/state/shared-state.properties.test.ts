/** Random histories of two state directories. A failure prints the steps of its seed; SEEDS=N runs more of them. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { stateDigest } from '../../../store/state/state-digest.js';
import { changesIn, type Operator, SharedState } from '../../../testing/shared-state.js';
import { uploadStateBackup } from '../bucket/upload-state.js';
import { discardNewerCopies } from './discard-copies.js';
import { newerCopyFile } from './refresh-state.js';
import { sendStateCopies } from './send-copies.js';

const seeds = Array.from({ length: Number(process.env.SEEDS ?? 6) }, (_, at) => at + 1);

class History {
  readonly steps: string[] = [];
  /** Every change that a command has completed. */
  readonly made: string[] = [];
  /** The changes that an operator has agreed to displace. */
  readonly givenUp = new Set<string>();
  readonly replaced: [previous: string, next: string][] = [];
  private draws = 0;

  constructor(
    readonly shared: SharedState,
    private readonly seed: number,
  ) {
    shared.onReplace = (previous, next) => this.replaced.push([previous, next]);
  }

  pick<T>(choices: readonly T[]): T {
    const hash = createHash('sha256')
      .update(`${this.seed} ${this.draws++}`)
      .digest();
    return choices[hash.readUInt32BE() % choices.length]!;
  }

  async step(): Promise<void> {
    const { first, second, fake, bucket } = this.shared;
    const [name, operator, colleague] = this.pick([
      ['first', first, second] as const,
      ['second', second, first] as const,
    ]);
    const down = this.pick([0, 0, 0, 7, 7, 1, 2, 4, 3, 5, 6]);
    for (const [at, node] of fake.nodes.entries()) node.isAgentUp = (down & (1 << at)) === 0;
    bucket.isReadOnly = this.pick([false, false, true]);
    operator.isInterrupted = this.pick([false, false, false, false, true]);
    const issued = changesIn(await operator.files()).filter((change) => change.startsWith('issued'));
    const change = async (act: Promise<string>) => this.made.push(await act);
    const commands = {
      issue: () => change(operator.issue(this.pick(['app', 'web']))),
      revoke: () => change(issued.length === 0 ? operator.issue() : operator.revoke(this.pick(issued))),
      configure: () => change(operator.configure()),
      rotateCa: () => change(operator.rotateCa()),
      rotateKey: () => operator.rotateKey(),
      timer: () => operator.backUp(),
      refresh: () => operator.refresh(),
      followAdvice: () => this.followAdvice(operator),
      import: () =>
        operator.import(this.pick([...this.shared.backups, this.shared.copies.get('etcd1')!.text])),
      race: () => {
        // The colleague's whole command runs between this one's comparison and one of its writes.
        const node = this.pick(fake.nodes);
        node.before['stateCopy.write'] = async () => {
          delete node.before['stateCopy.write'];
          await change(colleague.issue()).catch(ignoreRefusal);
        };
        return change(operator.issue());
      },
    };
    const command = this.pick([
      ...Object.keys(commands),
      'issue',
      'issue',
      'refresh',
      'revoke',
    ] as (keyof typeof commands)[]);
    this.steps.push(
      `${name} ${command}, down ${down.toString(2)}, read-only ${bucket.isReadOnly}, interrupted ${operator.isInterrupted}`,
    );
    await commands[command]().catch(ignoreRefusal);
    operator.isInterrupted = false;
    for (const node of fake.nodes) delete node.before['stateCopy.write'];
  }

  /** Refreshes, imports an unreadable copy, and makes a random choice in a conflict. */
  async followAdvice(operator: Operator): Promise<void> {
    const { newerCopies } = await operator.refresh();
    if (newerCopies.length === 0) return;
    const isUnreadable = newerCopies.some(({ relation }) => relation === 'unknown');
    const copy = isUnreadable ? operator.read(newerCopyFile) : undefined;
    const conflicts = copy === undefined ? newerCopies : (await operator.import(copy)).newerCopies;
    if (!conflicts.some(({ relation }) => relation !== 'unknown')) return;
    const giveUp = (changes: string[]) => {
      for (const change of changes) if (change.startsWith('setting')) this.givenUp.add(change);
    };
    for (const { copy: other } of conflicts) if (other.kind === 'decrypted') giveUp(changesIn(other.files));
    giveUp(changesIn(await operator.files()));
    const keepsLocal = !isUnreadable && this.pick([true, false]);
    this.steps.push(keepsLocal ? '  --discard-newer' : '  --discard-local');
    if (copy !== undefined) await operator.import(copy, { discardLocal: true, yes: true });
    else if (!keepsLocal) await operator.refresh({ discardLocal: true, yes: true });
    else {
      const cluster = await openCluster(operator.path);
      await discardNewerCopies(operator.context, cluster, true);
      await sendStateCopies(cluster);
      await uploadStateBackup(cluster, 60_000, new AbortController().signal).catch(ignoreRefusal);
    }
  }
}

function ignoreRefusal(error: unknown): void {
  const isExpected =
    error instanceof Failure && (error.exitCode === 6 || error.message.includes('access denied'));
  if (!isExpected) throw error;
}

test.each(seeds)(
  'no write displaces a change without consent, and a refresh leaves every certificate in both directories (seed %i)',
  async (seed) => {
    const shared = await SharedState.create();
    const history = new History(shared, seed);
    for (let step = 0; step < 20; step++) await history.step();
    for (const node of shared.fake.nodes) node.isAgentUp = true;
    shared.bucket.isReadOnly = false;
    const { first, second } = shared;
    for (let round = 0; round < 4; round++)
      for (const operator of [first, second]) await history.followAdvice(operator);

    const steps = history.steps.join('\n');
    const { backups } = shared;
    const uploads = backups.slice(1).map((next, at) => [backups[at]!, next] as const);
    for (const [previous, next] of [...history.replaced, ...uploads]) {
      const kept = changesIn(await shared.decrypt(next));
      const displaced = changesIn(await shared.decrypt(previous)).filter((change) => !kept.includes(change));
      expect(
        displaced.filter((change) => !history.givenUp.has(change)),
        steps,
      ).toEqual([]);
    }
    const files = await first.files();
    expect(stateDigest(await second.files()), steps).toBe(stateDigest(files));
    expect(changesIn(files), steps).toEqual(
      expect.arrayContaining(history.made.filter((change) => !history.givenUp.has(change))),
    );
    for (const { version } of shared.copies.values()) expect(version.digest, steps).toBe(stateDigest(files));
  },
);
