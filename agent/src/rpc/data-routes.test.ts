/** Runs every route that starts etcd or rewrites its database against every hazard. */
import { rmSync } from 'node:fs';
import { bootFilePaths, bootPermitText } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import { startAdoptedEtcd } from '../adopt/switch-over.js';
import { state } from '../heal/plan/testdata/maintenance-states.js';
import { member, testMemberId } from '../heal/plan/testdata/observed-states.js';
import { decideDataUse, exemptions, hazards, isExempt, type UseReason } from '../host/plan/data-use.js';
import { bootPermitFile } from '../host/state/boot-permit.js';
import { crashRestartBlocker } from '../member/service/crash-restart.js';
import { etcdUnit } from '../member/service/etcd-unit.js';
import { restoreHold, writeFile } from '../member/testing/fake-node.js';
import { restartEtcd } from '../reconciler/restart-etcd.js';
import { revertMember } from '../reconciler/rollback/revert.js';
import { HazardNode, inflict } from './testing/hazard-node.js';

type Route = (node: HazardNode, harm: () => unknown) => Promise<unknown>;

const routes: [name: string, reason: UseReason, Route][] = [
  [
    'the healing loop starts a stopped etcd',
    'boot',
    async (node, harm) => {
      node.stopCluster();
      await harm();
      await node.runHealingLoop();
    },
  ],
  [
    "the unit's script uses the boot permit, after the agent's last round",
    'bootWithoutAgent',
    async (node, harm) => {
      const { host, paths } = node;
      writeFile(bootPermitFile(paths), await bootPermitText(host.files, node));
      node.stopCluster();
      await harm();
      await node.runHealingLoop();
      const { verdict, firstAttempt } = bootFilePaths(paths.diskVerified);
      for (const path of [paths.diskVerified, verdict]) rmSync(path, { force: true });
      writeFile(firstAttempt, '-200\n');
      node.hasStarted = await node.runScript(['wait', 'check'], { AGENT: 'failed' });
    },
  ],
  ["the unit's script after a crash, or after the agent has killed a hung etcd", 'crash', restartByUnit('')],
  ["the unit's script during `systemctl restart`", 'crash', restartByUnit('restart')],
  [
    'the process supervisor',
    'crash',
    async (node, harm) => {
      await harm();
      node.hasStarted = (await crashRestartBlocker(await etcdUnit(node.host, node.spec))) === undefined;
    },
  ],
  [
    '`restart` and every rolling change',
    'plannedRestart',
    async (node, harm) => {
      await harm();
      await restartEtcd(node.host, { healer: node.healer, onStart() {} }, node.spec);
    },
  ],
  [
    '`bootstrap`',
    'plannedRestart',
    async (node, harm) => {
      node.stopCluster();
      await harm();
      await node.call('etcd.start', { bootstrapId: node.spec.cluster.bootstrapId });
    },
  ],
  ['the rollback of a failed change', 'plannedRestart', rollBack()],
  [
    '`defrag` on a running member',
    'defrag',
    async (node, harm) => {
      await harm();
      await node.call('defrag.announce', { by: 'root', forMs: 1_000 });
    },
  ],
  [
    'automatic defragmentation of a running member',
    'defrag',
    async (node, harm) => {
      await node.healer.assess();
      await harm();
      node.facts = state({ sizes: { fileBytes: 2_000, usedBytes: 1_000 } });
      await node.run({ kind: 'defragment' }, { gate: node.healer.gate });
    },
  ],
  [
    'offline defragmentation',
    'defrag',
    (node, harm) => {
      node.beforeChange = (target) => target === 'stop' && harm();
      return defragmentOffline(node);
    },
  ],
  [
    'the start after an offline defragmentation',
    'afterDefrag',
    (node, harm) => {
      node.duringCopy = harm;
      return defragmentOffline(node);
    },
  ],
  [
    'a blocked repair starts the member again',
    'repair',
    async (node, harm) => {
      await node.beginRepair({ rule: 'replaceMember' });
      node.facts = { stalledMs: 60_000 };
      node.stopCluster();
      await harm();
      await node.runHealingLoop();
    },
  ],
  [
    'a repair starts the new member',
    'join',
    async (node, harm) => {
      const newId = testMemberId(7);
      node.service = 'inactive';
      node.etcd.members = [member(0), member(1), member(2, { id: newId, role: 'learner', started: false })];
      rmSync(node.dataDir, { recursive: true });
      await node.beginRepair({ newId, stage: 'added' });
      await harm();
      await node.runHealingLoop();
    },
  ],
  ['`restore` and `recover`', 'restore', startByOperation('restore')],
  ['the rollback of settings that fail on restored data', 'restore', rollBack('restore')],
  ['`restore undo`', 'restoreUndo', startByOperation('undo')],
  ['the rollback of settings that fail after `restore undo`', 'restoreUndo', rollBack('undo')],
  [
    '`adopt take`',
    'adoption',
    async (node, harm) => {
      node.stopCluster();
      await harm();
      await startAdoptedEtcd(node.host, node.spec);
    },
  ],
];

