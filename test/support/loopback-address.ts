/** Adds and removes an extra address on the loopback device. Requires root. */
import { spawnSync } from 'node:child_process';

export interface LoopbackAddress {
  add(): void;
  /** Idempotent. */
  remove(): void;
}

/**
 * Adds `address`, which nothing else may use. Without root, calls `skip` with the reason, or throws if CI is set, so
 * that CI never skips the test silently.
 */
export function addLoopbackAddress(address: string, skip: (why: string) => never): LoopbackAddress {
  const change = (verb: 'add' | 'del') =>
    spawnSync('ip', ['address', verb, `${address}/32`, 'dev', 'lo'], { encoding: 'utf8' });
  const add = () => {
    const { status, stderr, error } = change('add');
    return status === 0 ? undefined : `ip address add ${address}: ${String(error ?? stderr).trim()}`;
  };
  // A killed test run may have left the address behind.
  change('del');
  const failure = add();
  if (failure !== undefined) {
    const why = `adding a loopback address needs root: ${failure}`;
    if (process.env.CI !== undefined) throw new Error(why);
    return skip(why);
  }
  return {
    add() {
      const again = add();
      if (again !== undefined) throw new Error(again);
    },
    remove: () => void change('del'),
  };
}
