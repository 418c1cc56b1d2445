/** Tries a binary and settings on a throwaway etcd. The member is not involved, so it may be down. */
import { EtcdConfError, effectiveQuota, isOptionEnabled, parseEtcdVersion } from '@etcd-agent/etcd';
import { lockableBytes } from '@etcd-agent/platform';
import { type RehearsalResult, type RehearsedSettings, sizeText } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { versionAt } from '../member/etcd-program.js';
import { optionProblems } from '../member/option-problems.js';
import { exercise } from './exercise.js';
import { type Candidate, scratchDirectory, type ThrowawayEtcd, withThrowawayEtcd } from './throwaway-etcd.js';

/** etcd preallocates two WAL segments of 64 MB, and a member on the same disk may need its next one. */
const freeBytesMin = 256 * 1024 ** 2;
/** Another program can take a free port before etcd binds it. */
const startsMax = 3;

export async function rehearse(
  host: AgentHost,
  binary: string,
  settings: RehearsedSettings,
  cancelled: Promise<void>,
): Promise<RehearsalResult> {
  const version = parseEtcdVersion((await versionAt(binary)) ?? '');
  if (version === undefined) return { kind: 'failed', problems: [`${binary} is missing or does not run`] };
  // etcd ignores an unknown variable, but rejects the equivalent flag.
  const rejected = await optionProblems(binary, settings.options ?? {});
  if (rejected.length > 0) return { kind: 'failed', problems: rejected };
  const scratch = scratchDirectory(host);
  if ((await host.files.freeBytes(scratch)) < freeBytesMin)
    return { kind: 'skipped', why: `${scratch} has less than ${sizeText(freeBytesMin)} of free disk space` };
  try {
    const problem = await tryCandidate(host, { binary, version, settings }, cancelled);
    return problem === undefined
      ? { kind: 'served' }
      : { kind: 'failed', problems: [`etcd ${version.text} ${problem}`] };
  } catch (error) {
    if (error instanceof EtcdConfError) return { kind: 'failed', problems: [...error.problems] };
    throw error;
  }
}

async function tryCandidate(
  host: AgentHost,
  candidate: Candidate,
  cancelled: Promise<void>,
): Promise<string | undefined> {
  for (let starts = 1; ; starts++) {
    const problem = await withThrowawayEtcd(
      host,
      candidate,
      async (etcd) =>
        (await exercise(host, etcd, candidate.version, cancelled)) ??
        memoryLockProblem(etcd, candidate.settings),
    );
    if (starts === startsMax || !problem?.includes('address already in use')) return problem;
  }
}

/** A limit that suffices for an empty database would crash all members at once when the real one outgrows it. */
async function memoryLockProblem(
  etcd: ThrowawayEtcd,
  settings: RehearsedSettings,
): Promise<string | undefined> {
  const pid = isOptionEnabled(settings.options, 'MEMORY_MLOCK') ? await etcd.pid() : undefined;
  if (pid === undefined) return undefined;
  const [limit, quota] = [await lockableBytes(pid), effectiveQuota(settings)];
  if (limit > quota) return undefined;
  return `cannot mlock a database of up to ${sizeText(quota)}: its locked memory limit (LimitMEMLOCK) is ${sizeText(limit)}`;
}
