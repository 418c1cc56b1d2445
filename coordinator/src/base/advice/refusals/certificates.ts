/** Refusals about certificates and their CAs. */
import { runAgainToResume } from '../again.js';
import { coordinator, sameCommand } from '../coordinator.js';

export const certificateRefusals = {
  rotationEndsFirst: ({ exchanged }: { readonly exchanged: boolean }) => ({
    cause: 'one exchange of CAs at a time',
    next: exchanged
      ? `${coordinator()} certs rotate-ca --finish   # when all applications have new certificates`
      : `${coordinator()} certs rotate-ca   # goes on where it stopped`,
  }),
  needsRequest: () => ({
    next: `${coordinator()} certs client NAME --csr FILE   # or --out DIR, for a new key`,
  }),
  noRotation: () => ({ next: `${coordinator()} certs check` }),
  clientFilesExist: () => ({ next: 'name another directory with --out DIR' }),
  serialRevoked: () => ({
    cause: 'the CA returned a revoked certificate, or reused its serial number',
    next: 'have the CA issue that certificate with a new serial number, then run the command again',
  }),
  serialShared: () => ({
    cause: 'etcd compares serial numbers regardless of the issuer, so it would reject both',
    next: `${coordinator()} auth status   # deny access through the roles of its etcd user instead`,
  }),
  noSuchClient: () => ({ next: `${coordinator()} certs list` }),
  agentsNameless: () => ({ next: `${coordinator()} certs renew, with a current etcd-agent on every host` }),
  nameAnotherCa: () => ({
    next: `change pki in the topology; ${coordinator()} apply -f FILE; ${coordinator()} certs rotate-ca`,
  }),
  requestsWait: () => ({
    next: `have each NAME.csr there signed, put the certificate beside it as NAME.pem, then ${runAgainToResume}`,
  }),
  signerIssuerUnknown: () => ({
    next: `put the issuing CA first in the cert file and apply the topology (before the first bootstrap, initialize a new state directory), or correct the signer; then ${runAgainToResume}`,
  }),
  signerFailed: () => ({ next: `mend what signs, then ${runAgainToResume}` }),
  cannotCertify: () => ({
    cause: 'the former CA has to certify the next one',
    next: 'name the key of that CA in the topology (pki), or make a new cluster and restore a snapshot into it',
  }),
  agentsTooOld: () => ({ next: `update the package etcd-agent there, then: ${sameCommand()}` }),
};
