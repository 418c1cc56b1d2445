/** Writes a member's WAL files as etcd does. It shares no code with the reader. */
import { encodeProtobuf, WalFrames, walRecordType } from '../simulated/etcd-wal.js';
import type { SimDisk } from '../simulated/sim-disk.js';

export const dataDir = '/var/lib/etcd';
const walDir = `${dataDir}/member/wal`;
const fileBytes = 1_500;
const preallocated = new Uint8Array(256);

export interface WalEntry {
  readonly index: number;
  readonly term: number;
  readonly type: number;
  readonly data: Uint8Array;
  /** Whether a replay needs this entry. */
  readonly isNeeded: boolean;
  /** The revision after this entry. */
  readonly revision: number;
}

export class WalWriter {
  /** Records stay in this buffer until the next sync. */
  readonly #buffer = new WalFrames(0);
  #content = Buffer.alloc(0);
  #visibleBytes = 0;
  #path = '';
  #sequence = 0;
  #lastIndex = 0;
  #state: Uint8Array | undefined;

  constructor(
    private readonly disk: SimDisk,
    private readonly memberId: string,
    private readonly clusterId: string,
  ) {
    disk.unlink(walDir);
    disk.makeDirectory(walDir, 0o700);
    this.#startFile(0);
    this.snapshot({ index: 0, term: 0 });
    this.sync();
  }

  entry({ type, term, index, data }: WalEntry): void {
    this.#buffer.add(
      walRecordType.entry,
      encodeProtobuf([1, BigInt(type)], [2, BigInt(term)], [3, BigInt(index)], [4, data]),
    );
    this.#lastIndex = index;
  }

  state(term: number, commit: number): void {
    this.#state = encodeProtobuf([1, BigInt(term)], [2, 0n], [3, BigInt(commit)]);
    this.#buffer.add(walRecordType.state, this.#state);
  }

  snapshot({ index, term }: Pick<WalEntry, 'index' | 'term'>): void {
    this.#buffer.add(walRecordType.snapshot, encodeProtobuf([1, BigInt(index)], [2, BigInt(term)]));
    this.#lastIndex = Math.max(this.#lastIndex, index);
  }

  /** @param share the part of the new bytes that readers see before `finishWrite` */
  sync(share = 1): void {
    this.#content = Buffer.concat([this.#content, ...this.#buffer.frames.splice(0)]);
    if (this.#content.length < fileBytes) {
      this.#show(this.#visibleBytes + Math.floor(share * (this.#content.length - this.#visibleBytes)));
    } else {
      this.disk.write(this.#path, this.#content, 0o600);
      this.#startFile(this.#lastIndex + 1);
    }
  }

  finishWrite(): void {
    this.#show(this.#content.length);
  }

  /** Deletes all but the newest file. */
  purge(): void {
    for (const name of this.disk.list(walDir).slice(0, -1)) this.disk.unlink(`${walDir}/${name}`);
  }

  #show(bytes: number): void {
    if (bytes === this.#visibleBytes) return;
    this.#visibleBytes = bytes;
    this.disk.write(this.#path, Buffer.concat([this.#content.subarray(0, bytes), preallocated]), 0o600);
  }

  #startFile(index: number): void {
    const name = [this.#sequence++, index].map((number) => number.toString(16).padStart(16, '0')).join('-');
    this.#path = `${walDir}/${name}.wal`;
    this.#content = Buffer.alloc(0);
    this.#visibleBytes = 0;
    this.#buffer.add(walRecordType.crc, undefined);
    this.#buffer.add(
      walRecordType.metadata,
      encodeProtobuf([1, BigInt(`0x${this.memberId}`)], [2, BigInt(`0x${this.clusterId}`)]),
    );
    if (this.#state !== undefined) this.#buffer.add(walRecordType.state, this.#state);
    this.sync();
  }
}
