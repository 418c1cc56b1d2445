/** Installs etcd from the source specified in the topology, without starting it. Skips hosts that already have etcd. */

import { suggestedApplyCommand } from '../../base/advice/apply-commands.js';
import { addInstallSourceAdvice } from '../../base/advice/refusals.js';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { phaseWithResults } from '../../base/progress.js';
import { type AgentConnections, combineNodeFailures, connectToNodes } from '../../cluster/link/connect.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { readJoinToken } from '../../cluster/link/join-tokens.js';
import {
  type Cluster,
  clusterLinkCredentials,
  nodeAddressOf,
  openCluster,
} from '../../cluster/record/open-cluster.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { InstallSource } from '../../store/topology/schema/install-settings.js';
import type { AuditedSteps, Change, ResourceScope } from '../runner/change.js';
import { linksNeedingEtcd, queryArchitectures, requireArchitecture } from './architecture.js';
import { checkEtcdFile, openEtcdFile, storeEtcdFile, type VerifiedEtcdFile } from './etcd-file.js';
import { knownEtcdDigest, provideEtcdFile } from './etcd-source.js';
import { decideEtcdInstalls, type EtcdInstallOutcome, installEtcdOnNodes } from './install-on-nodes.js';
import { describeInstallDecision, type InstallDecision, needsEtcdInstall } from './plan/plan-install.js';

export interface EtcdInstallRequest {
  /** The nodes to install etcd on. An empty list selects all nodes. */
  readonly nodes: readonly string[];
  /** Absolute path of the etcd archive. Exports do not include the archive. */
  readonly file: string | undefined;
}

interface Observed {
  readonly cluster: Cluster;
  readonly source: InstallSource;
  readonly file: VerifiedEtcdFile | undefined;
  readonly connections: AgentConnections;
  /** Nodes with a pending join token. They cannot be inspected until they are enrolled. */
  readonly toEnrol: readonly NodeAddress[];
  readonly decisions: readonly InstallDecision[];
}

export interface EtcdInstallReport {
  readonly decisions: readonly InstallDecision[];
  readonly outcomes: readonly EtcdInstallOutcome[];
}

export function installEtcdChange(
  context: CommandContext,
  request: EtcdInstallRequest,
): Change<Observed, EtcdInstallReport, EtcdInstallReport> {
  const words = [...request.nodes, ...(request.file === undefined ? [] : ['--file', request.file])];
  return {
    action: 'etcd install',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    observe: (scope) => observe(context, scope, request),
    plan: ({ decisions, connections, toEnrol }) => ({
      decisions: [...decisions, ...toEnrol.map(({ name }) => ({ node: name, kind: 'enrol' as const }))],
      outcomes: unreachableOutcomes(connections),
    }),
    outline({ decisions }, { source, file }) {
      const pending = decisions.filter((decision) => needsEtcdInstall(decision) || decision.kind === 'enrol');
      return {
        nodes: pending.map(({ node }) => node),
        steps: [
          ...(file === undefined ? [] : [`copy ${file.path} into the state directory`]),
          ...pending.map((decision) => `${decision.node}: ${describeInstallDecision(decision)}`),
        ],
        before: { ...source },
        resume: [`${coordinator()} etcd install`, ...words.map(shellQuote)].join(' '),
      };
    },
    execute: (_plan, observed, operation) => execute(context, observed, operation),
    audit: ({ outcomes }) => ({
      outcome: outcomes.some(({ kind }) => kind === 'failed') ? 'failed' : 'ok',
      after: {
        nodes: outcomes.map((each) =>
          each.kind === 'failed' ? { ...each, failure: each.failure.parts.what } : each,
        ),
      },
    }),
  };
}

