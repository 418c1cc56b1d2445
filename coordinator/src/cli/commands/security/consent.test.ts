import { expect, it, vi } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { scheduleRevocationRestart } from '../../../cluster/revocation/open-connections.js';
import * as rotation from '../../../operations/security/ca-rotation/rotation-change.js';
import * as renewal from '../../../operations/security/certificates/renew.js';
import * as authentication from '../../../operations/security/clients/authentication.js';
import * as revocation from '../../../operations/security/revoke/revoke-change.js';
import * as nodeRevocation from '../../../operations/security/revoke/revoke-node-change.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { authDisableHandler, authEnableHandler } from './auth.js';
import { certsRenewHandler, withCertificateRenewal } from './certs.js';
import { certsRevokeHandler } from './revoke.js';
import { rotateCaHandler } from './rotate-ca.js';

/** Replaces each operation with one that records its request when it is executed. */
async function setUp() {
  const cluster = await runningCluster();
  const { context, state } = cluster;
  const executed: unknown[] = [];
  const plan = { steps: [], warnings: [], stages: [], restarts: ['n0'], record: { former: {} } };
  const change = (request: unknown, result: unknown, asks = true) =>
    ({
      action: 'test',
      observe: async () => ({
        access: {},
        topology: {},
        connections: { failures: [] },
        maintenance: { cluster: { state } },
      }),
      plan: () => plan,
      outline: () => ({ steps: ['act'], confirmation: asks ? { question: 'Continue?' } : undefined }),
      async execute() {
        executed.push(request);
        return result;
      },
    }) as never;
  const result = {
    missed: [] as object[],
    pending: [],
    certificates: [],
    authorities: [],
    behind: [],
    keptKeys: [] as string[],
    unmet: [] as string[],
    warnings: [],
  };
  function rotationChange(_: unknown, request: unknown) {
    return change(request, result);
  }
  function renewalChange(_: unknown, request: unknown) {
    return change(request, result, false);
  }
  vi.spyOn(authentication, 'authChange').mockImplementation((_, enabled) => change({ enabled }, result));
  vi.spyOn(revocation, 'revokeCertificatesChange').mockImplementation((_, request) =>
    change(request, result),
  );
  vi.spyOn(nodeRevocation, 'revokeNodeChange').mockImplementation((_, node) => change({ node }, result));
  vi.spyOn(rotation, 'CaRotationChange').mockImplementation(rotationChange);
  vi.spyOn(renewal, 'RenewCertificatesChange').mockImplementation(renewalChange);
  return { cluster, context, executed, result };
}

const stolenCa = { authorities: ['peer'], stolen: true };

it.each([
  ['auth enable', authEnableHandler, {}, { enabled: true }],
  ['auth disable', authDisableHandler, {}, { enabled: false }],
  [
    'certs revoke app',
    certsRevokeHandler,
    { which: 'app', operator: false },
    { kind: 'application', which: 'app' },
  ],
  ['certs revoke --operator', certsRevokeHandler, { operator: true }, { kind: 'operator' }],
  ['certs revoke node/n1', certsRevokeHandler, { which: 'node/n1', operator: false }, { node: 'n1' }],
  ['certs rotate-ca --stolen', rotateCaHandler, stolenCa, { action: 'rotate', ...stolenCa }],
  ['certs rotate-ca --finish', rotateCaHandler, { finish: true }, { action: 'finish' }],
  ['certs rotate-ca --abort', rotateCaHandler, { abort: true }, { action: 'abort' }],
])('%s acts only with confirmation, and never in a dry run', async (_, handler, flags, request) => {
  const { context, executed } = await setUp();
  const run = (yes: boolean, dryRun: boolean) => handler(context, { ...flags, yes, dryRun } as never);
  await expect(run(false, false)).rejects.toThrow('requires confirmation');
  await run(true, true);
  const declining = { ...context, terminal: { show() {}, prompt: async () => 'n' } };
  await expect(handler(declining, flags as never)).rejects.toThrow('nothing was changed');
  expect(executed).toEqual([]);
  await run(true, false);
  expect(executed).toEqual([request]);
});

it.each([{ operator: false }, { operator: true, which: 'app' }])(
  'certs revoke refuses the ambiguous target %j',
  async (flags) => {
    const { context, executed } = await setUp();
    await expect(certsRevokeHandler(context, { ...flags, yes: true } as never)).rejects.toThrow(
      'exactly one',
    );
    expect(executed).toEqual([]);
  },
);

it('certs revoke reports success only if every node enforces the revocation', async () => {
  const { context, result } = await setUp();
  const revoke = () => certsRevokeHandler(context, { operator: true, yes: true } as never);
  expect((await revoke()).exit).toBe('ok');
  result.missed.push({
    nodeAddress: { name: 'n2' },
    failure: new Failure({ exit: 'unreachable', what: 'timeout' }),
  });
  expect((await revoke()).exit).toBe('degraded');
});

it.each([
  ['certs revoke app', certsRevokeHandler, { which: 'app', operator: false }],
  ['certs revoke node/n1', certsRevokeHandler, { which: 'node/n1', operator: false }],
  ['certs rotate-ca --finish', rotateCaHandler, { finish: true }],
])('%s exits with 3 until a rerun has restarted every member', async (_, handler, flags) => {
  const { cluster, context } = await setUp();
  const run = () => handler(context, { ...flags, yes: true } as never);
  await scheduleRevocationRestart(cluster.state, ['n0', 'n1', 'n2']);
  cluster.node('n2').isUp = false;
  const { exit, notes } = await run();
  expect([exit, String(notes?.at(-1))]).toEqual(['degraded', expect.stringContaining('restart --pending')]);
  cluster.node('n2').isUp = true;
  expect((await run()).exit ?? 'ok').toBe('ok');
  expect(cluster.history.filter((each) => each.startsWith('restart'))).toHaveLength(3);
});

it("neither remedy reports success while a node's previous keys work", async () => {
  const { context, result } = await setUp();
  const exits = async () => [
    (await rotateCaHandler(context, { ...stolenCa, yes: true } as never)).exit,
    (await certsRevokeHandler(context, { which: 'node/n1', operator: false, yes: true } as never)).exit,
  ];
  expect(await exits()).toEqual([undefined, 'ok']);
  result.keptKeys.push('n1');
  result.unmet.push('a certificate stays valid');
  expect(await exits()).toEqual(['degraded', 'degraded']);
  result.unmet = [];
  result.missed.push({
    nodeAddress: { name: 'n2' },
    failure: new Failure({ exit: 'unreachable', what: 'timeout' }),
  });
  expect(await exits()).toEqual(['degraded', 'degraded']);
});

it.each([true, false])(
  'certs renew renews the requested nodes except in a dry run (dry run: %s)',
  async (dryRun) => {
    const { context, executed } = await setUp();
    const request = { nodes: ['n1'], due: true };
    await certsRenewHandler(context, { ...request, dryRun });
    expect(executed).toEqual(dryRun ? [] : [request]);
  },
);

it('automatic renewal runs only after a successful command, and only for certificates that are due', async () => {
  const { context, executed } = await setUp();
  await withCertificateRenewal(context, {} as never);
  vi.spyOn(renewal, 'isRenewalDue').mockResolvedValue(true);
  await withCertificateRenewal(context, { exit: 'degraded' } as never);
  expect(executed).toEqual([]);
  await withCertificateRenewal(context, {} as never);
  expect(executed).toEqual([{ due: true, nodes: [] }]);
});
