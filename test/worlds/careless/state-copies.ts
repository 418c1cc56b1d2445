/** Backups of the coordinator's state directory, one for each generation, for running a command on a stale state. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestCluster } from '../../support/index.js';
import type { SimChance } from '../simulated/chance.js';

export class StateDirCopies {
  private readonly generations = new Set<number>();

  constructor(private readonly cluster: TestCluster) {}

  save(): void {
    this.generations.add(this.current);
    replace(this.pathOf(this.current), this.cluster.stateDir);
  }

  /** Returns false if there is no older copy yet. */
  useOlder(chance: SimChance): boolean {
    const older = [...this.generations].filter((each) => each < this.current).slice(-3);
    if (older.length > 0) replace(this.cluster.stateDir, this.pathOf(chance.pick(older)));
    return older.length > 0;
  }

  /** Returns to the newest copy, unless the state in use has caught up. */
  useNewest(): void {
    const newest = Math.max(...this.generations);
    if (this.current < newest) replace(this.cluster.stateDir, this.pathOf(newest));
  }

  private get current(): number {
    return this.cluster.record()!.generation;
  }

  private pathOf(generation: number): string {
    return join(this.cluster.dir, `state-${generation}`);
  }
}

function replace(target: string, source: string): void {
  rmSync(target, { recursive: true, force: true });
  cpSync(source, target, { recursive: true });
}
