/** Collects the input for `planConvergeStages`, and validates as much of the request as is possible before any change. */

import { join } from 'node:path';
import { checkCompactionSettings, harmfulSettings, parseEtcdVersion } from '@etcd-agent/etcd';
import { linuxFiles } from '@etcd-agent/platform';
import { applyCommand } from '../../base/advice/apply-commands.js';
import { withNextStep } from '../../base/advice/next-step.js';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { checkFirstAuthentication } from '../../cluster/auth/plan/authentication.js';
import { openCluster, readClusterRecord } from '../../cluster/record/open-cluster.js';
import { refuseDuringRestore } from '../../cluster/record/unfinished-restore.js';
import { refuseDestroyedCluster } from '../../store/state/destruction.js';
import { leftoverStateFiles } from '../../store/state/leftovers.js';
import { isDefaultStateDir } from '../../store/state/state-dir.js';
import { findOtherAccountState } from '../../store/state/state-owner.js';
import { changesMembers } from '../../store/topology/changes/change-rules.js';
import { refuseOtherCluster } from '../../store/topology/other-cluster.js';
import { applyChange } from '../change/apply/apply-change.js';
import { isReaddressingTo } from '../change/readdress/readdress-change.js';
import { checkEtcdFile } from '../install-etcd/etcd-file.js';
import { previewRunOptions, withResourceScope } from '../runner/run-stages.js';
import { userSuppliedCaProblems } from '../security/certificates/rehearse-locally.js';
import { bootstrap } from '../setup/bootstrap/run.js';
import { inspectHosts, isRemovedNode, type SkippedHost, type StoredCluster } from './inspect-hosts.js';
import type { ConvergeFacts } from './plan/plan-stages.js';
import { previewBackupKey } from './preview-backup-key.js';
import { previewRelease } from './preview-release.js';
import { type ConvergePreview, previewRunningCluster } from './preview-running.js';
import type { ConvergeRequest } from './request.js';

export async function observeConverge(
  context: CommandContext,
  request: ConvergeRequest,
): Promise<ConvergeFacts> {
  const { stateDir } = context;
  const { topology: target } = request.reading;
  const stored = await readStored(stateDir);
  const record = stored?.record;
  const { targets } = request;
  const describeNodes = (hosts: ConvergeFacts['hosts']) => {
    const isReplaced = (name: string) => hosts.some(({ node, replaces }) => node === name && replaces);
    const listed = targets.map(({ nodeAddress }) => nodeAddress);
    const removed = listed.filter(({ name }) => isRemovedNode(stored, name) && !isReplaced(name));
    return {
      target,
      hosts,
      desired: listed.filter((node) => !removed.includes(node)),
      removed: removed.map(({ name }) => name),
    };
  };
  if (stored !== undefined && (await isReaddressingTo(stateDir, target))) {
    const readdress = { steps: ['finish restarting the cluster at the new addresses'], isResumed: true };
    return { ...describeNodes([]), lifecycle: 'running', joining: [], readdress, warnings: [] };
  }
  if (stored !== undefined) await refuseDuringRestore(stored.cluster.state, record);
  if (record?.resetting === true)
    throw new Failure({
      exit: 'refused',
      what: 'a bootstrap reset is in progress',
      ...refusalAdvice.resetInProgress(),
    });

  // Under another name, the file describes another cluster, so the problems of its hosts would mislead.
  if (stored !== undefined) refuseOtherCluster(stored.cluster.topology, target, request.file);

  const recoveryFile = await previewBackupKey(context, request, stored);
  let facts: ConvergeFacts & { readonly notUpdated: readonly SkippedHost[] };
  if (stored !== undefined && record?.completedAt !== undefined) {
    const { hosts, notUpdated } = await inspectHosts(context, request, targets, stored);
    const preview = await withResourceScope(context, (scope) =>
      previewRunningCluster(context, scope, request, { ...stored, record }, { hosts, recoveryFile }),
    );
    facts = { ...describeNodes(hosts), lifecycle: 'running', recoveryFile, notUpdated, ...preview };
  } else {
    refuseBadFirstTopology(request);
    const preview = await (stored === undefined
      ? previewInit(context, request)
      : previewStore(context, request));
    const { hosts, notUpdated } = await inspectHosts(context, request, targets, stored).catch(
      async (error: unknown) => {
        throw stored === undefined ? await withOtherAccountAdvice(stateDir, error) : error;
      },
    );
    facts = {
      ...describeNodes(hosts),
      lifecycle: stored === undefined ? 'noState' : 'initialized',
      recoveryFile,
      notUpdated,
      ...preview,
    };
  }
  await previewRelease(context.progress, stored?.cluster.state, target, facts.hosts);
  const warnings = [...facts.warnings, ...(await previewBootstrap(context, facts))];
  const skippedKey = facts.authentication?.kind === 'skipped' ? [facts.authentication.why] : [];
  return {
    ...facts,
    warnings,
    skipped: [...describeSkippedNodes(facts), ...describeSkippedUpdates(facts.notUpdated), ...skippedKey],
  };
}

