/** How many keys clients keep through the API of etcd 2. Only etcd 3.3 has it switched on. */
import { type EtcdVersion, minorOf } from '@etcd-agent/etcd';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { getText } from '../../cluster/core/get-text.js';
import type { AdminCredentials } from '../../cluster/core/probe-members.js';

const limits = { msMax: 10_000, bytesMax: 64 * 1024 * 1024 };

interface V2Node {
  readonly nodes?: readonly V2Node[];
}

/** Undefined for later ones. Throws Failure where a 3.3 does not say it. */
export async function servedV2Keys(
  endpoint: string,
  version: EtcdVersion,
  credentials: AdminCredentials,
): Promise<number | undefined> {
  if (minorOf(version) !== '3.3') return undefined;
  const text = await getText(`${endpoint}/v2/keys/?recursive=true`, credentials, limits).catch(
    (error: Error) => {
      throw new Failure(
        {
          exit: 'failed',
          what: `${endpoint} does not say whether clients use the API of etcd 2: ${error.message}`,
          ...refusals.clusterUnhealthy(),
        },
        { cause: error },
      );
    },
  );
  const { node } = JSON.parse(text || '{}') as { node?: V2Node };
  return countAll(node?.nodes);
}

/** An empty directory counts: etcd 3.6 does not start with one either. */
function countAll(nodes: readonly V2Node[] = []): number {
  return nodes.reduce((sum, each) => sum + Math.max(1, countAll(each.nodes)), 0);
}
