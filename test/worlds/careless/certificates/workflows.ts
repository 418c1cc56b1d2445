/** The table of ways in which a cluster gets a company's CA. */
import { join } from 'node:path';
import {
  type CaHierarchy,
  type CaHierarchySpec,
  createCaHierarchy,
  plainHierarchySpec,
} from './hierarchy.js';
import type { CertificateOperator } from './operator.js';

interface TestCase {
  readonly operator: CertificateOperator;
  readonly shape: CaHierarchySpec;
  readonly role: 'etcdCa' | 'peerCa';
  readonly size: number;
}

export type CaWorkflowResult = 'works' | `refused by ${string}`;

export const caWorkflows = {
  abort: { weight: 7, run: rotateAndAbort },
  finish: { weight: 1, run: rotateAndFinish },
  init: { weight: 1, run: init },
  renew: { weight: 1, run: renewUnderSameRoot },
};

const restartPending = ['restart', '--pending', '--yes'];
const rotateCa = (word: string) => ['certs', 'rotate-ca', word, '--yes'];
const nameOf = ({ role }: TestCase) => role.replace('Ca', '');

/** Leaves the cluster with its previous CAs, for the next hierarchy. */
async function rotateAndAbort(testCase: TestCase): Promise<CaWorkflowResult> {
  const { operator } = testCase;
  const verdict = await rotate(testCase);
  if (verdict === 'works') {
    operator.clients.release(operator.clients.valid.slice(1));
    await operator.must(rotateCa('--abort'));
  }
  return verdict;
}

async function rotateAndFinish(testCase: TestCase): Promise<CaWorkflowResult> {
  const { operator } = testCase;
  const { clients } = operator;
  const verdict = await rotate(testCase);
  if (verdict !== 'works') return verdict;
  if (testCase.role === 'etcdCa') {
    clients.denied.push(clients.valid.shift()!);
    await operator.must(rotateCa('--finish'));
  }
  await operator.must(restartPending);
  await clients.expectAccepted();
  await clients.expectDenied();
  return renewAndLeave(testCase);
}

async function init(testCase: TestCase): Promise<CaWorkflowResult> {
  const { operator, shape, role, size } = testCase;
  const hierarchy = await createCaHierarchy(operator.site.cluster.dir, shape);
  const refusal = await operator.bootstrap(size, { [role]: hierarchy.setting });
  if (refusal !== undefined) return `refused by ${refusal}`;
  await issueClients(testCase, hierarchy);
  return renewAndLeave(testCase);
}

/** The daily timer installs a new intermediate without asking. */
async function renewUnderSameRoot(testCase: TestCase): Promise<CaWorkflowResult> {
  const { operator, shape, role, size } = testCase;
  const { dir } = operator.site.cluster;
  const first = await createCaHierarchy(dir, plainHierarchySpec);
  await operator.mustBootstrap(size, { [role]: first.setting });
  const hierarchy = await createCaHierarchy(dir, shape, first.root);
  if (!(await operator.attempt(operator.nameCas({ [role]: hierarchy.setting })))) return 'refused by apply';
  if (!(await operator.attempt(['certs', 'renew', '--due']))) return 'refused by renew';
  // Peers and the gateway keep their connections until a restart.
  await operator.must(['restart', '--yes']);
  await issueClients(testCase, hierarchy);
  return 'works';
}

async function rotate(testCase: TestCase): Promise<CaWorkflowResult> {
  const { operator, shape, role, size } = testCase;
  if (operator.inspector.members.length === 0) await operator.mustBootstrap(size);
  const hierarchy = await createCaHierarchy(operator.site.cluster.dir, shape);
  if (!(await operator.attempt(operator.nameCas({ [role]: hierarchy.setting })))) return 'refused by apply';
  if (!(await operator.attempt(rotateCa(nameOf(testCase))))) return 'refused by rotate-ca';
  await issueClients(testCase, hierarchy);
  return 'works';
}

/** The rotation back to a generated CA may be refused: not every CA can cross-sign its successor. */
async function renewAndLeave(testCase: TestCase): Promise<CaWorkflowResult> {
  const { operator } = testCase;
  await operator.must(['certs', 'renew']);
  await operator.must(operator.nameCas({}));
  await operator.attempt(rotateCa(nameOf(testCase)));
  await operator.issue('app');
  return 'works';
}

/** The client that trusts only the company's root proves that the hierarchy is in use. */
async function issueClients({ operator, role }: TestCase, { root }: CaHierarchy): Promise<void> {
  await operator.issue('app', role === 'etcdCa' ? join(root.dir, 'cert.pem') : undefined);
}
