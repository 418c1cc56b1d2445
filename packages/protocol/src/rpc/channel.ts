/**
 * The interface for sending and receiving frames. Production uses a WebSocket over mutual TLS; tests and the simulator
 * provide their own implementations.
 */
export interface Channel {
  /** Queues one frame. Never throws; the channel closes if it cannot send. */
  send(text: string): void;
  /**
   * Sets the listener for incoming frames. Any buffered frames are delivered to it immediately. A channel has only one
   * frame listener.
   */
  onFrame(listener: (text: string) => void): void;
  /** Adds a close listener. It is called immediately if the channel is already closed. */
  onClose(listener: (code: number, reason: string) => void): void;
  close(code: number, reason: string): void;
}
