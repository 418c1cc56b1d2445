/** Validates and rehearses the changes to a running cluster, using the planners of the individual operations. */

import { refusalAdvice } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { dependentUnitWarnings } from '../../cluster/agents/plan/dependents.js';
import { queryDependentUnits } from '../../cluster/agents/query-dependents.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { parseWithStoredFiles } from '../../cluster/record/open-cluster.js';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { areSpecsPublished } from '../../cluster/specs/publish-specs.js';
import { interruptedChange } from '../../store/audit/audit-log.js';
import { loggedActions } from '../../store/audit/logged-actions.js';
import { isInstallSourceChange, needsRestart } from '../../store/topology/changes/change-rules.js';
import {
  addedNodes,
  diffTopologiesByNodeName,
  droppedNodes,
  formatDifference,
} from '../../store/topology/changes/differences.js';
import {
  addNodesToYaml,
  preserveRetentionNotation,
  removeNodesFromYaml,
} from '../../store/topology/changes/edit.js';
import { refuseNewHazards } from '../../store/topology/hazards.js';
import { dnsNamesOf, nodeAddressesOf } from '../../store/topology/node-addresses.js';
import { type ParsedTopology, parseTopology, type Topology } from '../../store/topology/read.js';
import { isUploadedSource } from '../../store/topology/schema/install-settings.js';
import { previewAuthentication } from '../change/apply/apply-authentication.js';
import { applyChange } from '../change/apply/apply-change.js';
import { refuseDisallowedChanges } from '../change/apply/plan/refuse-changes.js';
import { readdressChange, readdressMsMax } from '../change/readdress/readdress-change.js';
import { checkNameResolution } from '../rehearsal/check-names.js';
import { deferredRemovalWarnings } from '../rolling/plan/closing-endpoints.js';
import type { ResourceScope } from '../runner/change.js';
import type { StoredCluster } from './inspect-hosts.js';
import {
  applyPlanHasWork,
  planNodeAdditions,
  withUpdatedAgents,
  withUpgradedEtcd,
} from './plan/plan-applies.js';
import type { ConvergeFacts } from './plan/plan-stages.js';
import { previewUpgrade } from './preview-upgrade.js';
import type { ConvergeRequest } from './request.js';

export type ConvergePreview = Omit<ConvergeFacts, 'target' | 'desired' | 'removed' | 'lifecycle' | 'hosts'>;

