/** Installs the third-party programs that jobs need. An installer that fails prints a warning, and its tests are skipped. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

/** For each test world that has an installer, the test files that need it. */
const users = {
  kubernetes: /kube-apiserver/,
  userland: /glibc/,
  legacy: /migrate/,
  s3: /s3-|remote-snapshots|total-loss|lost-cluster|former-format/,
  browser: /\/page/,
  prometheus: /prometheus/,
};

export async function installTools(files: readonly string[]): Promise<void> {
  for (const [world, pattern] of Object.entries(users)) {
    if (!files.some((file) => pattern.test(file))) continue;
    const installer = join(import.meta.dirname, '../worlds', world, 'install.js');
    await once(spawn(process.execPath, [installer], { stdio: 'inherit' }), 'close');
  }
}
