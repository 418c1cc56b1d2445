/** Finds the etcd servers on this host, whichever program has started them. */
import { type RunningProgram, runningPrograms } from '@etcd-agent/platform';

/** Includes the processes of containers. */
export async function runningEtcdServers(): Promise<RunningProgram[]> {
  const programs = await runningPrograms(/^etcd(-?v?\d[\d.]*)?$/);
  // A first argument that is not a flag selects `etcd gateway` or `etcd grpc-proxy`, which are not members.
  return programs.filter(({ argv }) => argv[1]?.startsWith('-') ?? true);
}
