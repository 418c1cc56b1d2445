/** Lets the documented commands download etcd inside the lab, which has no internet access. */
import { appendFileSync, mkdirSync } from 'node:fs';
import type { EtcdVersion } from '../../support/etcd-binaries.js';
import { type ReleaseMirror, startReleaseMirror } from '../../support/release-mirror.js';
import type { LabHost } from './host.js';
import { runDir, subnet } from './paths.js';
import { relayIntoLab } from './relay.js';

export interface LabMirror extends Pick<ReleaseMirror, 'requests' | 'archives'> {
  readonly url: string;
  /** Adds the mirror's certificate to the host's CAs, as a company does. */
  trustOn(host: LabHost): void;
  /** Gives the `coordinator template` command of a code block the lab's first three addresses, and adds the mirror. */
  adapt(block: string): string;
  stop(): Promise<void>;
}

export async function startLabMirror(
  hosts: readonly LabHost[],
  versions: readonly EtcdVersion[],
): Promise<LabMirror> {
  const mirror = await startReleaseMirror(runDir, versions, subnet.coordinator);
  const relay = await relayIntoLab(mirror.port);
  const addresses = hosts.slice(0, 3).map(({ address }) => address);
  const url = `https://${relay.address}`;
  const addMirror = `sed -i 's#from: release,#& mirror: "${url}",#' cluster.yaml`;
  return {
    url,
    requests: mirror.requests,
    archives: mirror.archives,
    trustOn(host) {
      mkdirSync(host.path('/etc/ssl/certs'), { recursive: true });
      appendFileSync(host.path('/etc/ssl/certs/ca-certificates.crt'), mirror.certificate);
    },
    adapt: (block) =>
      block
        .replace('10.0.0.1 10.0.0.2 10.0.0.3', addresses.join(' '))
        .replace(/^coordinator template .*$/m, (line) => `${line}\n${addMirror}`),
    stop() {
      relay.stop();
      return mirror.stop();
    },
  };
}
