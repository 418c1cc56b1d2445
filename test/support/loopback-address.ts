/** Adds and removes an extra address on the loopback device. Requires root. */
import { spawnSync } from 'node:child_process';

export interface LoopbackAddress {
  add(): void;
  /** Idempotent. */
  remove(): void;
}

/** Adds `address`, which nothing else may use. */
export function addLoopbackAddress(address: string): LoopbackAddress {
  const change = (verb: 'add' | 'del') =>
    spawnSync('ip', ['address', verb, `${address}/32`, 'dev', 'lo'], { encoding: 'utf8' });
  const add = () => {
    const { status, stderr, error } = change('add');
    if (status !== 0) throw new Error(`ip address add ${address}: ${String(error ?? stderr).trim()}`);
  };
  // A killed test run may have left the address behind.
  change('del');
  add();
  return { add, remove: () => void change('del') };
}