function restartByUnit(JOB: string): Route {
  return async (node, harm) => {
    await node.runScript(['record', 'stopped'], { JOB, EXIT_CODE: 'killed', SERVICE_RESULT: 'signal' });
    await harm();
    node.hasStarted = await node.runScript(['wait', 'check'], { AGENT: 'active' });
  };
}

function rollBack(kind?: 'restore' | 'undo'): Route {
  return async (node, harm) => {
    const assessment = await node.assess();
    node.healer.lastAssessment = () => assessment;
    node.host.store.saveTrial = async () => {};
    if (kind !== undefined) await node.changeSpec({ hold: { ...restoreHold, kind } as typeof restoreHold });
    await harm();
    await revertMember(node.host, node.healer, {} as never, () => {});
  };
}

function startByOperation(kind: 'restore' | 'undo'): Route {
  return async (node, harm) => {
    node.stopCluster();
    await node.changeSpec({ hold: { ...restoreHold, kind } as typeof restoreHold });
    await harm();
    await node.call('operation.start', { operation: restoreHold.id });
  };
}

async function defragmentOffline({ healer, spec, etcd }: HazardNode): Promise<number> {
  const connection = { endpoint: etcd.admin(2).endpoint, ca: '', cert: '', key: '', deadlineMs: 1 };
  const job = { spec, tool: 'etcdutl', fileBytes: 1, connection, stopDeadlineMs: 0, stillFresh() {} };
  return (await healer.offline.begin(job)).done;
}

describe.each(routes)('%s', (_, reason, route) => {
  const cases = hazards.map((hazard) => [hazard, isExempt(reason, hazard), inflict[hazard]] as const);
  it.each([['none', true, () => {}] as const, ...cases])(
    'with the hazard %s, proceeds: %s',
    async (_, proceeds, harm) => {
      const node = await HazardNode.open();
      await route(node, () => harm(node)).catch((error: unknown) => {
        if (!(error instanceof Fault) || error.kind === 'failed') throw error;
      });
      expect(reason === 'defrag' ? node.isRewritten : node.hasStarted).toBe(proceeds);
    },
  );
});

it('a rollback during a restore does not start the data that is being replaced', async () => {
  const node = await HazardNode.open();
  const { cluster } = node.spec;
  const previous = [{ bootstrapId: cluster.bootstrapId, clusterId: cluster.clusterId }];
  const replace = () => node.changeSpec({ cluster: { ...cluster, clusterId: testMemberId(9), previous } });
  await expect(rollBack('restore')(node, replace)).rejects.toMatchObject({ kind: 'refused' });
  expect(node.hasStarted).toBe(false);
});

