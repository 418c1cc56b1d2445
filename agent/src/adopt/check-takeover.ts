/** Checks the conditions for a takeover that only the host can see. Changes nothing. */
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { firstForbiddenDirectory, unitRelations } from '@etcd-agent/platform';
import { Fault, type RunningEtcd, type TakeoverCheck } from '@etcd-agent/protocol';
import { type AgentHost, etcdAccount } from '../host/agent-host.js';
import { binaryVersionAt } from '../member/binary/etcd-binary.js';
import { unmountedWalDisk } from '../member/data/file-systems.js';
import { walPathOf } from '../member/data/wal-links.js';
import { inspectHost } from '../member/inspect/inspect-host.js';
import { findBinary, previousBinary } from './binary.js';
import { findForceNewCluster } from './force-new-cluster.js';
import { goRuntimeWarnings } from './go-runtime.js';
import type { PreviousLauncher } from './journal.js';
import { managedMemberProblems, previousSpec } from './managed-member.js';
import type { PreviousEtcd } from './switch-over.js';
import { type AdoptionSystem, managedUnitName } from './system.js';
import { conflictingDropIns } from './unit-files.js';

type Problem = TakeoverCheck['problems'][number];

export interface DiscoveredEtcd extends PreviousEtcd {
  readonly running: RunningEtcd;
  readonly dataDir: string;
}

/** Finds the process of this member. Throws a Fault if it is not running, or if the agent could not stop it. */
export async function findMember(host: AgentHost, memberId: string): Promise<DiscoveredEtcd> {
  const running = (await inspectHost(host)).etcds.find(({ wal }) => wal?.memberId === memberId);
  if (running === undefined || running.dataDir === null)
    throw new Fault('refused', `member ${memberId} is not running on this host`, 'coordinator adopt inspect');
  const launcher = await launcherOf(host, running);
  if (launcher === undefined)
    throw new Fault(
      'refused',
      `etcd (PID ${running.pid}) is not started by a systemd unit or a static pod`,
      'run this member from a systemd unit, then run the same command again',
    );
  return { running, pid: running.pid, launcher, dataDir: running.dataDir.path, walDir: running.wal!.path };
}

async function launcherOf(
  { services }: AgentHost,
  { launcher, pid }: RunningEtcd,
): Promise<PreviousLauncher | undefined> {
  if (services.kind === 'process') {
    const state = await services.observe();
    return 'pid' in state && state.pid === pid ? { kind: 'unit', name: managedUnitName } : undefined;
  }
  if (launcher.kind === 'staticPod') return { kind: 'staticPod', manifest: launcher.manifest };
  return launcher.kind === 'unit' ? launcher : undefined;
}

export async function checkTakeover(
  host: AgentHost,
  { unitDirectory }: AdoptionSystem,
  found: DiscoveredEtcd,
  version: string,
): Promise<TakeoverCheck> {
  const walDisk = dirname(found.walDir);
  const [problems, binary, dropIns, sharedDisk] = await Promise.all([
    Promise.all([unitProblems(host, found), binaryProblems(host, found, version), dataProblems(host, found)]),
    findBinary(host, found.running, version),
    unitDirectory === undefined ? [] : conflictingDropIns(host.files, unitDirectory),
    unmountedWalDisk(host, { dataDir: found.dataDir, walDir: walDisk }),
  ]);
  const previous = await previousSpec(host);
  if (previous !== undefined)
    return {
      problems: [...problems.flat(), ...(await managedMemberProblems(host, previous))],
      warnings: [],
      hasBinary: binary !== undefined,
      walDisk: previous.etcd.walDir ?? null,
      previous,
    };
  return {
    problems: [...problems.flat(), ...(await rollbackProblems(host, { unitDirectory }, found))],
    warnings: [
      ...dropIns.map((path) => `${path} conflicts with the agent's drop-in and is moved aside`),
      ...(await goRuntimeWarnings(host.files, found.running.files, dropIns)),
    ],
    hasBinary: binary !== undefined,
    walDisk: sharedDisk === undefined ? walDisk : null,
  };
}