export async function previewRunningCluster(
  context: CommandContext,
  scope: ResourceScope,
  request: ConvergeRequest,
  { cluster, record }: StoredCluster & { readonly record: object },
  { hosts, recoveryFile }: Pick<ConvergeFacts, 'hosts' | 'recoveryFile'>,
): Promise<ConvergePreview> {
  const { file, canary, resume } = request;
  const { topology: target } = request.reading;
  const changes = diffTopologiesByNodeName(cluster.topology, target);
  const added = addedNodes(changes);
  const inFile = (node: string) => target.nodes.some(({ name }) => name === node);
  const lost = hosts.filter(({ replaces }) => replaces).map(({ node }) => node);
  // `apply` ignores a node that has no member, so it is marked only afterward. That lets the others restart first.
  const lostMembers = record.members.filter(
    ({ name }) => lost.includes(name) && !record.unwanted.includes(name),
  );
  const replaces = [
    ...record.replaces,
    ...lostMembers.map(({ name, memberId }) => ({ node: name, memberId })),
  ];
  const replacing = replaces.map(({ node }) => node).filter(inFile);
  if (replacing.length > 0 && changes.some((each) => needsRestart(each) || isInstallSourceChange(each))) {
    const reading = await withStoredSettings(cluster, request);
    const deferred = diffTopologiesByNodeName(reading.topology, target);
    refuseDisallowedChanges(deferred, record, { file, leaving: [] });
    refuseNewHazards(file, target, cluster.topology);
    const preview = await previewRunningCluster(
      context,
      scope,
      { ...request, reading, canary: undefined },
      { cluster, record },
      { hosts, recoveryFile },
    );
    return { ...preview, deferred: deferred.map(formatDifference) };
  }
  const enrolling = hosts
    .filter(({ steps }) => steps.some(({ kind }) => kind === 'token'))
    .map(({ node }) => node);
  const joining = [...new Set([...added, ...replacing, ...enrolling])];
  const updated = hosts
    .filter(({ node, steps }) => steps.length > 0 && !joining.includes(node))
    .map(({ node }) => node);

  const remove = [...new Set([...request.remove, ...(record.leaving ?? []).filter((node) => !inFile(node))])];
  const reading =
    added.length === 0
      ? request.reading
      : await beforeAdditions(context, request, added, droppedNodes(changes));
  const stays = (node: string) => reading.topology.nodes.some(({ name }) => name === node);
  const first = {
    file,
    canary,
    noRestart: false,
    disconnectClients: request.disconnectClients,
    remove: remove.filter((node) => inFile(node) || !stays(node)),
    restartsPending: replacing.length === 0,
  };
  const change = applyChange(context, first, async () => reading, resume, request.reading);
  const createsKey = recoveryFile !== undefined;
  // The agents can test the bucket only with the key, so the `apply` stage does that.
  const observed = { ...(await change.observe(scope)), ...(createsKey && { uploads: undefined }) };
  // A restart would activate a newly installed etcd package without the upgrade checks, so that upgrade comes first.
  const isUpgradeFirst =
    target.etcd.install?.from === 'package' && !isUploadedSource(cluster.topology.etcd.install);
  const live = withUpdatedAgents(observed.live!, updated);
  const expected = {
    ...observed,
    record: { ...observed.record!, replaces },
    live: isUpgradeFirst ? withUpgradedEtcd(live) : live,
  };
  const plan = change.plan(expected);
  if (plan.kind !== 'live') {
    if (joining.length === 0 && !changes.some(isInstallSourceChange))
      return previewReaddress(context, scope, request);
    throw new Failure({
      exit: 'refused',
      what: 'the cluster must be restarted at its new addresses, which cannot be combined with new nodes or another etcd version',
      next: `change only the addresses in ${file} and apply it, then make the other changes`,
    });
  }
  const { topology: final } = preserveRetentionNotation(observed.target, request.reading);
  const second = { ...first, remove, canary: undefined, restartsPending: false };
  const additions =
    added.length === 0
      ? undefined
      : { request: second, reading: request.reading, plan: planNodeAdditions(second, expected, plan, final) };
  const rebuilt = plan.rebuilt.find(({ name }) => !joining.includes(name));
  if (rebuilt !== undefined)
    throw new Failure({
      ...(hosts.find(({ node }) => node === rebuilt.name)?.notReplaced?.parts ??
        refusalAdvice.hostReinstalled({ node: rebuilt.name })),
      exit: 'refused',
      what: `the host at the new address of ${rebuilt.name} does not have that node's identity`,
    });

  // An agent that is not running yet cannot test the change. Each stage rehearses again before it acts.
  const mayRehearse = updated.every((node) => live.agents.has(node));
  const arriving = nodeAddressesOf(target).filter(({ name }) => added.includes(name));
  if (mayRehearse && dnsNamesOf(arriving).length > 0)
    await checkNameResolution(context.stateDir, observed.connections.links, arriving);
  const rehearsed =
    (mayRehearse && applyPlanHasWork(plan, observed) && (await change.rehearse!(plan, observed))) || [];
  const { upgrade, warnings } = await previewUpgrade(context, request, {
    observed,
    topology: isUpgradeFirst ? cluster.topology : reading.topology,
    members: live.state.members
      .map(({ node }) => node)
      .filter((node) => (isUpgradeFirst || stays(node)) && !replacing.includes(node)),
    mayRehearse,
  });

  const authentication = await previewAuthentication(context, scope, {
    observed,
    disconnectClients: request.disconnectClients,
    addsMembers: joining.length > 0,
    upgradedTo: upgrade?.kind === 'planned' ? upgrade.target.version.text : undefined,
  });

  // `bootstrap` and `upgrade` send the specs themselves.
  const interrupted = (await interruptedChange(cluster.state))?.action;
  const isUnfinished =
    interrupted === loggedActions.apply ||
    (joining.length === 0 &&
      upgrade === undefined &&
      !(await areSpecsPublished(cluster, record, observed.connections)));
  const last = additions?.plan ?? plan;
  const leaving = last.kind === 'live' ? last.leaving : [];
  const removed = [...plan.removeFirst, ...plan.removeLast, ...leaving];
  const stopsEtcd = upgrade !== undefined || plan.restarts.length + removed.length > 0;
  return {
    joining,
    lostMembers: lostMembers.map(({ name }) => name),
    settings:
      applyPlanHasWork(plan, observed) || isUnfinished || createsKey
        ? { request: first, reading, plan }
        : undefined,
    upgrade,
    isUpgradeFirst,
    authentication,
    additions,
    leaving,
    resumesBootstrap: interrupted === loggedActions.bootstrap,
    warnings: [
      ...rehearsed,
      ...warnings,
      ...(authentication?.kind === 'planned' ? authentication.warnings : []),
      ...(stopsEtcd
        ? dependentUnitWarnings(
            await queryDependentUnits(observed.connections.links),
            removed,
            request.disconnectClients,
          )
        : []),
      ...observed.clientNotes,
      ...(leaving.length > 0 && observed.endpointUsers !== undefined
        ? deferredRemovalWarnings(observed.endpointUsers, nodeAddressesOf(target), request.disconnectClients)
        : []),
    ],
  };
}

