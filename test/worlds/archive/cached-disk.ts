/** Adds change times, slow reads and a page cache to the simulated disk. A power cut can lose unsynced changes. */
import { dirname } from 'node:path';
import type { Files } from '@etcd-agent/platform';
import type { SimChance } from '../simulated/chance.js';
import { epochMs, type SimClock } from '../simulated/clock.js';
import { SimDisk } from '../simulated/sim-disk.js';
import { simFiles } from '../simulated/sim-files.js';
import type { SimProcess } from '../simulated/sim-process.js';

const writebackMs = 30_000;

export class CachedDisk extends SimDisk {
  freeBytes = 1e12;
  /** These run once, while the next atomic write is in progress. */
  readonly duringNextWrite: (() => void)[] = [];
  readonly #changedMs = new Map<string, number>();
  /** The content that each file can have after a power cut. */
  readonly #unsynced = new Map<string, { readonly content: Uint8Array; readonly atMs: number }>();

  constructor(
    private readonly clock: SimClock,
    private readonly chance: SimChance,
  ) {
    super();
  }

  override write(path: string, content: Uint8Array, mode: number): void {
    super.write(path, content, mode);
    this.#changedMs.set(path, epochMs + this.clock.nowMs);
  }

  /** @param slowShare the share of reads during which etcd can change the WAL */
  filesFor(process: SimProcess, slowShare = 0): Files {
    const { clock, chance } = this;
    const files = simFiles({
      disk: this,
      process,
      clock,
      chance,
      freeBytes: () => this.freeBytes,
      onChange: () => {},
    });
    return {
      ...files,
      stat: async (path) => ({ ...(await files.stat(path)), changedMs: this.#changedMs.get(path) ?? 0 }),
      readRange: async (path, offset, bytes) => {
        if (slowShare > 0 && chance.happens(slowShare))
          await clock.forProcess(process).sleep(chance.int(1, 1_500));
        return files.readRange(path, offset, bytes);
      },
      writeAtomic: async (path, data, options) => {
        for (const act of this.duringNextWrite.splice(0)) clock.after(0, act);
        await files.writeAtomic(path, data, options);
        if (options.volatile) this.#markUnsynced(path, new Uint8Array());
      },
      appendVolatile: async (path, text) => {
        await files.appendVolatile(path, text);
        this.#markUnsynced(path, this.read(path).subarray(0, -chance.int(1, 100)));
      },
      remove: (path, options) => {
        if (options?.volatile && this.entry(path)) this.#markUnsynced(path, this.read(path));
        return files.remove(path);
      },
    };
  }

  losePower(): void {
    for (const [path, { content, atMs }] of this.#unsynced)
      if (this.clock.nowMs - atMs < writebackMs && this.entry(dirname(path)) && this.chance.happens(0.5))
        this.write(path, content, 0o600);
    this.#unsynced.clear();
  }

  #markUnsynced(path: string, content: Uint8Array): void {
    this.#unsynced.set(path, { content, atMs: this.clock.nowMs });
  }
}
