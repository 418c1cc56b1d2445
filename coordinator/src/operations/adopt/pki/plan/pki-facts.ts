import type { CertificateLifetime } from '@etcd-agent/pki';
import type { ExistingTls } from '@etcd-agent/protocol';
import type { Warning } from '../../../../base/advice/warning.js';
import type { AdoptedPki } from '../../../../store/ca/adopted.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import type { UserProvidedCas } from '../../../../store/topology/schema/pki-settings.js';
import type { TopologyFile } from '../../../../store/topology/schema/schema.js';

export interface NodeTls {
  readonly nodeAddress: Pick<NodeAddress, 'name' | 'address' | 'peerAddress' | 'dns' | 'ips'>;
  readonly tls: ExistingTls;
}

export interface AdoptedPkiFacts {
  readonly nodes: readonly NodeTls[];
  /** The signing CAs in the state directory, each followed by its issuers. */
  readonly signing: Readonly<Record<'etcd' | 'peer', string>>;
  /** The CAs that the topology specifies. */
  readonly own: UserProvidedCas;
  readonly now: CertificateLifetime['notAfter'];
}

export interface AdoptedPkiPlan {
  /** The value for `pki.adopted` in the topology. */
  readonly adopted: TopologyFile['pki']['adopted'];
  /** Set if the previous client CA becomes the etcd CA. `chain` leads from that CA to its root. */
  readonly caKey: { readonly node: string; readonly path: string; readonly chain: string } | undefined;
  readonly record: AdoptedPki;
  readonly steps: readonly string[];
  readonly warnings: readonly Warning[];
}
