/**
 * Client for the online downgrade API in etcd 3.6 and later. A downgrade converts the data to a format that the
 * previous minor version can read. The etcd3 library lacks the relevant status fields, so this module decodes the
 * protobuf messages itself.
 */
import type { EtcdConnection } from './etcd3-client.js';
import { type OpenUnaryChannel, openRawRpcClient, statusPath } from './member-reader.js';
import { FieldReader } from './wal-record.js';

export interface DowngradeClient {
  /** Returns this member's storage version and the cluster's downgrade target, as minor versions such as `3.6`. */
  state(): Promise<{ readonly writtenAs: string; readonly target: string | undefined }>;
  /**
   * Starts a downgrade to `minor`. Fails with `notReady` unless the cluster version is exactly one minor version above
   * the target. Expect this error right after an upgrade, because the cluster version takes a few seconds to update.
   */
  enable(minor: string): Promise<void>;
  /** Cancels the downgrade. If the cluster version was already lowered, it reverts to its original value. */
  cancel(): Promise<void>;
  close(): void;
}

/** Values of `DowngradeRequest.action`. */
const actions = { validate: 0, enable: 1, cancel: 2 } as const;

/** Creates a downgrade client and connects immediately. Throws the same errors as `connectEtcd`. */
export function connectDowngrade(connection: EtcdConnection, open: OpenUnaryChannel): DowngradeClient {
  const { ask, close } = openRawRpcClient(connection, open);
  const send = (action: keyof typeof actions, minor = '') =>
    ask(
      'Maintenance/Downgrade',
      Uint8Array.of(1 << 3, actions[action], (2 << 3) | 2, minor.length, ...Buffer.from(minor)),
      () => {},
    );
  return {
    state: () => ask(statusPath, new Uint8Array(), stateIn),
    async enable(minor) {
      await send('validate', minor);
      await send('enable', minor);
    },
    cancel: () => send('cancel'),
    close,
  };
}

/** Cancels any downgrade in progress and returns whether there was one. The member must run etcd 3.6 or later. */
export async function cancelDowngrade(connection: EtcdConnection, open: OpenUnaryChannel): Promise<boolean> {
  const member = connectDowngrade(connection, open);
  try {
    if ((await member.state()).target === undefined) return false;
    await member.cancel();
    return true;
  } finally {
    member.close();
  }
}

/** Decodes a StatusResponse. */
function stateIn(reply: Uint8Array) {
  let writtenAs = '';
  let target: string | undefined;
  for (const fields = new FieldReader(reply); fields.next(); ) {
    if (fields.field === 11) writtenAs = minorIn(fields.bytes());
    else if (fields.field === 13) target = targetIn(fields.bytes());
  }
  return { writtenAs, target };
}

/** Decodes a DowngradeInfo message. Returns the target version, or undefined if no downgrade is enabled. */
function targetIn(message: Uint8Array): string | undefined {
  let [isEnabled, target] = [false, ''];
  for (const fields = new FieldReader(message); fields.next(); ) {
    if (fields.field === 1) isEnabled = fields.uint64() !== 0;
    else if (fields.field === 2) target = minorIn(fields.bytes());
  }
  return isEnabled ? target : undefined;
}

/** Shortens `3.6.0` to `3.6`. */
function minorIn(text: Uint8Array): string {
  return Buffer.from(text).toString('utf8').split('.').slice(0, 2).join('.');
}
