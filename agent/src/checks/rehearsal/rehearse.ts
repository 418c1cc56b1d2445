/** Tests an etcd binary and its settings by starting a throwaway instance. This works even if the real member is down. */
import { EtcdConfError, effectiveQuota, isOptionEnabled, parseEtcdVersion } from '@etcd-agent/etcd';
import { memlockLimitBytes } from '@etcd-agent/platform';
import { formatBytes, type RehearsalResult, type RehearsedSettings } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { binaryVersionAt } from '../../member/binary/etcd-binary.js';
import { etcdOptionProblems } from '../../member/binary/option-problems.js';
import type { RehearsalEtcd } from './rehearsal-etcd.js';
import { checkWithRehearsalEtcd, rehearseIfSpaceAllows } from './rehearsal-etcd.js';
import { defaultSmokeTestRequests, runSmokeTest } from './smoke-test.js';

export async function rehearse(
  host: AgentHost,
  binary: string,
  settings: RehearsedSettings,
  cancelled: Promise<void>,
): Promise<RehearsalResult> {
  const version = parseEtcdVersion((await binaryVersionAt(host, binary)) ?? '');
  if (version === undefined)
    return { kind: 'failed', problems: [`${binary} is missing or cannot be executed`] };
  // Validate the options as flags first, because etcd rejects unknown flags but ignores unknown environment variables.
  const rejected = await etcdOptionProblems(host, binary, settings.options ?? {});
  if (rejected.length > 0) return { kind: 'failed', problems: rejected };
  return rehearseIfSpaceAllows(host, async () => {
    try {
      const problem = await checkWithRehearsalEtcd(
        host,
        { binary, version, settings },
        async (etcd) =>
          (await runSmokeTest(host, etcd, (admin) => defaultSmokeTestRequests(admin, version), cancelled)) ??
          memoryLockProblem(etcd, settings),
      );
      return problem === undefined
        ? { kind: 'served' }
        : { kind: 'failed', problems: [`etcd ${version.text} ${problem}`] };
    } catch (error) {
      if (error instanceof EtcdConfError) return { kind: 'failed', problems: [...error.problems] };
      throw error;
    }
  });
}

/**
 * If mlock is enabled, checks that the locked memory limit exceeds the database quota. With a lower limit, every member
 * would crash once its database outgrew the limit. Running the test instance would not reveal the problem, because its
 * database is empty.
 */
async function memoryLockProblem(
  etcd: RehearsalEtcd,
  settings: RehearsedSettings,
): Promise<string | undefined> {
  const pid = isOptionEnabled(settings.options, 'MEMORY_MLOCK') ? await etcd.pid() : undefined;
  if (pid === undefined) return undefined;
  const limit = await memlockLimitBytes(pid);
  const quota = effectiveQuota(settings);
  if (limit > quota) return undefined;
  return `cannot mlock a database of up to ${formatBytes(quota)}: its locked memory limit (LimitMEMLOCK) is ${formatBytes(limit)}`;
}