/** A forgotten or unnecessary sudo selects an empty state directory, so the cluster's own hosts look foreign. */
async function withOtherAccountAdvice(stateDir: string, error: unknown): Promise<unknown> {
  const other = isDefaultStateDir(stateDir) ? await findOtherAccountState() : undefined;
  if (other === undefined || !(error instanceof Failure)) return error;
  const next = [`${other.cause}; to use it: ${other.next}`, error.parts.next ?? []].flat().join('\n');
  return new Failure({ ...error.parts, next }, { cause: error });
}

function describeSkippedNodes({ removed, hosts }: ConvergeFacts): string[] {
  const declined = hosts.flatMap(({ node, notReplaced }) =>
    notReplaced ? [{ node, ...notReplaced.parts }] : [],
  );
  return [
    ...removed
      .filter((name) => !declined.some(({ node }) => node === name))
      .map(
        (name) =>
          `the member on ${name} was removed, and stays removed until you run ${coordinator()} member replace ${name}, or until a new host answers over ssh at its address`,
      ),
    ...declined.map(({ node, what, cause = what, next = [] }) =>
      withNextStep(`${node} is not replaced: ${cause}`, [next].flat().join('\n')),
    ),
  ];
}

function describeSkippedUpdates(skipped: readonly SkippedHost[]): string[] {
  const reasonOf = ({ failure: { parts } }: SkippedHost) =>
    parts.next === undefined ? parts.what : withNextStep(parts.what, parts.next);
  return [...Map.groupBy(skipped, reasonOf)].map(
    ([reason, hosts]) =>
      `etcd-agent is not updated on ${hosts.map(({ node }) => node).join(', ')}: ${reason}`,
  );
}

async function readStored(stateDir: string): Promise<StoredCluster | undefined> {
  if ((await linuxFiles.stat(join(stateDir, 'cluster.yaml'))).kind === 'missing') return undefined;
  const cluster = await openCluster(stateDir);
  await refuseDestroyedCluster(cluster.state);
  return { cluster, record: await readClusterRecord(cluster.state) };
}

/** Rejects what `bootstrap` would reject only after the CAs and agents exist, and options that need running members. */
function refuseBadFirstTopology({ file, reading: { topology }, remove }: ConvergeRequest): void {
  if (remove.length > 0)
    throw new Failure({
      exit: 'usage',
      what: `cannot remove ${remove.join(', ')}: this state directory has no running cluster`,
      ...refusalAdvice.unknownCluster(),
    });
  const where = [...checkCompactionSettings(topology.etcd), ...harmfulSettings(topology.etcd)];
  if (where.length > 0)
    throw new Failure({
      exit: 'usage',
      what: `${file} is invalid`,
      where,
      ...refusalAdvice.topologyWrong({ file }),
    });
  const { install } = topology.etcd;
  if (install?.from === 'release') checkFirstAuthentication(topology, parseEtcdVersion(install.version));
}

async function previewInit(
  { stateDir }: CommandContext,
  { file, reading: { topology } }: ConvergeRequest,
): Promise<ConvergePreview> {
  await leftoverStateFiles(stateDir);
  const { install } = topology.etcd;
  if (install?.from === 'file') await checkEtcdFile(file, install);
  return {
    joining: topology.nodes.map(({ name }) => name),
    warnings: userSuppliedCaProblems(topology).map((note) => warning('requested', note)),
  };
}

/** Plans to store the topology of a cluster whose bootstrap has not completed. */
function previewStore(
  context: CommandContext,
  { file, reading, resume }: ConvergeRequest,
): Promise<ConvergePreview> {
  const request = { file, remove: [], noRestart: false, canary: undefined, restartsPending: false };
  const change = applyChange(context, request, async () => reading, resume);
  return withResourceScope(context, async (scope) => {
    const observed = await change.observe(scope);
    const plan = change.plan(observed);
    if (observed.record !== undefined && changesMembers(plan.changes))
      throw new Failure({
        exit: 'refused',
        what: `${file} differs from the topology of an unfinished bootstrap`,
        next: `restore the previous ${file}, or start over: ${applyCommand(file, '--no-converge')}; ${coordinator()} bootstrap --reset`,
      });
    return {
      joining: reading.topology.nodes.map(({ name }) => name),
      settings: plan.changes.length === 0 ? undefined : { request, reading, plan },
      warnings: [],
    };
  });
}

/** Runs the checks of `bootstrap` in advance, which is possible only if no other stage precedes it. */
async function previewBootstrap(context: CommandContext, facts: ConvergeFacts): Promise<readonly string[]> {
  const { lifecycle, hosts, joining, settings, upgrade, additions, recoveryFile } = facts;
  const isFirst =
    lifecycle !== 'noState' &&
    (settings ?? upgrade ?? additions ?? recoveryFile) === undefined &&
    hosts.every(({ steps }) => steps.length === 0);
  if (!isFirst || joining.length === 0) return [];
  return (await bootstrap(context, { ...previewRunOptions, reset: false, timeoutMs: 0 })).warnings;
}
