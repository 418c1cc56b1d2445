/** The tests that all layouts share. Each function registers the next tests of a suite. */
import { afterAll, afterEach, expect, test } from 'vitest';
import { pollUntil } from '../lab/commands.js';
import type { LabHost } from '../lab/host.js';
import type { AdoptionFixture } from './adoption.js';
import { inspectAndInit, installAgents } from './agents.js';
import type { ClusterLayout } from './layout.js';

export const etcdPids = ({ lab }: AdoptionFixture) =>
  lab.onAll(async (host) =>
    (await memberProcesses(host, 'pid')).map((line) => Number.parseInt(line, 10)).join('\n'),
  );

/** Builds the cluster. After every test of the suite, checks that no write has failed permanently or was lost. */
export function startsCluster(adoption: AdoptionFixture, layout: ClusterLayout): void {
  afterEach(async ({ task }) => {
    if (task.result?.state === 'pass') await adoption.writer.verify();
  });
  afterAll(() => adoption.writer?.close());
  test('the cluster runs without agents, and an application writes to it', () => adoption.start(layout));
}

/** `findings` maps IDs to the number of such findings. */
export function installsAgents(
  adoption: AdoptionFixture,
  findings: Readonly<Record<string, number>>,
  steps = {
    prepare: () => inspectAndInit(adoption.lab, adoption.cluster.admin),
    install: () => installAgents(adoption.lab),
  },
): void {
  test('installing the agents and inspecting the hosts leaves etcd untouched', async () => {
    await steps.prepare();
    // The package creates the etcd user if the host has none.
    const withoutAccounts = (lines: readonly string[]) =>
      lines.filter((line) => !/ \/etc\/(passwd|g?shadow|group)/.test(line));
    const [before, pids] = await Promise.all([adoption.footprint(), etcdPids(adoption)]);
    await steps.install();
    const { stdout } = await adoption.operator.run(adoption.adopt('inspect', '-o', 'json'));
    const found = (JSON.parse(stdout) as { findings: { id: string }[] }).findings;
    for (const [id, count] of Object.entries({ ...findings, fileChanged: 0, hostNotInspected: 0 }))
      expect(
        found.filter((each) => each.id === id),
        id,
      ).toHaveLength(count);
    adoption.footprintBeforeTakeover = await adoption.footprint();
    expect(withoutAccounts(adoption.footprintBeforeTakeover)).toEqual(withoutAccounts(before));
    expect(await etcdPids(adoption)).toEqual(pids);
  });
}

export function adoptsAndRevertsOneNode(
  adoption: AdoptionFixture,
  host: LabHost,
  whileTaken = async () => {},
): void {
  test('adopting one node and undoing the adoption restores its units, configuration, file modes and owners', async () => {
    const node = adoption.nodeOf(host);
    await adoption.expect(0, ...adoption.adopt('take', node, '--yes'));
    const changed = (await adoption.footprint()).filter(
      (line) => !adoption.footprintBeforeTakeover.includes(line),
    );
    expect(new Set(changed.map((line) => line.split(':')[0]))).toEqual(new Set([host.name]));
    await expectManaged(host);
    await adoption.writer.verify();
    await whileTaken();
    await adoption.expect(0, ...adoption.adopt('undo', node, '--yes'));
    await expectNotTakenOver(adoption);
  });
}

export function adoptsAllAndFinishes(
  adoption: AdoptionFixture,
  run = (command: 'take' | 'finish'): Promise<unknown> =>
    adoption.expect(0, ...(command === 'take' ? adoption.adopt('take') : ['adopt', 'finish']), '--yes'),
): void {
  test('all nodes are adopted, and the members keep their IDs and names', async () => {
    await adoption.writer.expectStreamsSurvive(() => run('take'));
    await adoption.lab.onAll(expectManaged);
    expect(await adoption.members()).toEqual(adoption.original);
  });

  test('upgrades and configuration changes are refused until the adoption is finished, and undoing it is refused afterward', async () => {
    const pids = await etcdPids(adoption);
    for (const command of ['upgrade --yes', 'certs rotate-ca --yes', 'apply -f cluster.adopted.yaml --yes'])
      expect((await adoption.expect(6, ...command.split(' '))).stderr).toContain('adopt finish');
    await run('finish');
    const { stdout } = await adoption.expect(0, 'backup', 'init');
    const [, recoveryFile] = /^(\S+) is already the recovery file/m.exec(stdout)!;
    await adoption.expect(0, 'backup', 'verify', '--recovery-file', recoveryFile!);
    await adoption.expect(6, ...adoption.adopt('undo', '--yes'));
    await adoption.healthy();
    expect(await etcdPids(adoption)).toEqual(pids);
  });
}

export function repairsWipedMember(adoption: AdoptionFixture, host: LabHost): void {
  test('after adoption, a member whose data is deleted is replaced automatically', async () => {
    const before = await adoption.members();
    const at = adoption.lab.hosts.indexOf(host);
    const wipe =
      'pid=$(systemctl show --value -p MainPID etcd); kill -STOP $pid; rm -rf "$@"; kill -KILL $pid';
    await host.must('sh', '-ec', wipe, 'sh', ...adoption.cluster.dataDirs);
    await pollUntil('a new member on the wiped host', 180_000, async () => {
      const member = (await adoption.members().catch(() => []))[at];
      const isNew = member?.name === before[at]!.name && member.id !== before[at]!.id;
      return isNew ? { value: true } : { notYet: await host.must('journalctl', '-n', '20', '--no-pager') };
    });
    await adoption.healthy();
    expect((await adoption.members()).toSpliced(at, 1)).toEqual(before.toSpliced(at, 1));
  });
}

/** Deletes the files that `status` reports. Only the items in `remaining` may be left to harden. */
export async function deleteCaKeys(
  adoption: AdoptionFixture,
  path: string,
  remaining: string[] = [],
): Promise<void> {
  const { hardening } = await adoption.healthy();
  expect(hardening).toMatchObject([
    { id: 'caKeyOnHost', what: expect.stringContaining(path) },
    ...remaining.map((id) => ({ id })),
  ]);
  await adoption.lab.onAll((host) => host.must('rm', '-f', path));
  expect(await adoption.hardeningLeft()).toEqual(remaining);
}

export async function expectNotTakenOver(adoption: AdoptionFixture): Promise<void> {
  expect(await adoption.footprint()).toEqual(adoption.footprintBeforeTakeover);
  expect(await adoption.members()).toEqual(adoption.original);
}

/** Lists a field and the unit of each etcd, except one that tests a scheduled snapshot. */
export async function memberProcesses(host: LabHost, field = 'user'): Promise<string[]> {
  const lines = (await host.must('ps', '-C', 'etcd', '-o', `${field}=,unit=`)).split('\n');
  return lines.filter((line) => !line.includes('etcd-temporary-'));
}

/** Checks that exactly one etcd runs, as the etcd user and under the agent's drop-in. */
export async function expectManaged(host: LabHost): Promise<void> {
  expect(await memberProcesses(host)).toEqual([expect.stringMatching(/^etcd +etcd\.service$/)]);
  expect(await host.must('systemctl', 'show', '-p', 'DropInPaths', 'etcd')).toContain('zz-etcd-agent.conf');
}
