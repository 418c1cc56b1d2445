/** Replaces the files of a running member. A rename stands in for a mount, and `node.mounts` names its file system. */
import { appendFileSync, cpSync, existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { diagnoseMember, type Problem } from '@etcd-agent/protocol';
import { beforeEach, describe, expect, it } from 'vitest';
import { planBootPermit } from '../heal/plan/boot-permit.js';
import { testMemberId } from '../heal/plan/testdata/observed-states.js';
import { StateRecorder } from '../heal/state-recorder.js';
import { bootPermitFile } from '../host/state/boot-permit.js';
import { WalTracker } from '../member/data/wal-tracker.js';
import { crashRestartBlocker } from '../member/service/crash-restart.js';
import { etcdUnit } from '../member/service/etcd-unit.js';
import { readFile, writeFile } from '../member/testing/fake-node.js';
import { startReconciler } from '../reconciler/reconciler.js';
import { restartEtcd } from '../reconciler/restart-etcd.js';
import { revertMember } from '../reconciler/rollback/revert.js';
import { HazardNode } from './testing/hazard-node.js';

let node: HazardNode;
let walDir: string;
beforeEach(async () => {
  node = await HazardNode.open();
  walDir = dirname(node.segment);
});

function replaceWithCopy(path: string): void {
  renameSync(path, `${path}.old`);
  cpSync(`${path}.old`, path, { recursive: true });
}

function putBack(path: string): void {
  rmSync(path, { recursive: true });
  renameSync(`${path}.old`, path);
}

function mountCopy(): void {
  replaceWithCopy(node.dataDir);
  node.mounts.set(node.dataDir, 'new');
}

function mountEmptyDisk(): void {
  renameSync(node.dataDir, `${node.dataDir}.old`);
  mkdirSync(node.dataDir);
  node.mounts.set(node.dataDir, 'new');
}

async function waitingRules(): Promise<string[]> {
  return (await node.healer.assess())!.plan.waiting.map(({ rule }) => rule);
}

async function firstProblem(serves = true): Promise<Problem | undefined> {
  const { plan } = (await node.healer.assess())!;
  const member = { node: 'etcd2', dataDir: node.dataDir, waits: plan.waiting, healing: 'on' } as const;
  const cluster = { coordinator: 'coordinator', apply: '', hasQuorum: true, outage: '' };
  return diagnoseMember({ ...member, serves }, cluster)[0];
}

async function restartedTracker(): Promise<WalTracker> {
  const tracker = new WalTracker(node.host);
  await tracker.takeOver();
  return tracker;
}

async function followAfterRestart(): Promise<void> {
  await (await restartedTracker()).follow({
    pid: node.pid,
    dataDir: node.dataDir,
    memberId: testMemberId(2),
  });
}

describe.each<[string, () => void]>([
  ['a copy replaces the data directory', () => replaceWithCopy(node.dataDir)],
  ['a copy replaces the WAL directory', () => replaceWithCopy(walDir)],
  ['a copy replaces the database directory', () => replaceWithCopy(dirname(node.database))],
  ['a copy replaces the newest segment', () => replaceWithCopy(node.segment)],
  [
    'a symlink leads to a copy',
    () => {
      cpSync(node.dataDir, `${node.dataDir}.new`, { recursive: true });
      renameSync(node.dataDir, `${node.dataDir}.old`);
      symlinkSync(`${node.dataDir}.new`, node.dataDir);
    },
  ],
  ['an empty disk covers the data directory', mountEmptyDisk],
])('if %s while etcd runs', (_, hide) => {
  beforeEach(() => hide());

  it('the files are reported as hidden, also after a restart of the agent', async () => {
    expect(await firstProblem()).toMatchObject({ id: 'filesHidden', severity: 'critical' });
    expect(await (await restartedTracker()).openFiles.areDisplaced(node.dataDir, node.pid)).toBe(true);
  });

  it('etcd is neither stopped nor defragmented', async () => {
    const { host, healer, spec } = node;
    const refusal = 'no longer in its data directory';
    await expect(restartEtcd(host, { healer, onStart() {} }, spec)).rejects.toThrow(refusal);
    await expect(node.call('defrag.announce', { by: 'root', forMs: 1 })).rejects.toThrow(refusal);
    expect(await node.call('etcd.restart', { by: 'root', generation: 1, repair: true })).toMatchObject({
      restarted: false,
      guards: expect.arrayContaining([
        { guard: 'data', ok: false, reason: expect.stringContaining(refusal) },
      ]),
    });
    const assessment = await healer.assess();
    healer.lastAssessment = () => assessment;
    await revertMember(host, healer, {} as never, () => {});
    expect([node.service, node.pid, node.isRewritten]).toEqual(['active', 1, false]);
  });

  it('etcd does not restart unverified after a crash', async () => {
    await followAfterRestart();
    expect(await crashRestartBlocker(await etcdUnit(node.host, node.spec))).toBeDefined();
  });
});

it.each<[string, () => void]>([
  ['etcd writes', () => appendFileSync(node.segment, Buffer.alloc(8))],
  ['a defragmentation or a received snapshot replaces the database', () => replaceWithCopy(node.database)],
  [
    'etcd starts a segment and purges the previous one',
    () => {
      cpSync(node.segment, join(walDir, '0000000000000001-0000000000000009.wal'));
      rmSync(node.segment);
    },
  ],
  ['the data is deleted, which the agent repairs', () => rmSync(node.dataDir, { recursive: true })],
  [
    'the data is moved while etcd is stopped',
    () => {
      mountCopy();
      writeFile(node.paths.diskVerified);
      node.pid += 1;
    },
  ],
  [
    'the agent stops etcd and moves its data during the observation',
    () => {
      node.etcd.beforeRequest = () => {
        if (node.service === 'active') mountCopy();
        node.service = 'inactive';
      };
    },
  ],
])('nothing is hidden if %s', async (_, change) => {
  change();
  expect(await waitingRules()).not.toContain('filesHidden');
});

it('the WAL mark reveals the copy if etcd restarted while no agent was running', async () => {
  node.pid += 1;
  mountCopy();
  expect(await waitingRules()).toEqual(['filesHidden']);
});

it('the agent records nothing about the copy, and revokes the boot permit', async () => {
  const { host, paths } = node;
  const records = () => [paths.healing, paths.dataDirRecord, paths.diskVerified].map(readFile);
  const before = records();
  writeFile(bootPermitFile(paths));
  mountCopy();
  await node.runHealingLoop();
  await (await startReconciler(host, () => undefined)).close();
  expect(records()).toEqual(before);
  expect(existsSync(bootPermitFile(paths))).toBe(false);
});

it.each([
  ['a mounted copy', mountCopy],
  ['a copy on the same file system', () => replaceWithCopy(node.dataDir)],
])('the agent records nothing about %s if a shutdown stops etcd during the observation', async (_, hide) => {
  const before = readFile(node.paths.healing);
  hide();
  node.etcd.beforeRequest = () => {
    node.service = 'inactive';
  };
  const assessment = (await node.healer.assess())!;
  const { events, observationHistory } = node.healer;
  await new StateRecorder(node.host, events, observationHistory, {} as never).record(assessment);
  expect(readFile(node.paths.healing)).toBe(before);
  expect(planBootPermit(assessment.observed, assessment.plan)).not.toBe('grant');
});

it('once the files are back, the problem ends and etcd may restart after a crash', async () => {
  const verification = readFile(node.paths.diskVerified);
  replaceWithCopy(walDir);
  await followAfterRestart();
  putBack(walDir);
  await followAfterRestart();
  expect(readFile(node.paths.diskVerified)).toBe(verification);
  expect(await waitingRules()).not.toContain('filesHidden');
});

describe('the first step', () => {
  it('is a replacement, which accepts the new disk', async () => {
    mountCopy();
    expect((await firstProblem())?.action.command).toBe('coordinator member replace etcd2');
    node.facts = { order: { by: 'root' }, watchedMs: 3_600_000 };
    const { observed, plan } = (await node.healer.assess())!;
    expect(plan.decision?.step.kind).toBe('beginRepair');
    expect(JSON.stringify(plan)).not.toContain('do not stop');
    node.facts = { data: observed.data };
    await node.run(plan.decision!.step);
    expect((await node.host.heal.read()).fileSystem?.id).toBe('new');
  });

  it('uncovers the files if the quorum needs the member', async () => {
    mountCopy();
    node.facts = { cluster: { kind: 'unknown', why: 'no quorum', responding: 1 } };
    expect((await firstProblem())?.action.command).toBe(`umount ${node.dataDir}`);
  });

  it('uncovers the files if the mount would move into the quarantine', async () => {
    replaceWithCopy(walDir);
    node.mounts.set(walDir, 'new');
    expect((await firstProblem())?.action.command).toBe(`umount ${walDir}`);
  });

  it('uncovers the files below an empty disk, which an operator can accept instead', async () => {
    mountEmptyDisk();
    expect(await firstProblem()).toMatchObject({
      action: { command: `umount ${node.dataDir}` },
      alternatives: [{ command: 'coordinator node accept-disk etcd2' }],
    });
  });

  it('does not unmount anything after a lazy unmount', async () => {
    const fileSystem = { dataDir: node.dataDir, id: `${node.dataDir} ext4 old` };
    await node.host.heal.change((state) => ({ ...state, fileSystem }));
    renameSync(node.dataDir, `${node.dataDir}.old`);
    node.mounts.set(node.root, `${node.root} ext4 parent`);
    const problem = await firstProblem();
    expect(problem?.action.text).toContain('put the previous disk or directory back');
    expect(problem?.detail).toContain(fileSystem.id);
  });
});

it('without a quorum, a rolled-back member on another file system points to the previous disk before any other step', async () => {
  mountCopy();
  node.writeWal({ entries: ['a'] });
  node.stopCluster();
  await node.runHealingLoop();
  const waits = node.healer.lastAssessment()!.plan.waiting;
  const recovery = {
    kind: 'command',
    condition: null,
    hosts: [],
    command: 'recover',
    text: 'recover',
  } as const;
  const [problem] = diagnoseMember(
    { node: 'etcd2', dataDir: node.dataDir, waits, healing: 'on', serves: false },
    { coordinator: 'coordinator', apply: '', hasQuorum: false, outage: '', recovery },
  );
  expect(problem).toMatchObject({ id: 'diskRolledBack', action: { command: `umount ${node.dataDir}` } });
  expect(problem?.alternatives[0]?.text).toBe('only if the previous disk is lost: recover');
});

it('with a quorum, a rolled-back member on another file system is replaced only after an operator has accepted that disk', async () => {
  mountCopy();
  node.writeWal({ entries: ['a'] });
  node.service = 'conditionFailed';
  node.facts = { watchedMs: 3_600_000 };
  await node.runHealingLoop();
  expect(await node.host.heal.journal()).toBeUndefined();
  expect(await firstProblem(false)).toMatchObject({
    id: 'diskRolledBack',
    action: { command: `umount ${node.dataDir}` },
    alternatives: [{ command: 'coordinator node accept-disk etcd2' }],
  });
  await node.call('disk.accept', { by: 'root' });
  expect((await node.healer.assess())?.plan.decision?.rule).toBe('rejoinRolledBack');
});
