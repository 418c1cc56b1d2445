/**
 * Going back a minor version, which etcd 3.6 and later can while they serve: they write their data as the version before, whose programs
 * can start on it then. The etcd3 library does not know what a member says of it, so this reads the wire.
 */
import type { EtcdConnection } from './etcd3-client.js';
import { type OpenCalls, openQuestions, statusPath } from './member-reader.js';
import { FieldReader } from './wal-record.js';

export interface DowngradeClient {
  /** Both minor versions, such as `3.6`: the one that this member's data is written as, and the one that the cluster goes back to. */
  state(): Promise<{ readonly writtenAs: string; readonly target: string | undefined }>;
  /** `notReady` where the cluster's own version is not the one after it: it follows that of its members within seconds. */
  enable(minor: string): Promise<void>;
  /** The cluster stays at its version, or returns to it. */
  cancel(): Promise<void>;
  close(): void;
}

/** DowngradeRequest. */
const actions = { validate: 0, enable: 1, cancel: 2 } as const;

/** Dials at once, and throws as `connectEtcd` does. */
export function connectDowngrade(connection: EtcdConnection, open: OpenCalls): DowngradeClient {
  const { ask, close } = openQuestions(connection, open);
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

/** Returns whether a downgrade was enabled. The member must run etcd 3.6 or later. */
export async function cancelDowngrade(connection: EtcdConnection, open: OpenCalls): Promise<boolean> {
  const member = connectDowngrade(connection, open);
  try {
    if ((await member.state()).target === undefined) return false;
    await member.cancel();
    return true;
  } finally {
    member.close();
  }
}

/** StatusResponse. */
function stateIn(reply: Uint8Array) {
  let writtenAs = '';
  let target: string | undefined;
  for (const fields = new FieldReader(reply); fields.next(); ) {
    if (fields.field === 11) writtenAs = minorIn(fields.bytes());
    else if (fields.field === 13) target = targetIn(fields.bytes());
  }
  return { writtenAs, target };
}

/** DowngradeInfo. */
function targetIn(message: Uint8Array): string | undefined {
  let [isEnabled, target] = [false, ''];
  for (const fields = new FieldReader(message); fields.next(); ) {
    if (fields.field === 1) isEnabled = fields.uint64() !== 0;
    else if (fields.field === 2) target = minorIn(fields.bytes());
  }
  return isEnabled ? target : undefined;
}

/** `3.6` of `3.6.0`. */
function minorIn(text: Uint8Array): string {
  return Buffer.from(text).toString('utf8').split('.').slice(0, 2).join('.');
}
