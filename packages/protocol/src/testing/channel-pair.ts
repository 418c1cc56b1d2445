/**
 * A connected pair of in-memory channels for RPC tests. Frames are delivered in order in a later microtask. Latency,
 * loss and link limits are not simulated.
 */
import type { RpcChannel } from '../rpc/rpc.js';

export interface TestChannel extends RpcChannel {
  /** Every frame this end has sent. */
  readonly sent: readonly string[];
  /** The close code and reason, regardless of which side closed the channel. */
  readonly closed: { readonly code: number; readonly reason: string } | undefined;
}

export function channelPair(): readonly [TestChannel, TestChannel] {
  const left = new End();
  const right = new End();
  left.other = right;
  right.other = left;
  return [left, right];
}

class End implements TestChannel {
  readonly sent: string[] = [];
  closed: { code: number; reason: string } | undefined;
  other!: End;
  private readonly early: [string, Uint8Array | undefined][] = [];
  private frame = (text: string, attachment?: Uint8Array): void => void this.early.push([text, attachment]);
  private readonly closeListeners: ((code: number, reason: string) => void)[] = [];

  send(text: string, attachment?: Uint8Array): void {
    if (this.closed !== undefined) return;
    this.sent.push(text);
    queueMicrotask(() => this.other.frame(text, attachment));
  }

  onFrame(listener: (text: string, attachment?: Uint8Array) => void): void {
    this.frame = listener;
    for (const [text, attachment] of this.early.splice(0)) listener(text, attachment);
  }

  onClose(listener: (code: number, reason: string) => void): void {
    if (this.closed !== undefined) listener(this.closed.code, this.closed.reason);
    else this.closeListeners.push(listener);
  }

  close(code: number, reason: string): void {
    for (const end of [this, this.other]) queueMicrotask(() => end.end(code, reason));
  }

  private end(code: number, reason: string): void {
    if (this.closed !== undefined) return;
    this.closed = { code, reason };
    for (const listener of this.closeListeners) listener(code, reason);
  }
}
