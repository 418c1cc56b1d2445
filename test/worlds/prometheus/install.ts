/** Unpacks Debian 13's Prometheus. A failure is only a warning: the tests that need it are then skipped and named. */
import { execFileSync } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../../support/programs.js';
import { prometheusBinary, prometheusHome, prometheusUnavailable } from './binaries.js';

/** Debian 12's Prometheus 2.42 lacks `scrape_config_files`. */
const suite = 'trixie';

if (prometheusUnavailable() !== undefined)
  await installPrometheus().catch((error: Error) => {
    process.stderr.write(`warning: cannot install Prometheus: ${error.message}\n`);
  });

async function installPrometheus(): Promise<void> {
  const { ownArchive } = await import(join(repoRoot, 'scripts/setup/debian-mirror.mjs'));
  const { openPackages } = await import(join(repoRoot, 'scripts/setup/debian-packages.mjs'));
  const own: { uri: string } | undefined = ownArchive();
  const uri = process.env.ETCD_AGENT_DEBIAN_MIRROR ?? own?.uri;
  if (uri === undefined) throw new Error('this machine has no Debian mirror');
  const debian = await openPackages([{ keyrings: [], ...own, uri, suite, components: ['main'] }]);
  try {
    const names = ['prometheus', 'promtool', 'prometheus-alertmanager'] as const;
    const files: string = await debian.unpack(suite, names);
    for (const name of names) execFileSync(prometheusBinary(name, files), ['--version'], { stdio: 'pipe' });
    rmSync(prometheusHome, { recursive: true, force: true });
    renameSync(files, prometheusHome);
  } finally {
    debian.close();
  }
}
