/**
 * Determines which side of a rejected connection missed an agent CA rotation. The result is used only for advice, never
 * for trust decisions.
 */
import { PkiError, readCertificate } from '@etcd-agent/pki';
import { DialError, probeTls } from '@etcd-agent/platform';
import { identityOf } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { clusterRecordSchema } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { isForeignCa } from './dial-error.js';
import type { ReachOptions } from './reach-node.js';

/** The agents cannot bring this state up to date, because only a newer copy has the CA keys. */
export class OutdatedCa extends Failure {
  constructor(node: string) {
    super({
      exit: 'identity',
      what: `${node} has a newer agent CA than the one in this state directory`,
      ...refusals.stateCaOutdated(),
    });
  }
}

/** Undefined if `error` has another cause. */
export async function missedRotation(
  nodeAddress: NodeAddress,
  error: unknown,
  options: ReachOptions,
): Promise<Failure | undefined> {
  if (!(error instanceof DialError && isForeignCa(error))) return undefined;
  const issuer = await issuerOf(nodeAddress, options);
  if (issuer === undefined) return undefined;
  const { name: node } = nodeAddress;
  const lead = generationOf(issuer) - generationOf(readCertificate(options.credentials.agentCa).subject.CN);
  if (lead === 0) return undefined;
  if (lead > 0) return new OutdatedCa(node);
  const record = await options.state.json(clusterRecordSchema, 'bootstrap.json');
  return new Failure({
    exit: 'identity',
    what: `${node} missed a rotation of the agent CA`,
    ...refusals.missedRotation({ node, unwanted: record?.unwanted ?? [] }),
  });
}

/** Undefined unless the presented certificate names this node. */
async function issuerOf(
  { name, address, agentPort }: NodeAddress,
  { cluster, credentials: { agentCa: ca, certificate: cert, key } }: ReachOptions,
): Promise<string | undefined> {
  const { certificate } = await probeTls(address, agentPort, { ca, cert, key });
  if (certificate === undefined) return undefined;
  try {
    const { uris, issuerCN } = readCertificate(certificate);
    const identity = identityOf(uris);
    return identity?.cluster === cluster && identity.name === name ? issuerCN : undefined;
  } catch (error) {
    if (error instanceof PkiError) return undefined;
    throw error;
  }
}

/** Each rotation increments the suffix of the common name: `prod agents`, `prod agents G2`. */
function generationOf(commonName: string): number {
  return Number(/ G(\d+)$/.exec(commonName)?.[1] ?? 1);
}
