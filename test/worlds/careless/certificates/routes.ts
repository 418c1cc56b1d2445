/** The table of ways in which a cluster gets a company's CA. */
import { join } from 'node:path';
import { createHierarchy, type Hierarchy, plainShape, type Shape } from './hierarchy.js';
import type { Operator } from './operator.js';

interface Trial {
  readonly operator: Operator;
  readonly shape: Shape;
  readonly role: 'etcdCa' | 'peerCa';
  readonly size: number;
}

export type Verdict = 'works' | `refused by ${string}`;

export const routes = {
  abort: { weight: 7, run: rotateAndAbort },
  finish: { weight: 1, run: rotateAndFinish },
  init: { weight: 1, run: init },
  renew: { weight: 1, run: renewUnderSameRoot },
};

const restartPending = ['restart', '--pending', '--yes'];
const rotateCa = (word: string) => ['certs', 'rotate-ca', word, '--yes'];
const nameOf = ({ role }: Trial) => role.replace('Ca', '');

/** Leaves the cluster with its previous CAs, for the next hierarchy. */
async function rotateAndAbort(trial: Trial): Promise<Verdict> {
  const { operator } = trial;
  const verdict = await rotate(trial);
  if (verdict === 'works') {
    operator.clients.release(operator.clients.valid.slice(1));
    await operator.must(rotateCa('--abort'));
  }
  return verdict;
}

async function rotateAndFinish(trial: Trial): Promise<Verdict> {
  const { operator } = trial;
  const { clients } = operator;
  const verdict = await rotate(trial);
  if (verdict !== 'works') return verdict;
  if (trial.role === 'etcdCa') {
    clients.denied.push(clients.valid.shift()!);
    await operator.must(rotateCa('--finish'));
  }
  await operator.must(restartPending);
  await clients.expectAccepted();
  await clients.expectDenied();
  return renewAndLeave(trial);
}

async function init(trial: Trial): Promise<Verdict> {
  const { operator, shape, role, size } = trial;
  const hierarchy = await createHierarchy(operator.site.cluster.dir, shape);
  const refusal = await operator.bootstrap(size, { [role]: hierarchy.setting });
  if (refusal !== undefined) return `refused by ${refusal}`;
  await issueClients(trial, hierarchy);
  return renewAndLeave(trial);
}

/** The daily timer installs a new intermediate without asking. */
async function renewUnderSameRoot(trial: Trial): Promise<Verdict> {
  const { operator, shape, role, size } = trial;
  const { dir } = operator.site.cluster;
  const first = await createHierarchy(dir, plainShape);
  await operator.mustBootstrap(size, { [role]: first.setting });
  const hierarchy = await createHierarchy(dir, shape, first.root);
  if (!(await operator.attempt(operator.nameCas({ [role]: hierarchy.setting })))) return 'refused by apply';
  if (!(await operator.attempt(['certs', 'renew', '--due']))) return 'refused by renew';
  // Peers and the gateway keep their connections until a restart.
  await operator.must(['restart', '--yes']);
  await issueClients(trial, hierarchy);
  return 'works';
}

async function rotate(trial: Trial): Promise<Verdict> {
  const { operator, shape, role, size } = trial;
  if (operator.inspector.members.length === 0) await operator.mustBootstrap(size);
  const hierarchy = await createHierarchy(operator.site.cluster.dir, shape);
  if (!(await operator.attempt(operator.nameCas({ [role]: hierarchy.setting })))) return 'refused by apply';
  if (!(await operator.attempt(rotateCa(nameOf(trial))))) return 'refused by rotate-ca';
  await issueClients(trial, hierarchy);
  return 'works';
}

/** The rotation back to a generated CA may be refused: not every CA can cross-sign its successor. */
async function renewAndLeave(trial: Trial): Promise<Verdict> {
  const { operator } = trial;
  await operator.must(['certs', 'renew']);
  await operator.must(operator.nameCas({}));
  await operator.attempt(rotateCa(nameOf(trial)));
  await operator.issue('app');
  return 'works';
}

/** The client that trusts only the company's root proves that the hierarchy is in use. */
async function issueClients({ operator, role }: Trial, { root }: Hierarchy): Promise<void> {
  await operator.issue('app', role === 'etcdCa' ? join(root.dir, 'cert.pem') : undefined);
}
