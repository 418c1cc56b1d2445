/**
 * kubeadm's external etcd. Real kubeadm writes the certificates and the static pod manifest, and a stand-in for the
 * kubelet runs the pod. As in the Kubernetes documentation, the CA key stays on the first host.
 */
import { copyFileSync, cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { kubeadmBinary, kubernetesVersion } from '../../worlds/kubernetes/binary.js';
import type { LabHost } from '../lab/host.js';
import { fakeKubeletUnit, imageRoot, installFakeKubelet } from './fake-kubelet.js';
import {
  type ClusterLayout,
  clientUrls,
  copyToHost,
  initialCluster,
  pkiDir,
  replaceEtcd,
  startCluster,
} from './layout.js';

const pki = '/etc/kubernetes/pki';

export const kubeadmPhase = (host: LabHost, ...phase: string[]) =>
  host.must('kubeadm', 'init', 'phase', ...phase, '--config', '/root/kubeadm.yaml');

export const kubeadmLayout: ClusterLayout = async (lab) => {
  await lab.onAll(async (host) => {
    await replaceEtcd(host, '3.6.18', `${imageRoot}/usr/local/bin`);
    await host.must('userdel', 'etcd');
    copyToHost(host, kubeadmBinary, '/usr/bin/kubeadm');
    installFakeKubelet(host);
    host.write(
      '/root/kubeadm.yaml',
      `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration: { name: ${host.name}, criSocket: 'unix:///run/no-runtime.sock' }
localAPIEndpoint: { advertiseAddress: ${host.address} }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v${kubernetesVersion}
etcd:
  local:
    extraArgs:
      - { name: initial-cluster, value: '${initialCluster(lab, ({ name }) => name)}' }
      - { name: initial-cluster-state, value: new }
`,
    );
  });
  const [first, ...others] = lab.hosts as [LabHost, ...LabHost[]];
  await kubeadmPhase(first, 'certs', 'etcd-ca');
  for (const host of others) cpSync(first.path(pki), host.path(pki), { recursive: true });
  await lab.onAll(async (host) => {
    for (const name of ['etcd-server', 'etcd-peer', 'etcd-healthcheck-client', 'apiserver-etcd-client'])
      await kubeadmPhase(host, 'certs', name);
    await kubeadmPhase(host, 'etcd', 'local');
  });
  for (const host of others) rmSync(host.path(`${pki}/etcd/ca.key`));
  mkdirSync(pkiDir, { recursive: true });
  const download = (name: string) => {
    const path = join(pkiDir, name.replace('etcd/', ''));
    copyFileSync(first.path(`${pki}/${name}`), path);
    return path;
  };
  const client = (name: string) => ({
    endpoints: clientUrls(lab),
    tls: { cacert: download('etcd/ca.crt'), cert: download(`${name}.crt`), key: download(`${name}.key`) },
  });
  const admin = client('etcd/healthcheck-client');
  await startCluster(lab, fakeKubeletUnit, admin);
  return { admin, application: client('apiserver-etcd-client'), dataDirs: ['/var/lib/etcd'] };
};
