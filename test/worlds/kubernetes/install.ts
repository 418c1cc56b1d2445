/** Installs kube-apiserver from conda-forge. A failure is only a warning: the test that needs it is then skipped and named. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { kubeApiserver, kubernetesVersion } from './binary.js';

const installMsMax = 300_000;

if (!existsSync(kubeApiserver)) {
  process.stderr.write(`… installing kube-apiserver ${kubernetesVersion}\n`);
  mkdirSync(dirname(kubeApiserver), { recursive: true });
  const scratch = mkdtempSync(`${kubeApiserver}.`);
  try {
    const prefix = join(scratch, 'prefix');
    const binary = join(prefix, 'bin', 'kube-apiserver');
    const source = ['--override-channels', '-c', 'conda-forge', `kubernetes-server=${kubernetesVersion}`];
    const options = { stdio: 'pipe', timeout: installMsMax } as const;
    execFileSync(
      'micromamba',
      ['create', '-y', '--no-deps', '-r', join(scratch, 'root'), '-p', prefix, ...source],
      options,
    );
    execFileSync(binary, ['--version'], options);
    renameSync(binary, kubeApiserver);
  } catch (error) {
    process.stderr.write(
      `warning: cannot install kube-apiserver with micromamba: ${(error as Error).message}\n`,
    );
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
