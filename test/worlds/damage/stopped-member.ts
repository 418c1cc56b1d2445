/** A single member whose files a salvage reads, and the state that the result must have. */

import { join } from 'node:path';
import { type EtcdBinaries, etcdctlTimeouts } from '../../support/etcd-binaries.js';
import { describeOutcome, runProgram } from '../../support/programs.js';
import { waitFor } from '../../support/wait.js';
import { createWorkspace } from '../../support/workspace.js';
import { GatewayEtcd } from './gateway-etcd.js';

async function runTool(program: string, ...args: string[]): Promise<string> {
  const outcome = await runProgram(program, args, { env: { ETCDCTL_API: '3', ...etcdctlTimeouts } });
  if (outcome.code !== 0) throw new Error(`${args.join(' ')} ${describeOutcome(outcome)}`);
  return outcome.stdout;
}

/** Starts etcd on a new directory, or on a snapshot that etcd's own tool restores with its hash check. Then kills it. */
export async function withMember<T>(
  binaries: EtcdBinaries,
  snapshot: string | undefined,
  use: (etcd: GatewayEtcd, etcdctl: (...args: string[]) => Promise<string>) => Promise<T>,
): Promise<T> {
  const etcd = await GatewayEtcd.create(join(createWorkspace('member'), 'data'));
  const { dataDir, clientURL } = etcd;
  if (snapshot !== undefined)
    await runTool(
      binaries.etcdutl ?? binaries.etcdctl,
      'snapshot',
      'restore',
      snapshot,
      `--data-dir=${dataDir}`,
      `--initial-cluster-token=${dataDir}`,
    );
  try {
    // With authentication, the anonymous probe of `start` would never succeed.
    await etcd.start(binaries, 0);
    await waitFor(
      'etcd to serve',
      () =>
        etcd.revision(2_000).then(
          () => true,
          (error: Error) => /user name is empty/.test(error.message),
        ),
      120_000,
    );
    return await use(etcd, (...args) => runTool(binaries.etcdctl, `--endpoints=${clientURL}`, ...args));
  } finally {
    await etcd.kill();
  }
}

/** The revision, every key with its revisions and lease, and the leases. */
export async function keysAndLeases(
  etcd: GatewayEtcd,
): Promise<{ revision: number; keys: string; leases: string[] }> {
  const { leases = [] } = await etcd.call('kv/lease/leases', {});
  return {
    revision: await etcd.revision(),
    keys: await etcd.keysHash(),
    leases: (leases as { ID: string }[]).map(({ ID }) => ID).sort(),
  };
}
