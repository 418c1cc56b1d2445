/** The Kubernetes programs that tests use. */
import { join } from 'node:path';
import { root } from '../../support/programs.js';

export const kubernetesVersion = '1.34.3';
export const kubeApiserver = join(root, '.cache', 'kubernetes', `kube-apiserver-${kubernetesVersion}`);
export const kubeadmProgram = join(root, '.cache', 'kubernetes', `kubeadm-${kubernetesVersion}`);
export const controllerManager = join(
  root,
  '.cache',
  'kubernetes',
  `kube-controller-manager-${kubernetesVersion}`,
);
export const kubectl = join(root, '.cache', 'kubernetes', `kubectl-${kubernetesVersion}`);
