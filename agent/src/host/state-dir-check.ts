/**
 * Before restricting the state directory's permissions, the agent checks that the directory is new, empty or already
 * its own. Passing `--state-dir /tmp` by mistake must not lock other users out of /tmp. See store.ts for the
 * directory's contents.
 */
import type { Files } from '@etcd-agent/platform';

/**
 * File names that identify an etcd-agent state directory. The last two patterns match temporary files left by a killed
 * agent.
 */
const ownName =
  /^(join-token|identity\.json|pending-enrolment\.json|member-spec\.json|data-dir\.json|process\.json|healing\.json|agent\.lock\.\d+|\.agent\.lock\.[0-9a-f]+\.lock-tmp|\..+\.etcd-agent-tmp)$/;
/** Entries left by an interrupted initialization or present on a new file system. */
const beginningName = /^(keys|certificates|lost\+found)$/;

/** Throws an Error with a `next` hint if `path` contains only unrelated files. */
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
