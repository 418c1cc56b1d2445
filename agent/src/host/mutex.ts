/** Serializes changes to host state, so that loop steps and RPC calls never interleave. */
export class Mutex {
  private last: Promise<unknown> = Promise.resolve();

  /** Runs `act` after all previously queued tasks have settled. */
  run<T>(act: () => Promise<T>): Promise<T> {
    const result = this.last.then(act, act);
    this.last = result.catch(() => {});
    return result;
  }
}
