/** Describes how to run etcd on this host, independently of the service manager. */
import type { EtcdUnit } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { etcdProgram } from './etcd-program.js';

export async function etcdUnit(host: AgentHost, spec: MemberSpec): Promise<EtcdUnit> {
  const { config, paths } = host;
  return {
    binary: await etcdProgram(host),
    environmentFile: paths.etcdConf,
    dataDir: spec.etcd.dataDir,
    firstStartPermitFile: paths.firstStartPermit,
    diskVerifiedFile: paths.diskVerified,
    startedWithFile: paths.startedWith,
    trustFiles: [paths.etcdCa, paths.peerCa],
    ...(config.etcdUser === '' ? {} : { user: config.etcdUser }),
    logFile: paths.etcdLog,
  };
}
