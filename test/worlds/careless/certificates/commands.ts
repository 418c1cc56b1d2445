/** The table of certificate and authentication commands, with the effect that each must have on the clients. */
import { etcdctl } from '../../loopback/etcd-access.js';
import type { SimChance } from '../../simulated/chance.js';
import { type DeployedClient, gatewayUser, password } from './connect.js';
import { createCaHierarchy } from './hierarchy.js';
import type { CertificateOperator } from './operator.js';

/** The test's own record of the cluster. */
export interface ExpectedPkiState {
  /** The company CAs in the topology. */
  cas: object;
  /** Set from the start of a rotation of the etcd CA until `--finish` or `--abort`. */
  previous?: { readonly cas: object; readonly clients: readonly DeployedClient[] } | undefined;
  auth: 'no users' | 'on' | 'off';
}

export interface CertificateCommand {
  /** Without `--yes`. */
  readonly args: readonly string[];
  readonly mustBeRefused?: true;
  /** Clients that may lose access once the command starts, and must have lost it after `complete`. */
  readonly denies?: readonly DeployedClient[];
  /** The operator's remaining steps. */
  complete?(): Promise<unknown>;
}

interface Draft {
  readonly operator: CertificateOperator;
  readonly model: ExpectedPkiState;
  readonly chance: SimChance;
}

interface Row {
  /** The weights outside a rotation and while the previous and new CAs overlap. */
  readonly weights: readonly [number, number];
  draw(draft: Draft): CertificateCommand | Promise<CertificateCommand>;
}

const applications = ['app', gatewayUser];
const rotateCa = ['certs', 'rotate-ca'];
const restartPending = ['restart', '--pending', '--yes'];

export const certificateCommands: Readonly<Record<string, Row>> = {
  renew: {
    weights: [2, 2],
    draw: ({ chance }) => ({ args: ['certs', 'renew', ...chance.pick([[], [], ['--due'], ['etcd1']])] }),
  },
  rotate: { weights: [6, 0], draw: rotate },
  'rotate peer or agent': {
    weights: [1, 0],
    draw: ({ chance }) => ({ args: [...rotateCa, chance.pick(['peer', 'agent'])] }),
  },
  stolen: { weights: [3, 0], draw: stolen },
  finish: { weights: [0, 4], draw: finish },
  abort: { weights: [0, 3], draw: abortRotationCommand },
  revoke: { weights: [2, 2], draw: revoke },
  auth: { weights: [2, 2], draw: auth },
  mistake: { weights: [1, 1], draw: mistake },
};

async function rotate(draft: Draft): Promise<CertificateCommand> {
  const { operator, model, chance } = draft;
  model.previous = { cas: model.cas, clients: [...operator.clients.valid] };
  await chooseSuccessor(draft);
  return { args: [...rotateCa, ...chance.pick([[], [], ['etcd']])], complete: () => issueAll(operator) };
}

async function stolen(draft: Draft): Promise<CertificateCommand> {
  const { operator } = draft;
  await chooseSuccessor(draft);
  const denies = [...operator.clients.valid, await operator.clients.copyOperator()];
  return { args: [...rotateCa, '--stolen'], denies, complete: () => issueAll(operator) };
}

function finish({ operator, model }: Draft): CertificateCommand {
  const denies = model.previous!.clients;
  model.previous = undefined;
  return { args: [...rotateCa, '--finish'], denies, complete: () => operator.must(restartPending) };
}

export function abortRotationCommand({ operator, model }: Draft): CertificateCommand {
  const { clients } = operator;
  const previous = model.previous!;
  // Certificates from the abandoned CA are not guaranteed to work or to fail.
  clients.release(clients.valid.filter((client) => !previous.clients.includes(client)));
  Object.assign(model, { cas: previous.cas, previous: undefined });
  return {
    args: [...rotateCa, '--abort'],
    async complete() {
      await operator.must(operator.nameCas(model.cas));
      await operator.must(restartPending);
      await issueAll(operator);
    },
  };
}

async function revoke({ operator, chance }: Draft): Promise<CertificateCommand> {
  const { clients } = operator;
  if (chance.happens(0.3))
    return { args: ['certs', 'revoke', '--operator'], denies: [await clients.copyOperator()] };
  const name = chance.pick(applications);
  const denies = clients.valid.filter((client) => client.name === name);
  return { args: ['certs', 'revoke', name], denies, complete: () => operator.issue(name) };
}

async function auth({ operator, model }: Draft): Promise<CertificateCommand> {
  const { cluster } = operator.site;
  if (model.auth === 'no users') {
    if (await operator.attempt(['auth', 'enable', '--yes']))
      throw new Error('authentication was enabled without users');
    const users = applications.flatMap((name) => [
      `user add ${name}:${password}`,
      `user grant-role ${name} writer`,
    ]);
    for (const line of ['role add writer', 'role grant-permission writer --prefix readwrite w/', ...users])
      await etcdctl(cluster, cluster.nodes[0]!, line.split(' '));
  }
  model.auth = model.auth === 'on' ? 'off' : 'on';
  return { args: ['auth', model.auth === 'on' ? 'enable' : 'disable'] };
}

function mistake({ model, chance }: Draft): CertificateCommand {
  const outOfOrder =
    model.previous === undefined ? ['rotate-ca --finish', 'rotate-ca --abort'] : ['rotate-ca'];
  const typos = ['rotate-ca --finish --abort', 'rotate-ca ectd', 'revoke ap', 'renew etcd'];
  return {
    args: ['certs', ...chance.pick(chance.pick([outOfOrder, typos])).split(' ')],
    mustBeRefused: true,
  };
}

/** A generated CA, or a company CA that can cross-sign its own successor later. */
async function chooseSuccessor({ operator, model, chance }: Draft): Promise<void> {
  const shape = { depth: chance.int(1, 3), traits: [] };
  model.cas = chance.happens(0.5)
    ? { etcdCa: (await createCaHierarchy(operator.site.cluster.dir, shape)).setting }
    : {};
  await operator.must(operator.nameCas(model.cas));
}

async function issueAll(operator: CertificateOperator): Promise<void> {
  for (const name of applications) await operator.issue(name);
}
