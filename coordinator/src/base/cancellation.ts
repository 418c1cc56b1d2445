/** Decides when a request to cancel (Ctrl-C) takes effect. */
export class Cancellation {
  /** Cancellation was requested during a protected step. The operation stops before its next step. */
  requested = false;
  private step: string | undefined;
  private isLastStep = false;
  private controller: AbortController | undefined;

  /** Defers the first request until `run` finishes, because interrupting it would leave a member stopped. */
  async protect<T>(step: string, run: () => Promise<T>): Promise<T> {
    const outer = this.step;
    this.step = step;
    try {
      return await run();
    } finally {
      this.step = outer;
    }
  }

  /** The first request aborts `signal` instead of exiting, so that `run` can clean up and report. */
  async abortable<T>(run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const outer = this.controller;
    this.controller ??= new AbortController();
    try {
      return await run(this.controller.signal);
    } finally {
      this.controller = outer;
    }
  }

  /** Ignores further cancellation requests, because the command cannot be rerun after this point. */
  beginLastStep(): void {
    this.isLastStep = true;
  }

  request():
    | { readonly kind: 'now' | 'ignored' | 'aborted' }
    | { readonly kind: 'deferred'; readonly step: string } {
    if (this.isLastStep) return { kind: 'ignored' };
    if (this.controller?.signal.aborted === false) {
      this.controller.abort();
      return { kind: 'aborted' };
    }
    if (this.step === undefined || this.requested) return { kind: 'now' };
    this.requested = true;
    return { kind: 'deferred', step: this.step };
  }
}
