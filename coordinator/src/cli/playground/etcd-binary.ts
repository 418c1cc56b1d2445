/** Locates the etcd binary for a playground. */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { firstChangeableEntry } from '@etcd-agent/platform';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { findOnPath, findUnpackedBinary, isExecutable } from '../../base/advice/user-shell.js';
import { Failure } from '../../base/failure.js';
import { untrustedBinaryFailure } from '../../operations/install-etcd/local-launcher.js';

/**
 * Returns the path of the etcd binary. The order of precedence is `--etcd`, the playground's previous binary
 * (`previous`), `ETCD_BIN`, the PATH, and the binary unpacked into the checkout. Throws Failure if no executable is
 * found.
 */
export function findEtcdBinary(flag: string | undefined, previous?: string): string {
  if (flag === undefined && previous !== undefined && isExecutable(previous)) return previous;
  const named = flag ?? process.env.ETCD_BIN;
  if (named !== undefined && named !== '') {
    const path = resolve(named);
    if (isExecutable(path)) return path;
    throw missing(existsSync(path) ? `${path} is not an executable file` : `${path} does not exist`);
  }
  const found = findOnPath('etcd') ?? findUnpackedBinary('etcd');
  // Resolve symlinks now, because a symlink could point to a different etcd version when the playground restarts.
  if (found !== undefined) return realpathSync(found);
  throw missing('there is no etcd on the PATH');
}

/**
 * Like `findEtcdBinary`, for a playground, which runs etcd and its tools as the caller. Throws Failure if that would give
 * root to another user.
 * @param coordinator the running script. If other users can change it too, as in their checkout, root already trusts them.
 */
export async function findTrustedEtcd(
  flag: string | undefined,
  previous?: string,
  coordinator: string = process.argv[1]!,
): Promise<string> {
  const etcd = findEtcdBinary(flag, previous);
  if (process.getuid?.() !== 0 || (await firstChangeableEntry(coordinator)) !== undefined) return etcd;
  const isNamed = etcd === previous || Boolean(flag ?? process.env.ETCD_BIN);
  const tools = ['etcdctl', 'etcdutl'].map((name) => join(dirname(etcd), name));
  for (const binary of [etcd, ...tools].filter(isExecutable)) {
    const entry = await firstChangeableEntry(binary, isNamed ? 'lenient' : 'strict');
    if (entry === undefined) continue;
    if (!isNamed && (await firstChangeableEntry(binary, 'lenient')) === undefined)
      throw new Failure({
        exit: 'refused',
        what: `root does not run ${binary} unless you name it`,
        cause: `root does not own ${entry}, or is not the only one who can write to it`,
        next: `if you trust it, repeat the command with --etcd ${shellQuote(etcd)}`,
      });
    throw untrustedBinaryFailure(binary, `another user owns ${entry} or can write to it`);
  }
  return etcd;
}

function missing(what: string): Failure {
  return new Failure({
    exit: 'usage',
    what,
    next: 'install etcd (package etcd or etcd-server), or specify a binary with --etcd PATH or ETCD_BIN',
  });
}
