/** Measures what the database check adds to a start after a crash. The floor is the same start without the check. */

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseEnvFile } from '@etcd-agent/etcd';
import { programPaths } from '../../support/programs.js';
import type { TestCluster } from '../../support/test-cluster.js';
import type { TestNode } from '../../support/test-node.js';
import { waitFor } from '../../support/wait.js';
import { withEtcdAdmin } from '../../worlds/loopback/etcd-access.js';
import { powerOff } from '../../worlds/loopback/faults.js';

export interface StartCheckResult {
  readonly cache: 'warm' | 'cold';
  readonly floorMs: number;
  readonly checkMs: number;
  /** The check and the start. The check fills the page cache, which can shorten the start. */
  readonly totalMs: number;
  readonly peakBytes: number;
}

/** Stops the agents for good, and starts etcd directly. */
export async function measureStartCheck(
  cluster: TestCluster,
  node: TestNode,
  cache: StartCheckResult['cache'],
): Promise<StartCheckResult> {
  const path = join(node.dataDir, 'member', 'snap', 'db');
  const crash = async (): Promise<void> => {
    await powerOff(node);
    const options = cache === 'cold' ? ['iflag=nocache', 'count=0'] : ['of=/dev/null', 'bs=1M'];
    execFileSync('dd', [`if=${path}`, ...options, 'status=none']);
  };
  await Promise.all(cluster.nodes.map((each) => each.terminateAgent()));
  await crash();
  const floorMs = await timeStart(cluster, node);
  await crash();
  const check = timeCheck(path);
  return { cache, floorMs, ...check, totalMs: check.checkMs + (await timeStart(cluster, node)) };
}

async function timeStart(cluster: TestCluster, node: TestNode): Promise<number> {
  const env = Object.fromEntries(parseEnvFile(node.read('etc', 'etcd.conf')!).values);
  const startedMs = performance.now();
  spawn(node.etcd, [], { env, stdio: 'ignore' }).unref();
  const read = (): Promise<unknown> =>
    withEtcdAdmin(cluster, node, (admin) => admin.linearizableRead()).catch(() => undefined);
  await waitFor('etcd to serve', read, 300_000, 50);
  return performance.now() - startedMs;
}

/** Runs the worker as the systemd unit does. */
function timeCheck(path: string): Pick<StartCheckResult, 'checkMs' | 'peakBytes'> {
  const report =
    'data:text/javascript,process.on("exit", () => console.error(process.resourceUsage().maxRSS))';
  const startedMs = performance.now();
  // A shell in between keeps the kernel from counting this process's memory toward the peak.
  const command = [process.execPath, '--import', report, programPaths.agent, 'database-worker'];
  const { stdout, stderr } = spawnSync('sh', ['-c', 'cat | "$@"', 'sh', ...command], {
    input: JSON.stringify({ path }),
    encoding: 'utf8',
  });
  if (stdout !== '{"kind":"sound","warnings":[]}') throw new Error(`unexpected verdict: ${stdout} ${stderr}`);
  return { checkMs: performance.now() - startedMs, peakBytes: Number(stderr) * 1024 };
}