async function observe(
  { stateDir, progress }: CommandContext,
  scope: ResourceScope,
  request: EtcdInstallRequest,
): Promise<Observed> {
  const cluster = await openCluster(stateDir);
  const source = cluster.topology.etcd.install;
  if (source === undefined)
    throw new Failure({
      exit: 'usage',
      what: 'the topology does not specify an installation source for etcd',
      next: addInstallSourceAdvice(),
    });
  const nodeAddresses =
    request.nodes.length === 0
      ? cluster.nodeAddresses
      : [...new Set(request.nodes)].map((name) => nodeAddressOf(cluster, name, 'etcd install'));
  const all = await progress.phase('Connect to the agents', () => scope.agents(cluster, nodeAddresses));
  const toEnrol: NodeAddress[] = [];
  for (const { nodeAddress } of all.failures)
    if ((await readJoinToken(cluster.state, nodeAddress.name)) !== undefined) toEnrol.push(nodeAddress);
  const connections = {
    ...all,
    failures: all.failures.filter(({ nodeAddress }) => !toEnrol.includes(nodeAddress)),
  };
  if (connections.failures.length === nodeAddresses.length) throw combineNodeFailures(connections.failures);
  const file =
    request.file === undefined ? undefined : await checkFile(cluster, connections.links, request.file);
  const decisions = await decideEtcdInstalls(cluster.state, connections.links, source);
  // Open the stored etcd installation file now, so that even a dry run detects a missing file.
  if (source.from === 'file' && file === undefined && decisions.some(needsEtcdInstall))
    await (await openEtcdFile(cluster.state, source.sha256)).close();
  if (source.from === 'file')
    await requireArchitecture(
      file?.path ?? cluster.state.file('etcd', source.sha256),
      linksNeedingEtcd(connections.links, decisions),
    );
  return { cluster, source, file, connections, toEnrol, decisions };
}

async function checkFile(
  { state, topology }: Cluster,
  links: readonly NodeLink[],
  file: string,
): Promise<VerifiedEtcdFile> {
  const sha256 = await knownEtcdDigest(state, topology.etcd.install, await queryArchitectures(links));
  if (sha256 !== undefined) return checkEtcdFile('the topology', { file, sha256 });
  throw new Failure({
    exit: 'usage',
    what: '--file cannot be used, because etcd.install has no checksum to verify it with',
    next: `set etcd.install to { from: file, file: ${file}, sha256: HEX }, then ${suggestedApplyCommand()}`,
  });
}

async function execute(
  { progress }: CommandContext,
  observed: Observed,
  operation: AuditedSteps,
): Promise<EtcdInstallReport> {
  const { cluster, source, file, connections, toEnrol } = observed;
  const { state, topology } = cluster;
  if (file !== undefined)
    await operation.step('copy the etcd archive into the state directory', () => storeEtcdFile(state, file));
  return operation.step('install etcd', async () => {
    const credentials = await clusterLinkCredentials(cluster);
    const enrolled = await connectToNodes(toEnrol, {
      state,
      cluster: topology.name,
      credentials,
      mayEnrol: true,
    });
    try {
      const links = [...connections.links, ...enrolled.links];
      if (links.length === 0) throw combineNodeFailures([...connections.failures, ...enrolled.failures]);
      const decisions = [...observed.decisions, ...(await decideEtcdInstalls(state, enrolled.links, source))];
      const sha256 = await provideEtcdFile(progress, state, source, linksNeedingEtcd(links, decisions));
      // A node that is refused or skipped must not appear in a phase that is shown as done.
      const nodes = decisions.filter(needsEtcdInstall).map(({ node }) => node);
      const outcomes =
        nodes.length === 0
          ? []
          : await phaseWithResults(
              progress,
              `Install etcd on ${nodes.join(', ')}`,
              ({ kind }: EtcdInstallOutcome) => kind === 'failed',
              (report) => installEtcdOnNodes(state, links, sha256, decisions, report),
            );
      return {
        decisions,
        outcomes: [...outcomes, ...unreachableOutcomes(connections), ...unreachableOutcomes(enrolled)],
      };
    } finally {
      for (const link of enrolled.links) link.close();
    }
  });
}

function unreachableOutcomes({ failures }: AgentConnections): EtcdInstallOutcome[] {
  return failures.map(({ nodeAddress, failure }) => ({ node: nodeAddress.name, kind: 'failed', failure }));
}
