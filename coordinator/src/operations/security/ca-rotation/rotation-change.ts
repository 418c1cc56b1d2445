/** Implements `coordinator certs rotate-ca`, including `--finish` and `--abort`. */
import { chainToRoot, isIssuedBy, readCertificate } from '@etcd-agent/pki';
import { ignoreErrors } from '@etcd-agent/platform';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { withAgents } from '../../../cluster/agents/query-agents.js';
import { type AgentConnections, combineNodeFailures } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { type MaintenanceContext, openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { scheduleRevocationRestart } from '../../../cluster/revocation/open-connections.js';
import { agentCopyStatus } from '../../../cluster/state-copies/copy-status.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import {
  clientsOnPreviousCa,
  type IssuedCertificate,
  readIssuedCertificates,
  validCertificates,
} from '../../../store/ca/ledger/issued-certificates.js';
import { currentMonitorCertificates, monitorExportCommand } from '../../../store/ca/monitor.js';
import { haveSameRoot, isOwnCa } from '../../../store/ca/own-ca.js';
import type { AuthorityName } from '../../../store/ca/plan/renewal.js';
import { rotatedAuthorities, rotationStageOf } from '../../../store/ca/plan/rotation-stages.js';
import { readRotation, readStandbyCas, rotationAdvice } from '../../../store/ca/rotation-record.js';
import { caKeyId, readAuthority } from '../../../store/ca/signing-authority.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { OwnCa } from '../../../store/topology/schema/pki-settings.js';
import { discardForeignCopies } from '../../backup/state/discard-copies.js';
import { sendInterimCopies } from '../../backup/state/send-copies.js';
import { listConnectedClients } from '../../rolling/connected-clients.js';
import { downtimeWarning, type RestartFacts } from '../../rolling/plan/check-restarts.js';
import type { AuditedSteps, Change, ChangeOutline, ResourceScope } from '../../runner/change.js';
import { refuseAdoptedRotation } from '../certificates/plan/retained-certificates.js';
import { reissueCommand } from '../clients/plan/deployment.js';
import {
  type CaRotationFacts,
  type CaRotationPlan,
  type CaRotationRequest,
  type CurrentAuthority,
  describeRotationSteps,
  needsFinalRestart,
  planCaRotation,
  refuseRejectedApplications,
  rejectedMonitorCertificates,
  rotationRollbackBlocker,
  stageRestartsMembers,
} from './plan/plan-rotation.js';
import {
  executeRotationStage,
  observeForRotation,
  type PreparedRotationStage,
  prepareRotationStage,
  requireRestartable,
} from './run-stage.js';

interface Observed extends CaRotationFacts {
  readonly maintenance: MaintenanceContext;
  readonly connections: AgentConnections;
  readonly restarts: RestartFacts;
  /** Applications whose certificates were issued by the previous etcd CA. */
  readonly behind: { readonly names: readonly string[]; readonly reissue: readonly string[] };
  /** The addresses of the connected clients. */
  readonly connected: readonly string[];
}

interface Plan extends CaRotationPlan {
  readonly warnings: readonly Warning[];
}

const actions = {
  rotate: loggedActions.rotateCa,
  finish: loggedActions.rotateCaFinish,
  abort: loggedActions.rotateCaAbort,
};

interface Rotated {
  /** The applications that need new certificate files. */
  readonly behind: readonly IssuedCertificate[];
  /** See `oldFormatKeptKeys`. */
  readonly keptKeys: readonly string[];
}

export class CaRotationChange implements Change<Observed, Plan, Rotated> {
  readonly action: string;
  readonly interruptsMembers = true;
  /** The restart after `--finish` or `--abort` has its own check. */
  readonly patroniCheck?: 'notNeeded';
  readonly excludesMaintenance = true;
  readonly respectsDrain = true;
  readonly duringAdoption = 'refused';
  private rehearsed!: PreparedRotationStage;

  constructor(
    private readonly context: CommandContext,
    private readonly request: CaRotationRequest,
  ) {
    this.action = actions[request.action];
    if (request.action !== 'rotate') this.patroniCheck = 'notNeeded';
  }

  async observe(scope: ResourceScope): Promise<Observed> {
    const maintenance = await openMaintenanceContext(this.context.stateDir);
    const { cluster, nodeAddresses } = maintenance;
    const connections = await scope.agents(cluster, nodeAddresses, true);
    if (connections.failures.length > 0) throw combineNodeFailures(connections.failures);
    const clients = await listConnectedClients(connections.links, nodeAddresses);
    const names = await clientsOnPreviousCa(cluster.state);
    const issued = validCertificates(await readIssuedCertificates(cluster.state), new Date());
    return {
      ...(await observeAuthorities(cluster)),
      maintenance,
      connections,
      restarts: await observeForRotation(maintenance, connections),
      behind: { names, reissue: issued.filter(({ name }) => names.includes(name)).map(reissueCommand) },
      connected: [...new Set(clients.map(({ address }) => address))],
    };
  }

