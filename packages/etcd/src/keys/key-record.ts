import { ProtobufMessage } from '../protobuf.js';

/** A key with its value, revisions and lease, as etcd encodes it. A scan reads millions, so it is decoded on demand. */
export class KeyRecord {
  constructor(readonly bytes: Uint8Array) {}

  get key(): Uint8Array {
    return new ProtobufMessage(this.bytes).bytes(1);
  }

  get modRevision(): bigint {
    return new ProtobufMessage(this.bytes).uint64(3);
  }
}
