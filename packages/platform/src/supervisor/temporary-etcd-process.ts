/** Runs a temporary etcd as a child process, for hosts without systemd. */
import { spawn } from 'node:child_process';
import { open } from 'node:fs/promises';
import type { FileOwner } from '../files/files.js';
import { minimalEnvironment } from '../process/run-program.js';
import {
  raiseOomScoreCommand,
  type TemporaryEtcdProcess,
  type TemporaryEtcdUnit,
} from '../services/temporary-unit.js';

/**
 * A shell script that runs etcd ($1) until stdin closes, then removes the scratch directory ($2). Cleanup happens even
 * if the parent process is killed with SIGKILL, because the kernel then closes the stdin pipe.
 */
const script = `exec 3<&0
{ ${raiseOomScoreCommand}; exec "$1"; } 3<&- & etcd=$!
{ read -r line <&3; kill -9 $etcd; } & watcher=$!
wait $etcd; code=$?
exec 2>/dev/null
kill $watcher; wait; rm -rf -- "$2"; exit $code`;

export async function startTemporaryEtcdProcess(
  { binary, directory, logFile, environment }: TemporaryEtcdUnit,
  owner: FileOwner | undefined,
): Promise<TemporaryEtcdProcess> {
  const log = await open(logFile, 'a');
  try {
    const child = spawn('/bin/sh', ['-c', script, 'sh', binary, directory], {
      env: { ...minimalEnvironment, ...environment },
      cwd: '/',
      stdio: ['pipe', log.fd, log.fd],
      detached: true,
      ...owner,
    });
    const exited = new Promise<string>((resolve) => {
      child.once('error', (error) => resolve(error.message));
      child.once('exit', (code, signal) => resolve(signal ?? `exit code ${code}`));
    });
    return {
      exited,
      pid: async () => child.pid,
      async stop() {
        child.stdin?.destroy();
        await exited;
      },
    };
  } finally {
    await log.close();
  }
}
