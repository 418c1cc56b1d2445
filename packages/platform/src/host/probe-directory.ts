/** Tests whether a directory's file system responds. A child process does this, because a blocked thread cannot be killed. */
import { mountAt, readMounts } from '../files/mounts.js';
import { describeProgramResult, runProgram } from '../process/run-program.js';

export type DirectoryProbe =
  /** `path` is the directory's nearest existing ancestor, or the directory itself, with symlinks resolved. */
  | {
      readonly kind: 'responds';
      readonly path: string;
      readonly mountPoint: string;
      readonly freeBytes: number;
      readonly isWritable: boolean;
    }
  | { readonly kind: 'hung' }
  | { readonly kind: 'notDirectory' }
  | { readonly kind: 'failed'; readonly reason: string };

const notDirectoryCode = 20;

/** NFS and FUSE answer a plain stat from their caches, but pass statfs to the server. */
const script = `
path=$1
until output=$(stat -f -c '%a %S' -- "$path" 2>&1); do
  case $output in
    *': No such file or directory') [ "$path" != / ] && path=$(dirname -- "$path") && continue ;;
    *': Not a directory') exit ${notDirectoryCode}
  esac
  echo "$output" >&2
  exit 1
done
echo "$output"
test -d "$path" || exit ${notDirectoryCode}
cd -P -- "$path" && pwd -P || exit 1
test -w . || echo read-only`;

/** Takes longer than `timeoutMs` if the kernel cannot kill the process. */
export async function probeDirectory(
  directory: string,
  limits: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<DirectoryProbe> {
  const result = await runProgram('/bin/sh', ['-c', script, 'sh', directory], { ...limits, cwd: '/' });
  if (result.kind === 'timedOut') return { kind: 'hung' };
  if (result.kind === 'exited' && result.code === notDirectoryCode) return { kind: 'notDirectory' };
  if (result.kind !== 'exited' || result.code !== 0)
    return { kind: 'failed', reason: result.stderr.trim() || describeProgramResult('stat', result) };
  const [space = '', path = '', access] = result.stdout.split('\n');
  const [blocks, blockBytes] = space.split(' ');
  const mountPoint = mountAt(await readMounts(), path)?.mountPoint ?? '/';
  return {
    kind: 'responds',
    path,
    mountPoint,
    freeBytes: Number(blocks) * Number(blockBytes),
    isWritable: access !== 'read-only',
  };
}
