/**
 * A mock `ssh` for loopback clusters whose agents already run. It reports a Debian host with the agent package installed,
 * and runs the real `etcd-agent status` and `etcd-agent enrol`. It opens no connections, and fails for a node
 * whose directory has the file `unreachable`.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { programPaths } from './programs.js';
import type { TestCluster } from './test-cluster.js';

/** Returns the environment that selects the mock. The ssh destination of each node must be the node's name. */
export function mockSsh({ dir }: TestCluster): Record<string, string> {
  const bin = join(dir, 'mock-bin');
  mkdirSync(bin, { recursive: true });
  const script = `#!/bin/sh
# Report a running master, so that the coordinator starts none.
if [ "$1" = -O ]; then exit 0; fi
while [ "$1" != -- ]; do shift; done
host="${dir}/$2"
agent() { "${process.execPath}" "${programPaths.agent}" --config "$host/agent.yaml" "$@"; }
if [ "$3" = etcd-agent ]; then agent enrol --token-file -; exit; fi
if [ -e "$host/unreachable" ]; then echo "ssh: connect to host $2 port 22: Connection timed out" >&2; exit 255; fi
input=$(cat)
case $input in
  *probe_storage*) shift 2; printf '%s\\n' "$input" | "$@"; exit ;;
  *probe_host*) ;;
  *) exit 0 ;;
esac
printf 'probe %s\\n' 'begin 1' 'os.id debian' 'machine x86_64' 'libc glibc 2.36' 'init systemd' 'systemd systemd 252' 'root root'
if [ -e "$host/agent.log" ]; then
  printf 'probe %s\\n' 'unit.active active' 'unit.enabled enabled' "status $(agent status -o json | tr '\\n' ' ')"
fi
echo 'probe end 1'
`;
  writeFileSync(join(bin, 'ssh'), script, { mode: 0o755 });
  return { PATH: `${bin}:${process.env.PATH}` };
}
