/**
 * Allows one long-running task at a time. A request that arrives while a task is running is rejected, and the caller
 * must retry.
 */
import { Fault } from '@etcd-agent/protocol';

export class SingleTask {
  private busyWith: string | undefined;

  /** Describes the running task, such as `receiving a file`. */
  get current(): string | undefined {
    return this.busyWith;
  }

  /** Runs `act` as the current task. Throws a `busy` Fault if another task is already running. */
  async run<T>(what: string, act: () => Promise<T>): Promise<T> {
    if (this.busyWith !== undefined) throw new Fault('busy', `this agent is ${this.busyWith}`);
    this.busyWith = what;
    try {
      return await act();
    } finally {
      this.busyWith = undefined;
    }
  }
}
