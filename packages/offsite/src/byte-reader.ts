export type ByteSource = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Reads exact amounts from a source that yields chunks of any size. */
export class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array> | Iterator<Uint8Array>;
  #pending: Uint8Array = new Uint8Array(0);

  constructor(source: ByteSource) {
    this.#chunks =
      Symbol.asyncIterator in source ? source[Symbol.asyncIterator]() : source[Symbol.iterator]();
  }

  /** Returns the filled part of `buffer`, which is shorter only at the end of the source. */
  async fill(buffer: Buffer): Promise<Buffer> {
    let filled = 0;
    while (filled < buffer.length && !(await this.atEnd())) {
      const piece = this.#pending.subarray(0, buffer.length - filled);
      buffer.set(piece, filled);
      filled += piece.length;
      this.#pending = this.#pending.subarray(piece.length);
    }
    return buffer.subarray(0, filled);
  }

  async atEnd(): Promise<boolean> {
    while (this.#pending.length === 0) {
      const next = await this.#chunks.next();
      if (next.done) return true;
      this.#pending = next.value;
    }
    return false;
  }

  /** Makes `bytes` the next bytes to be read. */
  unread(bytes: Uint8Array): void {
    this.#pending = Buffer.concat([bytes, this.#pending]);
  }

  /** Releases the source, such as a file or a connection. */
  async close(): Promise<void> {
    await this.#chunks.return?.();
  }
}
