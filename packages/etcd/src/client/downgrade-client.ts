/**
 * Client for the online downgrade API in etcd 3.6 and later. A downgrade converts the data to a format that the
 * previous minor version can read. The etcd3 library lacks the relevant status fields, so this module decodes the
 * protobuf messages itself.
 */
import { encodeMessage } from '../protobuf.js';
import { type EtcdConnection, openRpc, type RpcChannelFactory } from './rpc.js';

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
const actions = { validate: 0n, enable: 1n, cancel: 2n } as const;

/** Creates a downgrade client and connects immediately. Throws the same errors as `connectEtcd`. */
export function connectDowngradeClient(connection: EtcdConnection, open: RpcChannelFactory): DowngradeClient {
  const rpc = openRpc(connection, open);
  const send = async (action: keyof typeof actions, minor = '') => {
    await rpc.call('Maintenance/Downgrade', encodeMessage(actions[action], minor));
  };
  return {
    async state() {
      const status = await rpc.call('Maintenance/Status');
      const downgrade = status.message(13);
      return {
        writtenAs: shortened(status.text(11)),
        target: downgrade.flag(1) ? shortened(downgrade.text(2)) : undefined,
      };
    },
    async enable(minor) {
      await send('validate', minor);
      await send('enable', minor);
    },
    cancel: () => send('cancel'),
    close: () => rpc.close(),
  };
}

/** Cancels any downgrade in progress and returns whether there was one. The member must run etcd 3.6 or later. */
export async function cancelDowngrade(connection: EtcdConnection, open: RpcChannelFactory): Promise<boolean> {
  const member = connectDowngradeClient(connection, open);
  try {
    if ((await member.state()).target === undefined) return false;
    await member.cancel();
    return true;
  } finally {
    member.close();
  }
}

/** Shortens `3.6.0` to `3.6`. */
function shortened(version: string): string {
  return version.split('.').slice(0, 2).join('.');
}