/**
 * Returns the target topology without the new nodes. Healthy members that are being replaced stay in it, so that the
 * cluster does not shrink before it grows.
 */
async function beforeAdditions(
  { stateDir }: CommandContext,
  { file, reading: { topology, sources } }: ConvergeRequest,
  added: readonly string[],
  dropped: readonly string[],
): Promise<ParsedTopology> {
  const { cluster, observe } = await openMaintenanceContext(stateDir);
  const members = dropped.length === 0 ? [] : (await observe()).members;
  const kept = dropped.filter((name) => members.some(({ node, healthy }) => node === name && healthy));
  const text = addNodesToYaml(
    cluster.topology,
    kept,
    removeNodesFromYaml(topology, added, sources.get('cluster.yaml')!),
  );
  return parseTopology(text, `${file} (without the new nodes)`, (name) => sources.get(name)!);
}

/** Returns the stored topology with the file's nodes. */
async function withStoredSettings(
  { state, topology }: Cluster,
  { reading: { topology: target } }: ConvergeRequest,
): Promise<ParsedTopology> {
  const namesOf = ({ nodes }: Topology) => nodes.map(({ name }) => name);
  const emptied = removeNodesFromYaml(topology, namesOf(topology), (await state.text('cluster.yaml'))!);
  return parseWithStoredFiles(state, addNodesToYaml(target, namesOf(target), emptied));
}

async function previewReaddress(
  context: CommandContext,
  scope: ResourceScope,
  { reading, resume }: ConvergeRequest,
): Promise<ConvergePreview> {
  const change = readdressChange(context, { reading, resume, timeoutMs: readdressMsMax });
  const observed = await change.observe(scope);
  const plan = change.plan(observed);
  const warnings = [
    ...((await change.rehearse!(plan, observed)) ?? []),
    ...dependentUnitWarnings(await queryDependentUnits(observed.connections.links)),
    ...observed.clientNotes,
  ];
  return { joining: [], readdress: { steps: plan.steps, isResumed: false }, warnings };
}
