/** Plans the etcd upgrade to the version in `etcd.install`, before `apply` has stored the new topology. */

import { stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { requireAnswers } from '../../cluster/agents/optional-query.js';
import type { AgentConnections } from '../../cluster/link/connect.js';
import { openLocalFile } from '../../cluster/link/send-file.js';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import type { Topology } from '../../store/topology/read.js';
import type { ApplyObservation } from '../change/apply/apply-change.js';
import { readUpgradeFacts, type UpgradeObservation } from '../change/upgrade/observe.js';
import { planUpgrade } from '../change/upgrade/plan/plan-upgrade.js';
import type { UpgradeTarget } from '../change/upgrade/plan/upgrade-facts.js';
import { upgradeChange } from '../change/upgrade/upgrade.js';
import { openEtcdFile } from '../install-etcd/etcd-file.js';
import { fetchRelease } from '../install-etcd/fetch-release.js';
import { installRefusalFailure, stageEtcdFile } from '../install-etcd/install-on-nodes.js';
import { customBinaryRefusal } from '../install-etcd/plan/plan-install.js';
import { withoutNodes } from '../rolling/plan/next-member.js';
import type { PlannedUpgrade } from './plan/plan-stages.js';
import type { ConvergeRequest } from './request.js';

export function convergeUpgradeChange(
  context: CommandContext,
  { canary, disconnectClients, resume }: ConvergeRequest,
) {
  const snapshot = { file: undefined, from: undefined };
  return upgradeChange(context, { canary, snapshot, disconnectClients, resume });
}

interface Situation {
  readonly observed: ApplyObservation;
  /** The stored topology at the time of the upgrade. */
  readonly topology: Topology;
  /** The members that exist both now and at the time of the upgrade. */
  readonly members: readonly string[];
  readonly mayRehearse: boolean;
}

/** Returns no upgrade if the members already run the version in `etcd.install`. Throws Failure if a gate fails. */
export async function previewUpgrade(
  context: CommandContext,
  request: ConvergeRequest,
  { observed, topology, members, mayRehearse }: Situation,
): Promise<{ readonly upgrade?: PlannedUpgrade; readonly warnings: readonly string[] }> {
  const { install } = observed.target.etcd;
  const isMember = ({ nodeAddress }: AgentConnections['links' | 'failures'][number]) =>
    members.includes(nodeAddress.name);
  const connections = {
    links: observed.connections.links.filter(isMember),
    failures: observed.connections.failures.filter(isMember),
  };
  if (install === undefined || connections.links.length === 0) return { warnings: [] };
  const installations = await requireAnswers(connections.links, 'the installed etcd', (link) =>
    link.call('install.look', {}),
  );
  const installed = installations.flatMap(({ value: { etcd } }) =>
    etcd.kind === 'found' ? [etcd.version] : [],
  );
  const running = observed.live!.state.members.flatMap(({ node, version }) =>
    members.includes(node) ? (version ?? []) : [],
  );
  const versions = new Set([...installed, ...running, observed.record!.etcdVersion]);

  let known: UpgradeTarget | undefined;
  const warnings: string[] = [];
  if (install.from === 'release' && new Set([...versions, install.version]).size === 1) return { warnings };
  if (install.from !== 'package') {
    const hosts = installations.map(({ nodeAddress, value }) => ({ node: nodeAddress.name, ...value }));
    const file =
      install.from === 'release'
        ? await fetchRelease(context.progress, observed.cluster.state, install, hosts)
        : observed.etcdFile;
    const sha256 = file?.sha256 ?? install.sha256!;
    const name = install.from === 'file' ? install.file : file!.releaseName!;
    const active = hosts.find(({ installed }) => installed?.sha256 === sha256)?.installed;
    const refusal = installRefusalFailure(
      installations.flatMap(({ nodeAddress, value }) =>
        value.directory === null ? customBinaryRefusal(nodeAddress.name, value.etcd.path) : [],
      ),
    );
    if (active == null && refusal !== undefined) throw refusal;
    // Only running the binary reveals its version. A dry run must not upload it, so it relies on the file name.
    const text =
      active?.version ??
      (request.dryRun
        ? /^etcd-v(\d+\.\d+\.\d+)-linux/.exec(basename(name))?.[1]
        : await stage(context, { ...observed, etcdFile: file }, connections, sha256));
    if (active == null && request.dryRun)
      warnings.push(
        warning('harmless', `a dry run does not upload ${name}, so its etcd binary was not tested`),
      );
    if (text === undefined) return { upgrade: { kind: 'unknown', nodes: members, file: name }, warnings };
    versions.add(text);
    known = { version: parseEtcdVersion(text)!, sha256 };
  }
  if (versions.size === 1) return { warnings: [] };

  const stored = await openMaintenanceContext(context.stateDir);
  const maintenance = { ...stored, cluster: { ...stored.cluster, topology } };
  const facts = {
    ...onlyMembers(await readUpgradeFacts(context, { maintenance, connections }, undefined, known), members),
    // An earlier stage disables it.
    ...(observed.target.authentication === false && { authEnabled: false }),
  };
  const plan = planUpgrade(facts, request.canary, request.disconnectClients);
  if (plan.steps.length === 0) return { warnings: [] };
  const isOnHosts = !request.dryRun || known === undefined;
  if (mayRehearse && isOnHosts)
    warnings.push(...((await convergeUpgradeChange(context, request).rehearse!(plan, facts)) ?? []));
  else warnings.push(...plan.warnings);
  return { upgrade: { kind: 'planned', plan, target: facts.target }, warnings };
}

/** Unpacks the etcd file alongside the active etcd, as `upgrade` does before it prompts. Returns the version. */
async function stage(
  { progress }: CommandContext,
  { etcdFile, cluster }: ApplyObservation,
  { links }: AgentConnections,
  sha256: string,
): Promise<string> {
  const file =
    etcdFile === undefined
      ? await openEtcdFile(cluster.state, sha256)
      : await openLocalFile(etcdFile.path, { sha256, bytes: (await stat(etcdFile.path)).size });
  return progress.phase('Upload etcd to the hosts', (report) => stageEtcdFile(file, links, report));
}

/** Leaves out the members that `apply` removes before the upgrade starts. */
function onlyMembers(facts: UpgradeObservation, members: readonly string[]): UpgradeObservation {
  const gone = facts.state.members.filter(({ node }) => !members.includes(node));
  const stays = ({ id }: { readonly id: string }) => !gone.some(({ memberId }) => memberId === id);
  return {
    ...facts,
    state: withoutNodes(
      facts.state,
      gone.map(({ node }) => node),
    ),
    members: facts.members.map(({ storedMembers: stored, ...member }) => ({
      ...member,
      storedMembers: stored.kind === 'read' ? { ...stored, rows: stored.rows.filter(stays) } : stored,
    })),
  };
}
