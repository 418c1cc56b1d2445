/**
 * One agent process from start to exit, as the simulated kernel sees it. Every port result goes through `deliver`. A
 * killed process receives no more results, and a suspended one (SIGSTOP) receives them when it resumes.
 */

export class SimProcess {
  #state: 'running' | 'stopped' | 'dead' = 'running';
  #deferred: (() => void)[] = [];
  readonly #exitListeners = new Set<() => void>();

  constructor(readonly name: string) {}

  get dead(): boolean {
    return this.#state === 'dead';
  }

  get running(): boolean {
    return this.#state === 'running';
  }

  /** Runs `resume` now, or when the suspended process resumes. Drops it if the process is dead. */
  deliver(resume: () => void): void {
    if (this.#state === 'running') resume();
    else if (this.#state === 'stopped') this.#deferred.push(resume);
  }

  /**
   * Registers a handler for unfinished work that runs if the process is killed. Returns a function that unregisters it.
   */
  onExit(act: () => void): () => void {
    this.#exitListeners.add(act);
    return () => this.#exitListeners.delete(act);
  }

  kill(): void {
    if (this.dead) return;
    this.#state = 'dead';
    this.#deferred = [];
    for (const act of [...this.#exitListeners]) act();
  }

  stop(): void {
    if (this.#state === 'running') this.#state = 'stopped';
  }

  /** Delivers the results queued during the suspension, in order. */
  resume(): void {
    if (this.#state !== 'stopped') return;
    this.#state = 'running';
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const act of deferred) this.deliver(act);
  }

  /** Returns a promise for this process to await. `begin` settles it immediately or later. */
  createPromise<T>(
    begin: (settle: { resolve(value: T): void; reject(error: Error): void }) => void,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.dead) return;
      begin({
        resolve: (value) => this.deliver(() => resolve(value)),
        reject: (error) => this.deliver(() => reject(error)),
      });
    });
  }
}
