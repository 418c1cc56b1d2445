/** Installs kube-apiserver for `npm run test:all`. */
import { installCondaProgram } from '../../support/conda-program.js';
import { kubeApiserver, kubernetesVersion } from './binary.js';

installCondaProgram(`kubernetes-server=${kubernetesVersion}`, 'kube-apiserver', kubeApiserver);
