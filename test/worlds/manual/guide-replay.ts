/** Runs the commands of some guides verbatim on a loopback cluster, and compares their output with the pages. */

import { beforeAll, expect, test } from 'vitest';
import { describeOutcome, type ProgramOutcome, rotatingEtcdVersion, waitFor } from '../../support/index.js';
import { asOnRealHosts } from '../../support/manual/as-shown.js';
import { ManualPage, type StepFilter } from '../../support/manual/page.js';
import { inTerminalOrder, markedOutput } from '../../support/manual/terminal-order.js';
import { HealingWorld } from '../loopback/healing-world.js';

export const clusterName = 'prod';
export const yes = ['--yes'];
export const confirmed = ['--yes', '--confirm', clusterName];

export interface ReplayOptions extends StepFilter {
  /** Further arguments, such as the options that answer a prompt. */
  readonly more?: readonly string[];
  readonly code?: number;
  /** Values in the output that differ between runs, other than times, IDs, sizes and paths. */
  readonly varies?: readonly RegExp[];
}

/** Create it inside a `describe`, whose tests then share a cluster. */
export class GuideReplay {
  /** Values for the words in the pages' commands. */
  readonly placeholders: Record<string, string> = { NODE: 'etcd1' };
  readonly #replayed = new Set<string>();
  #world: HealingWorld | undefined;

  constructor(private readonly guides: readonly string[]) {
    beforeAll(async () => {
      const world = await HealingWorld.start({ version: rotatingEtcdVersion('3.5.30'), name: clusterName });
      this.#world = world;
      this.placeholders['cluster.yaml'] = world.cluster.topologyFile;
      return () => world.close();
    });
  }

  get world(): HealingWorld {
    if (this.#world === undefined) throw new Error('the cluster has not started');
    return this.#world;
  }

  page(guide: string): ManualPage {
    const asShown = (printed: string) => asOnRealHosts(this.world.cluster, printed);
    return new ManualPage(`docs/guides/${guide}.md`, { asShown });
  }

  /** Runs `coordinator LINE` from a guide. If it is the last command of a step that shows output, compares that too. */
  async run(guide: string, line: string, options: ReplayOptions = {}): Promise<ProgramOutcome> {
    const command = `coordinator ${line}`;
    const step = this.page(guide).step(command, options);
    expect(step.commands, `a line of ${guide}.md`).toContain(command);
    this.#replayed.add(line);
    const words = [...line.matchAll(/"([^"]*)"|(\S+)/g)].map(([word, quoted]) => quoted ?? word);
    const typed = [...words.map((word) => this.placeholders[word] ?? word), ...(options.more ?? [])];
    const stateDir = typed[0] === '--state' ? typed.splice(0, 2)[1] : undefined;
    const outcome = await this.world.cluster.coordinator(typed, {
      timeoutMs: 180_000,
      env: markedOutput,
      cwd: this.world.cluster.dir,
      ...(stateDir !== undefined && { stateDir }),
    });
    expect(outcome.code, `${line} ${describeOutcome(outcome)}`).toBe(options.code ?? 0);
    if (step.showsOutput && step.commands.at(-1) === command)
      step.expectOutput(inTerminalOrder(outcome), options.varies);
    return outcome;
  }

  async waitUntilHealthy(): Promise<void> {
    const isHealthy = async () => (await this.world.cluster.coordinator(['status'])).code === 0;
    await waitFor('a healthy cluster', isHealthy, 90_000, 500);
  }

  /** Defines the last test. `elsewhere` lists the commands that other tests run. */
  testCoverage(elsewhere: readonly string[]): void {
    test('every command in these guides is run by a test', () => {
      const lines = this.guides
        .flatMap((guide) => this.page(guide).steps())
        .flatMap(({ commands }) =>
          commands.flatMap((command) => /^coordinator (.*)/.exec(command)?.[1] ?? []),
        );
      expect(lines.filter((line) => !this.#replayed.has(line) && !elsewhere.includes(line))).toEqual([]);
    });
  }
}
