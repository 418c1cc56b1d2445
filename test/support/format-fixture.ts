/** Runs a fixture of docs/dev/formats.md. Its ports are fixed, so it gets its own network namespace. */
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type EtcdVersion, etcdBinaries } from './etcd-binaries.js';
import { programPaths, repoRoot } from './programs.js';

/** Unlike `playground up`, this does not wait until every member is healthy. */
export const startAgentsOnly = `
agents=
trap 'kill $agents || true; wait; coordinator playground down --dir playground' EXIT
for config in playground/etcd?/agent.yaml; do
  sed -i "s|^etcdBinary:.*|etcdBinary: $ETCD|" $config
  setpriv --pdeathsig KILL "$NODE" "$AGENT" run --config $config >> agents.log 2>&1 &
  agents="$agents $!"
done`;

/** Unpacks and starts the fixture, runs `commands` in its directory, and returns all output. Every command must succeed. */
export function runFixture(
  name: number | `${number}-${string}`,
  version: EtcdVersion,
  commands: string,
  env: Readonly<Record<string, string>> = {},
  start = 'coordinator playground up --dir playground --etcd "$ETCD" --detach',
): string {
  const dir = `/tmp/etcd-agent-format-${name}`;
  const archive = join(repoRoot, 'test/integration/testdata', `format-${name}.tar.gz`);
  const script = `
exec 2>&1
ip link set lo up
coordinator() { timeout 300 "$NODE" "$COORDINATOR" "$@"; }
tar -C /tmp -xmzf "$ARCHIVE"
cd ${dir}
if [ -d wal ]; then mount --bind wal wal; fi
trap 'coordinator playground down --dir playground' EXIT
trap 'exit 1' TERM
${start}
export COORDINATOR_STATE=${dir}/playground/coordinator
${commands}`;
  expect(existsSync(dir), `${dir} is free`).toBe(false);
  const { etcd, etcdctl } = etcdBinaries(version);
  try {
    const { status, stdout } = spawnSync('unshare', ['--net', '--mount', 'sh', '-ec', script], {
      encoding: 'utf8',
      timeout: 560_000,
      env: {
        PATH: process.env.PATH,
        HOME: dir,
        NODE: process.execPath,
        COORDINATOR: programPaths.coordinator,
        ARCHIVE: archive,
        ETCD: etcd,
        ETCDCTL: etcdctl,
        ETCDCTL_API: '3',
        ...env,
      },
    });
    expect(status, stdout).toBe(0);
    return stdout;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}
