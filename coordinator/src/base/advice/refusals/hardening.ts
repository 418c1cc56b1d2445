/** Advice for the certificates of adopted clusters and for hardening. */
import { coordinator, sameCommand } from '../coordinator.js';

const newClientFiles = () =>
  `${coordinator()} certs client NAME --out DIR   # for each application; deploy the files, whose ca.pem has both CAs`;
const removeSetting = (setting: string) =>
  `remove ${setting} from the topology, then: ${coordinator()} apply -f FILE`;

export const hardeningRefusals = {
  certificatesNotKept: () => ({
    next: `correct the files, restart the affected members one at a time, then: ${sameCommand()}`,
  }),
  newClientFiles: () => ({ next: newClientFiles() }),
  removeSetting: ({ setting }: { readonly setting: string }) => ({ next: removeSetting(setting) }),
  keptWithoutKey: () => ({
    cause: 'applications trust only the previous CA, so they would reject a new server certificate',
    next: `${newClientFiles()}\n${removeSetting('pki.adopted.keepCertificates')}`,
  }),
  hardenFirst: () => ({
    next: `${coordinator()} status   # lists the hardening steps\n${removeSetting('pki.adopted')}`,
  }),
  hardenAlone: () => ({
    next: `apply the pki.adopted change separately: ${coordinator()} apply -f FILE`,
  }),
  // The agents cannot determine whether another program reads a key, so this advice must not remove the file.
  caKeysOnHosts: () => ({
    next: [
      'leave the key in place if other software, such as kube-controller-manager or kubeadm, signs with it',
      `${coordinator()} certs rotate-ca   # after the other steps; etcd then no longer trusts the key`,
    ].join('\n'),
  }),
  v2KeysRemain: () => ({
    next: 'move the applications to the v3 API, then delete their v2 keys while the v2 API is still enabled',
  }),
  turnOffV2: ({ isOnByDefault }: { readonly isOnByDefault: boolean }) => ({
    next: isOnByDefault
      ? `set enable-v2: false in etcd.options, then: ${coordinator()} apply -f FILE`
      : removeSetting('etcd.options.enable-v2'),
  }),
  unknownDrop: () => ({ next: 'run adopt take without --drop to list the options that cannot be kept' }),
  useAdoptedTopology: () => ({
    next: [
      `edit and apply the file that adopt take wrote, or write it again: ${coordinator()} topology > cluster.adopted.yaml`,
      'to apply this file anyway, delete its comment that describes the running cluster',
    ].join('\n'),
  }),
};
