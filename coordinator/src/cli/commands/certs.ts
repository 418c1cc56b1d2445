/** `coordinator certs`: when certificates end, and making them anew. */
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { silentNotes } from '../../cluster/core/ask-agents.js';
import { type Cluster, nodeAddressOf, openCluster } from '../../cluster/core/open-cluster.js';
import { certificateExit, certificateRows, renewals } from '../../cluster/status/certificates.js';
import { gatherStatus, ownCertificates } from '../../cluster/status/gather.js';
import { type Renewed, renewCertificates } from '../../operations/certificates/renew.js';
import type { CertificateRow } from '../../store/ca/certificate-row.js';
import { certificateTable } from '../output/certificates.js';

export async function certsCheck({ stateDir }: CommandContext): Promise<View> {
  const { certificates, silent } = await gather(await openCluster(stateDir));
  const rows = certificateRows(certificates, new Date());
  const exit = certificateExit(rows);
  return {
    document: { kind: 'Certificates', certificates: rows, silent: silent.map(({ node }) => node) },
    table: certificateTable(rows),
    exit: exit === 'ok' && silent.length > 0 ? 'degraded' : exit,
    notes: [
      ...silent.map(({ node, why }) => `${node} does not tell of its own: ${why}`),
      ...renewals(rows).map((command) => `next: ${coordinator()} ${command}`),
    ],
  };
}

interface Gathered {
  readonly certificates: readonly CertificateRow[];
  /** Nodes that the cluster wants and that do not answer. */
  readonly silent: readonly { readonly node: string; readonly why: string }[];
}

async function gather(cluster: Cluster): Promise<Gathered> {
  try {
    const { agents, certificates, wanted } = await gatherStatus(cluster);
    const silent = agents.rows.filter(
      ({ name, connected }) => !connected && wanted.some((each) => each.name === name),
    );
    return {
      certificates: [...agents.certificates, ...certificates],
      silent: silent.map(({ name: node, state: why }) => ({ node, why })),
    };
  } catch (error) {
    // With a certificate of its own that has ended it reaches no agent.
    if (!(error instanceof Failure) || error.parts.exit !== 'identity') throw error;
    const { what: why } = error.parts;
    return {
      certificates: await ownCertificates(cluster),
      silent: cluster.nodeAddresses.map(({ name: node }) => ({ node, why })),
    };
  }
}

export interface CertsRenewFlags {
  readonly nodes: readonly string[];
  /** Only those past two thirds of their life. */
  readonly due: boolean;
}

export async function certsRenew(context: CommandContext, { nodes, due }: CertsRenewFlags): Promise<View> {
  const cluster = await openCluster(context.stateDir);
  for (const node of nodes) nodeAddressOf(cluster, node, 'certs renew');
  const renew = () => renewCertificates(context, { all: !due, nodes });
  const renewed = await cluster.state.whileLocked('coordinator certs renew', renew);
  const { certificates, missed, agentsWait } = renewed;
  const rows = certificateRows(certificates, new Date());
  return {
    document: {
      kind: 'CertsRenew',
      renewed: rows,
      missed: missed.map(({ nodeAddress, failure }) => ({ node: nodeAddress.name, why: failure.parts.what })),
      agentsWait: agentsWait ?? null,
    },
    table: rows.length === 0 ? 'no certificate was renewed' : certificateTable(rows),
    exit: missed.length === 0 && agentsWait === undefined ? 'ok' : 'degraded',
    notes: renewalNotes(renewed),
  };
}

/** What is left to do after a renewal. */
export function renewalNotes({ missed, agentsWait, authorities }: Omit<Renewed, 'certificates'>): string[] {
  const restarts = authorities.filter((name) => name !== 'agent');
  return [
    ...silentNotes(missed, 'has former certificates'),
    ...(agentsWait === undefined ? [] : [`the agents keep their certificates for now: ${agentsWait}`]),
    ...(restarts.length === 0
      ? []
      : [
          `the ${restarts.join(' and the ')} CA has a new certificate for its key: members and clients need it before the former one ends`,
          `next: ${refusals.restartPending().next}`,
          `then: ${coordinator()} state export FILE`,
        ]),
  ];
}