  plan(observed: Observed): Plan {
    const plan = planCaRotation(this.request, observed);
    const {
      restarts,
      stored,
      maintenance: { cluster, nodeAddresses },
    } = observed;
    refuseAdoptedRotation(cluster.topology, rotatedAuthorities(plan.record));
    // Check member health when starting a rotation, but not when resuming one. An interruption can leave a member
    // unhealthy until the remaining certificates are installed.
    if (stored === undefined && plan.stages.some((stage) => stageRestartsMembers(plan.record, stage)))
      requireRestartable(
        restarts,
        cluster.topology,
        nodeAddresses.map(({ name }) => name),
      );
    return { ...plan, warnings: refuseRejectedApplications(this.request, plan, observed.behind) };
  }

  outline(plan: CaRotationPlan, { maintenance: { cluster, nodeAddresses } }: Observed): ChangeOutline {
    const nodes = nodeAddresses.map(({ name }) => name);
    const { name } = cluster.topology;
    const outage = plan.stages.some((stage) => stageRestartsMembers(plan.record, stage))
      ? downtimeWarning(nodes)
      : '';
    const cutOff =
      plan.record.stolen && plan.record.former.etcd
        ? 'Applications will be rejected until they have new certificates. '
        : '';
    const questions = {
      rotate: `${outage}${cutOff}Rotate the CAs (${rotatedAuthorities(plan.record).join(', ')}) of ${name}?`,
      finish: `Clients that trust only the previous CA will fail. Finish the CA rotation for ${name}?`,
      abort: `Clients that trust only the new CA will fail. Abort the CA rotation for ${name}?`,
    };
    return {
      nodes,
      steps: describeRotationSteps(plan, nodes),
      resume: `${coordinator()} ${this.action}`,
      confirmation: { question: questions[this.request.action] },
    };
  }

  async rehearse(
    { record, stages, warnings }: Plan,
    { maintenance: { cluster }, connections, connected, monitors }: Observed,
  ): Promise<Warning[]> {
    this.rehearsed = await prepareRotationStage(
      { context: this.context, cluster, connections, record },
      stages[0]!,
    );
    const showsClients = this.request.action !== 'rotate' && connected.length > 0;
    return [
      ...warnings,
      ...this.rehearsed.warnings,
      ...(record.stolen && (await agentCopyStatus(cluster)) !== 'off'
        ? [
            warning(
              'emergency',
              "the agents' copies of the state will be replaced, even if another directory wrote them",
            ),
          ]
        : []),
      ...rejectedMonitorCertificates({ record, stages }, monitors).map(({ label }) =>
        warning(
          'requested',
          `the agents will reject ${label} until you export again and copy the files; silence the alert EtcdClusterUnreachable first`,
        ),
      ),
      ...(showsClients
        ? [
            warning(
              'unknown',
              `clients are connected from ${connected.join(', ')}; whether they have the current certificate files cannot be checked`,
            ),
          ]
        : []),
    ];
  }

  async execute(
    { record, stages }: CaRotationPlan,
    { maintenance: { cluster, nodeAddresses } }: Observed,
    operation: AuditedSteps,
  ): Promise<Rotated> {
    if (needsFinalRestart({ record, stages }))
      await operation.step('schedule the restart', () =>
        scheduleRevocationRestart(
          cluster.state,
          nodeAddresses.map(({ name }) => name),
        ),
      );
    let rekeyed: readonly string[] = [];
    for (const stage of stages) {
      // The last stage deletes the record.
      rekeyed = (await readRotation(cluster.state))?.rekeyed ?? [];
      const run = async (connections: AgentConnections) => {
        if (connections.failures.length > 0) throw combineNodeFailures(connections.failures);
        const parts = { context: this.context, cluster, connections, record };
        await executeRotationStage(
          parts,
          stage,
          stage === stages[0] ? this.rehearsed : await prepareRotationStage(parts, stage),
          operation,
        );
      };
      // Reconnect to the agents, because the previous stage may have replaced the agent and coordinator certificates.
      await withAgents(cluster, nodeAddresses, run, true).catch(async (error: unknown) => {
        throw await withRollbackAdvice(error, cluster);
      });
      if (record.stolen) await discardForeignCopies(this.context, cluster).catch(ignoreErrors(Failure));
      // The next stage may make the agents reject the credentials in their own copies.
      if (stage !== stages.at(-1)) await sendInterimCopies(cluster);
    }
    return {
      behind: record.former.etcd === undefined ? [] : await this.applicationsBehind(cluster),
      keptKeys: record.stolen ? oldFormatKeptKeys(nodeAddresses, rekeyed) : [],
    };
  }

