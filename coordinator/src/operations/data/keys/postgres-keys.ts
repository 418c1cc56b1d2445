/** `data restore` skips leased keys, but it writes the other keys of Patroni and Stolon, which act on them at once. */
import { controlsPostgres, decodeLatin1, formatKey } from '@etcd-agent/etcd';
import { keyDiffStateOf, type SourceAndLiveKey } from './plan/restore-plan.js';

const shownKeysMax = 5;

/** Collects the keys that a restore would write and that control PostgreSQL. */
export class PostgresKeys {
  private readonly shown: string[] = [];
  private count = 0;

  constructor(private readonly overwrite: boolean) {}

  /** Passes the pairs through unchanged. */
  async *collect(pairs: AsyncIterable<SourceAndLiveKey>): AsyncGenerator<SourceAndLiveKey> {
    for await (const pair of pairs) {
      const { source } = pair;
      if (
        source !== undefined &&
        this.isWritten(pair) &&
        controlsPostgres(decodeLatin1(source.key), source.value)
      ) {
        this.count += 1;
        if (this.count <= shownKeysMax) this.shown.push(formatKey(source.key));
      }
      yield pair;
    }
  }

  warnings(): string[] {
    if (this.count === 0) return [];
    const more = this.count > shownKeysMax ? ` and ${this.count - shownKeysMax} more` : '';
    return [
      `Patroni or Stolon appears to use ${this.shown.join(', ')}${more}; an outdated value can end a pause, drop replication slots and LOSE COMMITTED ROWS; restore a prefix without these keys, and change settings with patronictl or stolonctl`,
    ];
  }

  private isWritten(pair: SourceAndLiveKey): boolean {
    const state = keyDiffStateOf(pair);
    return state === 'missing' || (state === 'changed' && this.overwrite);
  }
}