async function rollbackProblems(
  host: AgentHost,
  system: Pick<AdoptionSystem, 'unitDirectory'>,
  { launcher, running }: DiscoveredEtcd,
): Promise<Problem[]> {
  const startFiles = running.files.map(({ path }) => path);
  const path = await findForceNewCluster(host, system, { launcher, saved: [] }, startFiles);
  if (path === undefined) return [];
  return [
    {
      why: `${path} enables force-new-cluster, so a rollback or adopt undo would split the cluster`,
      fix: `remove force-new-cluster from ${path}, and run systemctl daemon-reload`,
    },
  ];
}

async function unitProblems(
  { services }: AgentHost,
  { launcher, pid, running }: DiscoveredEtcd,
): Promise<Problem[]> {
  if (launcher.kind !== 'unit' || services.kind !== 'systemd') return [];
  const { name } = launcher;
  const { mainPid = 0, dependents = [] } = (await unitRelations(name)) ?? {};
  // Stopping a unit such as cron.service or supervisor.service would stop much more than etcd.
  const isDedicated = mainPid === pid || (await isShellParent(mainPid, pid));
  const isTransient = running.files.some(({ path }) => path.startsWith('/run/systemd/transient/'));
  if (!isDedicated || isTransient)
    return [
      {
        why: isTransient ? `${name} is a transient unit` : `etcd is not the main process of ${name}`,
        fix: 'run this member from a systemd unit file of its own',
      },
    ];
  if (name === managedUnitName) return [];
  return dependents.map((dependent) => ({
    why: `${dependent} depends on ${name}, which is masked and replaced by ${managedUnitName}`,
    fix: `in ${dependent}, replace Requires=, BindsTo= or PartOf=${name} with Wants=${managedUnitName}, and run systemctl daemon-reload`,
  }));
}

async function isShellParent(parent: number, pid: number): Promise<boolean> {
  const read = (of: number) => readFile(`/proc/${of}/status`, 'utf8').catch(() => '');
  const [own, parents] = await Promise.all([read(pid), read(parent)]);
  return own.includes(`\nPPid:\t${parent}\n`) && /^Name:\t((ba|da)?sh|.*etcd.*)$/m.test(parents);
}

async function binaryProblems(
  host: AgentHost,
  { running }: DiscoveredEtcd,
  version: string,
): Promise<Problem[]> {
  const path = await previousBinary(host, running);
  const onDisk = path === undefined ? undefined : await binaryVersionAt(host, path);
  if (onDisk === undefined || onDisk === version) return [];
  const why = `${path} is etcd ${onDisk}, but ${version} is running, so a restart would change the version`;
  return [{ why, fix: 'finish the upgrade by restarting the members one at a time' }];
}

async function dataProblems(
  host: AgentHost,
  { dataDir, walDir, running }: DiscoveredEtcd,
): Promise<Problem[]> {
  const { files, services } = host;
  const account = await etcdAccount(host);
  // The agent creates the default account itself.
  if (account.kind === 'missing' && account.name !== 'etcd')
    return [
      { why: `there is no user ${account.name}`, fix: `run useradd --system --user-group ${account.name}` },
    ];
  const [inside, used] = await Promise.all([files.stat(walPathOf(dataDir)), files.stat(walDir)]);
  if (inside.kind !== 'missing' && !('ino' in inside && 'ino' in used && inside.ino === used.ino))
    return [
      {
        why: `${walPathOf(dataDir)} exists, but etcd uses the WAL in ${walDir}`,
        fix: 'move the unused WAL aside',
      },
    ];
  if (account.kind !== 'account' || running.user === account.name) return [];
  const parents = [dataDir, ...(walDir.startsWith(`${dataDir}/`) ? [] : [walDir])].map((path) =>
    dirname(path),
  );
  const closed = await firstForbiddenDirectory({ ...account, by: services.kind }, parents);
  return closed === undefined
    ? []
    : [
        {
          why: `user ${account.name}, which will run etcd, cannot enter ${closed}`,
          fix: `run chmod o+x ${closed}`,
        },
      ];
}
