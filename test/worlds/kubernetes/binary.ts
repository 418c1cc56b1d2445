/** The Kubernetes programs that tests use. */
import { join } from 'node:path';
import { repoRoot } from '../../support/programs.js';

export const kubernetesVersion = '1.34.3';
export const kubeApiserver = join(repoRoot, '.cache', 'kubernetes', `kube-apiserver-${kubernetesVersion}`);
export const kubeadmBinary = join(repoRoot, '.cache', 'kubernetes', `kubeadm-${kubernetesVersion}`);
export const controllerManager = join(
  repoRoot,
  '.cache',
  'kubernetes',
  `kube-controller-manager-${kubernetesVersion}`,
);
export const kubectl = join(repoRoot, '.cache', 'kubernetes', `kubectl-${kubernetesVersion}`);
export const helmVersion = '3.19.0';
export const helm = join(repoRoot, '.cache', 'kubernetes', `helm-${helmVersion}`);
