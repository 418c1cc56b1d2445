/** Serializes changes to the host, so that the agent's background loops and RPC handlers never make concurrent changes. */
export class Mutex {
  private last: Promise<unknown> = Promise.resolve();

  /** Runs `act` after all previously queued tasks have settled. */
  run<T>(act: () => Promise<T>): Promise<T> {
    const result = this.last.then(act, act);
    this.last = result.catch(() => {});
    return result;
  }
}
