/** Advice for certificate and CA errors. */

import { coordinator, sameCommand } from '../coordinator.js';
import { runAgainToResume } from '../retry.js';

export const certificateRefusals = {
  advanceRotation: ({ action }: { readonly action: 'rotate' | 'finish' | 'abort' }) => ({
    next:
      action === 'finish'
        ? `${coordinator()} certs rotate-ca --finish   # when all applications have new certificates`
        : `${coordinator()} certs rotate-ca${action === 'abort' ? ' --abort' : ''}   # resumes where it stopped`,
  }),
  abortRotation: () => ({ next: `${coordinator()} certs rotate-ca --abort   # returns to the previous CAs` }),
  unusableCa: () => ({
    next: `configure a usable CA under pki in the topology, or restore the previous topology file, then: ${coordinator()} apply -f FILE`,
  }),
  unusableFirstCa: () => ({
    next: `configure a usable CA under pki in the topology, then: ${sameCommand()}`,
  }),
  needsRequest: () => ({
    next: `${coordinator()} certs client NAME --csr FILE   # or --out DIR, for a new key`,
  }),
  noRotation: () => ({ next: `${coordinator()} certs check` }),
  clientFilesExist: () => ({ next: 'choose a different directory with --out DIR' }),
  serialRevoked: () => ({
    cause: 'the CA returned a revoked certificate, or reused its serial number',
    next: 'have the CA issue that certificate with a new serial number, then run the command again',
  }),
  operatorRejected: () => ({
    cause: 'the member does not trust the signing CA yet, or the CA issued an unusable certificate',
    next: `${coordinator()} status`,
  }),
  serialShared: () => ({
    cause: 'etcd compares serial numbers regardless of the issuer, so it would reject both certificates',
    next: `${coordinator()} auth status   # to deny access instead, remove the roles from the application's etcd user`,
  }),
  noSuchClient: () => ({ next: `${coordinator()} certs list` }),
  agentsNameless: () => ({ next: `upgrade etcd-agent on every host, then: ${coordinator()} certs renew` }),
  nameAnotherCa: () => ({
    next: `configure the new CA under pki in the topology, then: ${coordinator()} apply -f FILE; ${sameCommand()}`,
  }),
  requestsWait: () => ({
    next: `have each NAME.csr signed, save the certificate as NAME.pem in the same directory, then ${runAgainToResume}`,
  }),
  signerIssuerUnknown: () => ({
    next: `fix the external signer, or put the issuing CA first in the CA chain file and apply the topology (if the cluster is not bootstrapped yet, initialize a new state directory instead); then ${runAgainToResume}`,
  }),
  signerFailed: () => ({ next: `fix the external signer, then ${runAgainToResume}` }),
  cannotCertify: () => ({
    cause: 'applications keep working during a rotation only if the current CA can cross-sign the new root',
    next: 'restore the previous topology file and apply it, or rotate with --stolen, which disconnects applications until they have new certificates',
  }),
  agentsTooOld: () => ({ next: `upgrade the etcd-agent package on those hosts, then: ${sameCommand()}` }),
};
