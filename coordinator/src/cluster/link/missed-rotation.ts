/**
 * Checks whether a connection was rejected because one side (the coordinator or the agent) missed a rotation of the
 * agent CA. The result is used only in error messages, never for trust decisions.
 */
import { PkiError, readCertificate } from '@etcd-agent/pki';
import { DialError, probeTls } from '@etcd-agent/platform';
import { caGeneration, identityFromUris } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../base/advice/refusals.js';
import type { Remedy } from '../../base/failure.js';
import { Failure } from '../../base/failure.js';
import { clusterRecordSchema } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { NodeConnectOptions } from './connect-node.js';
import { isCaMismatch, reenrolAdvice } from './dial-error.js';

/**
 * Thrown if the state directory predates a rotation of the agent CA. Refreshing the state from the agents cannot fix
 * this, because the new CA keys exist only in a newer copy of the directory.
 */
export class OutdatedCaFailure extends Failure {
  constructor(node: string) {
    super({
      exit: 'identity',
      what: `${node} has a newer agent CA than the one in this state directory`,
      ...refusalAdvice.stateCaOutdated(),
    });
  }
}

/** Returns a Failure if the connection failed because either side missed a CA rotation, and undefined otherwise. */
export async function diagnoseMissedCaRotation(
  nodeAddress: NodeAddress,
  error: unknown,
  options: NodeConnectOptions,
): Promise<Failure | undefined> {
  if (!(error instanceof DialError && isCaMismatch(error))) return undefined;
  const issuer = await issuerOf(nodeAddress, options);
  if (issuer === undefined) return undefined;
  const { name: node } = nodeAddress;
  const lead = caGeneration(issuer) - caGeneration(readCertificate(options.credentials.agentCa).subject.CN);
  if (lead === 0) return undefined;
  if (lead > 0) return new OutdatedCaFailure(node);
  const record = await options.state.json(clusterRecordSchema, 'bootstrap.json');
  return new Failure({
    exit: 'identity',
    what: `${node} missed a rotation of the agent CA`,
    ...missedRotationAdvice({ node, removed: record?.unwanted ?? [] }),
  });
}

/**
 * Returns the common name of the CA that issued the agent's certificate, or undefined if the agent does not present a
 * certificate for this node.
 */
async function issuerOf(
  { name, address, agentPort }: NodeAddress,
  { cluster, credentials: { agentCa: ca, certificate: cert, key } }: NodeConnectOptions,
): Promise<string | undefined> {
  const { certificate } = await probeTls(address, agentPort, { ca, cert, key });
  if (certificate === undefined) return undefined;
  try {
    const { uris, issuerCN } = readCertificate(certificate);
    const identity = identityFromUris(uris);
    return identity?.cluster === cluster && identity.name === name ? issuerCN : undefined;
  } catch (error) {
    if (error instanceof PkiError) return undefined;
    throw error;
  }
}

function missedRotationAdvice({ node, removed }: { node: string; removed: readonly string[] }): Remedy {
  return {
    cause: 'the agent only trusts a CA that is no longer in use, so the node must be enrolled again',
    next: reenrolAdvice(node, removed.includes(node) ? ' --replace' : ''),
  };
}
