/**
 * Before the agent restricts the state directory's permissions, checks that the directory is new, empty or already used
 * by the agent. Without this check, passing `--state-dir /tmp` by mistake would lock other users out of /tmp.
 */
import type { Files } from '@etcd-agent/platform';

/**
 * File names that identify an etcd-agent state directory. The last two patterns match temporary files that are left
 * behind if the agent is killed.
 */
const ownName =
  /^(join-token|identity\.json|pending-enrolment\.json|member-spec\.json|data-dir\.json|process\.json|healing\.json|agent\.lock\.\d+|\.agent\.lock\.[0-9a-f]+\.lock-tmp|\..+\.etcd-agent-tmp)$/;
/**
 * Entries that are allowed in an otherwise empty state directory: subdirectories left by an interrupted initialization,
 * and `lost+found`.
 */
const beginningName = /^(keys|certificates|lost\+found)$/;

/**
 * Throws if the directory contains files but none of them belong to the agent. The error's `next` property suggests a
 * fix.
 */
export async function refuseForeignStateDir(files: Files, path: string): Promise<void> {
  const status = await files.stat(path);
  if (status.kind !== 'directory') return;
  const names = await files.list(path);
  if (names.some((name) => ownName.test(name)) || names.every((name) => beginningName.test(name))) return;
  throw Object.assign(
    new Error(
      `${path} (stateDir) is not empty and is not an etcd-agent state directory; it was left unchanged`,
    ),
    { next: 'set stateDir in agent.yaml, or --state-dir, to an empty or new directory' },
  );
}