describe('a running member whose database was found damaged', () => {
  it('is reported, and is not stopped for a restart that would be refused', async () => {
    const node = await HazardNode.open();
    const { healer, host, spec } = node;
    inflict.damagedDatabase(node);
    await expect(node.call('defrag.announce', { by: 'root', forMs: 1 })).rejects.toThrow('cannot defragment');
    expect((await healer.assess())?.plan.waiting[0]?.rule).toBe('damagedDatabase');
    await expect(restartEtcd(host, { healer, onStart() {} }, spec)).rejects.toThrow('ignore-damage');
    await expect(defragmentOffline(node)).rejects.toThrow('damaged');
    expect(node.service).toBe('active');
  });
});

it.each([
  ['an unknown verdict', { kind: 'unknown', reason: 'see page 5' }],
  ['a warning', { kind: 'sound', warnings: ['see page 5'] }],
] as const)('%s is recorded, and blocks neither a defragmentation nor the start', async (_, verdict) => {
  const node = await HazardNode.open();
  node.host.database.check = async () => verdict;
  await defragmentOffline(node);
  expect([node.isRewritten, node.hasStarted]).toEqual([true, true]);
  expect(JSON.stringify(node.healer.events.read(0, 10))).toMatch(
    /defragment.*see page 5.*startEtcd.*see page 5/,
  );
});

it('a permit needs a finding for every hazard that applies', () => {
  // @ts-expect-error: `ignoredDamage` is missing.
  expect(decideDataUse('defrag', { damagedDatabase: 'absent' }).kind).toBe('undecided');
});

it('docs/dev/data-use.md shows the tested table', async () => {
  const reasons = [...new Set(routes.map(([, reason]) => reason))];
  const row = (...cells: string[]) => `| ${cells.join(' | ')} |`;
  const head = (...cells: string[]) => `\n${row(...cells)}\n${'|---'.repeat(cells.length)}|`;
  const code = (name: string) => `\`${name}\``;
  const cell = (reason: string, hazard: string) =>
    exemptions.findIndex(
      (each) => each.reasons.some((one) => one === reason) && each.hazards.some((one) => one === hazard),
    ) + 1;
  const lines = [
    '# Routes and hazards\n',
    'This page shows which [hazards](data-safety.md#starting-and-rewriting-data) stop a start or a defragmentation. A number',
    'refers to an exemption. One test runs every route against every hazard, and generates the page:\n',
    '    npx vitest run --project unit data-routes -u',
    head('Hazard', ...reasons.map(code)),
    ...hazards.map((hazard) =>
      row(code(hazard), ...reasons.map((reason) => String(cell(reason, hazard) || 'stops'))),
    ),
    '',
    ...exemptions.map(({ rationale }, at) => `${at + 1}. ${rationale}`),
    head('Reason', 'Route'),
    ...routes.map(([name, reason]) => row(code(reason), name)),
    '',
  ];
  await expect(lines.join('\n')).toMatchFileSnapshot('../../../docs/dev/data-use.md');
});

it.each([
  ['etcd1', 'etcd2'],
  ['etcd2', 'etcd1'],
])(
  'on etcd2, damage to the database of %s does not decide the defragmentation of %s',
  async (damaged, sound) => {
    const node = await HazardNode.open();
    const assessment = (await node.healer.assess())!;
    const { admin } = assessment.observation.endpoints.find((each) => each.node === damaged)!;
    node.host.database.checkRunning = async (_, { endpoint }) =>
      endpoint === admin!.endpoint
        ? { kind: 'damaged', reason: 'a zeroed page' }
        : { kind: 'sound', warnings: [] };
    const { gate } = node.healer;
    await expect(gate.permitOnlineDefrag(assessment, damaged)).rejects.toThrow(
      `cannot defragment ${damaged}`,
    );
    expect(await gate.permitOnlineDefrag(assessment, sound)).toMatchObject({ node: sound });
  },
);
