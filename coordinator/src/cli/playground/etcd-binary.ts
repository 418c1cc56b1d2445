/** The etcd that a playground runs. */
import { realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { refusals } from '../../base/advice/refusals.js';
import { findOnPath, findUnpacked, isExecutable } from '../../base/advice/user-shell.js';
import { Failure } from '../../base/failure.js';

/**
 * `--etcd` > `former`, the one that this playground has had > `ETCD_BIN` > PATH > the one that the set-up of a checkout has unpacked.
 * Throws Failure where none of them is an executable.
 */
export function findEtcd(flag: string | undefined, former?: string): string {
  if (flag === undefined && former !== undefined && isExecutable(former)) return former;
  const named = flag ?? process.env.ETCD_BIN;
  if (named !== undefined && named !== '') {
    const path = resolve(named);
    if (isExecutable(path)) return path;
    throw missing(`${path} is not an executable file`);
  }
  const found = findOnPath('etcd') ?? findUnpacked('etcd');
  // Not a link: what it leads to may be another version when this playground is started again.
  if (found !== undefined) return realpathSync(found);
  throw missing('there is no etcd on the PATH');
}

function missing(what: string): Failure {
  return new Failure({
    exit: 'usage',
    what,
    ...refusals.etcdNotInstalled(),
  });
}
