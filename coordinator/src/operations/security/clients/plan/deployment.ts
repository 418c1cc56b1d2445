/** Builds the instructions for deploying a client certificate and its CA. Performs no I/O. */

import { shellQuote } from '../../../../base/advice/shell-quote.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import type { IssuedCertificate } from '../../../../store/ca/ledger/issued-certificates.js';
import { type ClientProgram, clientTlsDirectories } from './settings.js';

/**
 * Instructions for making each program load its new TLS files. Without a reload or restart, the program keeps the
 * previous CA in memory and fails when it next reconnects, possibly days later.
 */
const activation: Readonly<Record<ClientProgram, string>> = {
  'kube-apiserver': 'restart every kube-apiserver, one at a time: it reads ca.pem only at startup',
  patroni: 'reload Patroni on every host: systemctl reload patroni',
  prometheus: 'reload Prometheus on every host: systemctl reload prometheus',
};

/**
 * Returns the steps for updating an application after the CA has changed. The first step is the command that reissues
 * its certificate.
 */
export function certificateRedeploySteps(issued: IssuedCertificate): string[] {
  return [reissueCommand(issued), ...certificateDeploySteps(issued)];
}

export function reissueCommand({
  name,
  keyElsewhere,
}: Pick<IssuedCertificate, 'name' | 'keyElsewhere'>): string {
  return `${coordinator()} certs client ${name}${keyElsewhere === true ? ' --csr FILE' : ''}`;
}

/** Returns instructions for deploying the files that `certs client` has written. */
export function certificateDeploySteps({ name, program, directory = name }: IssuedCertificate): string[] {
  const target = program === undefined ? '' : `${clientTlsDirectories[program]} on `;
  return [
    `copy the files in ${shellQuote(directory)} to ${target}every host that runs ${name}, and make them readable only by its service account`,
    program === undefined
      ? `restart ${name} on every host: most programs read ca.pem only at startup`
      : activation[program],
  ];
}
