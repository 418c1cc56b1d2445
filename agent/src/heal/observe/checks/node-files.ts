/** Checks that this node's certificates, keys and etcd.conf are intact. Only a successful result is cached. */
import type { MemberSpec } from '@etcd-agent/protocol';
import { clientCredentials } from '../../../certificates/client-certificate.js';
import { checkEtcdFiles } from '../../../certificates/restore-tls-files.js';
import { readCompletePems } from '../../../certificates/stored-pems.js';
import type { AgentHost } from '../../../host/agent-host.js';
import type { ConfigFileFacts } from '../../plan/observed-state.js';
import type { Credentials } from '../cluster/etcd-clients.js';
import { certificatesExpiry } from '../local/local-facts.js';

/**
 * How often to check etcd's certificates and configuration file. A long interval is safe, because the files rarely
 * change and etcd has already loaded them.
 */
const readEveryMs = 10_000;

export interface NodeFilesObservation {
  readonly atMs: number;
  /** Cache key: the spec generation and member ID at the time the files were checked. */
  readonly of: string;
  readonly credentials: Credentials | undefined;
  readonly files: ConfigFileFacts;
  readonly certificatesExpiry: Date | undefined;
}

export class NodeFilesReader {
  private last: NodeFilesObservation | undefined;

  forget(): void {
    this.last = undefined;
  }

  async read(host: AgentHost, spec: MemberSpec, nowMs: number): Promise<NodeFilesObservation> {
    const { last } = this;
    // Always reload the credentials, because the members may reject the old certificate after a renewal.
    const credentials = await clientCredentials(host);
    const of = `${spec.generation} ${spec.memberId}`;
    const isDue = last === undefined || last.of !== of || nowMs - last.atMs >= readEveryMs;
    if (!isDue && last.files.kind === 'intact') return { ...last, credentials };
    this.last = {
      atMs: nowMs,
      of,
      credentials,
      files: await checkEtcdFiles(host, spec),
      certificatesExpiry: certificatesExpiry(await readCompletePems(host)),
    };
    return this.last;
  }
}