  audit({ keptKeys }: Rotated) {
    return { after: keptKeys.length > 0 ? { keptKeys } : {} };
  }

  private async applicationsBehind(cluster: Cluster): Promise<readonly IssuedCertificate[]> {
    const now = new Date();
    const { certificate: signing, known } = await readAuthority(cluster.state, 'etcd', now);
    // After a rotation is aborted, also report the certificates issued by the discarded new CA. They should be replaced
    // even if cross-signing keeps them working.
    const isCurrent = ({ certificate }: IssuedCertificate) =>
      isIssuedBy(certificate, this.request.action === 'abort' ? known : signing);
    return validCertificates(await readIssuedCertificates(cluster.state), now).filter(
      (each) => !isCurrent(each),
    );
  }
}

/**
 * Returns the nodes whose keys `--stolen` has not replaced. There are none, unless an earlier release ran the `issuing`
 * stage: formats before 13 have no `rekeyed`, and formats 13 to 16 omit the nodes whose agents could not replace keys.
 */
function oldFormatKeptKeys(nodes: Cluster['nodeAddresses'], rekeyed: readonly string[]): string[] {
  return nodes.map(({ name }) => name).filter((name) => !rekeyed.includes(name));
}

async function withRollbackAdvice(error: unknown, cluster: Cluster): Promise<unknown> {
  if (!(error instanceof Failure)) return error;
  const { stored, restorable } = await observeAuthorities(cluster);
  if (
    stored === undefined ||
    rotationStageOf(stored) === 'aborting' ||
    rotationRollbackBlocker(stored, { restorable })
  )
    return error;
  const next = `${error.parts.next ?? rotationAdvice(stored).next}\nor: ${coordinator()} certs rotate-ca --abort   # returns to the previous CAs`;
  return new Failure({ ...error.parts, next }, { cause: error });
}

/** Reads the CAs in the state directory and collects the information needed to plan a rotation. */
export async function observeAuthorities({
  state,
  topology,
}: Pick<Cluster, 'state' | 'topology'>): Promise<CaRotationFacts> {
  const { own } = topology.pkiSettings;
  return {
    monitors: (await currentMonitorCertificates(state))
      .filter(({ isAccepted }) => isAccepted)
      .map((each) => ({ ...each, exportedBy: monitorExportCommand(each) })),
    startedAt: new Date().toISOString(),
    stored: await readRotation(state),
    restorable: Object.keys(await readStandbyCas(state)),
    authorities: {
      etcd: await observeOne(state, 'etcd', own?.etcd),
      peer: await observeOne(state, 'peer', own?.peer),
      agent: await observeOne(state, 'agent', undefined),
    },
  };
}

async function observeOne(
  state: StateDir,
  name: AuthorityName,
  named: OwnCa | undefined,
): Promise<CurrentAuthority> {
  const { certificate, known, signer } = await readAuthority(state, name, new Date(), true);
  const path = chainToRoot(known);
  return {
    keyId: caKeyId(certificate),
    isOwn: await isOwnCa(state, certificate),
    isRoot: path.length === 1,
    hasKey: signer === undefined,
    obstacle: signer === undefined ? pathLengthBlocker(path, named) : 'its key is held by an external signer',
    target: relation(known, named),
  };
}

function relation(known: string, named: OwnCa | undefined): CurrentAuthority['target'] {
  if (named === undefined) return 'generated';
  if (!haveSameRoot(named.certificates, known)) return 'otherRoot';
  return caKeyId(named.certificates) === caKeyId(known) ? 'same' : 'sameRoot';
}

/**
 * Returns an explanation if a path length constraint prevents cross-signing. Cross-signing lengthens the certificate
 * chain by placing the entire new CA hierarchy below the current one.
 */
function pathLengthBlocker(path: readonly string[], named: OwnCa | undefined): string | undefined {
  const added = named === undefined ? 1 : chainToRoot(named.certificates).length;
  for (const [below, pem] of path.entries()) {
    const { subject, pathLength } = readCertificate(pem);
    if (pathLength !== undefined && pathLength < below + added)
      return `${JSON.stringify(subject.CN)} has a path length constraint of ${pathLength}, but ${below + added} is required`;
  }
  return undefined;
}
