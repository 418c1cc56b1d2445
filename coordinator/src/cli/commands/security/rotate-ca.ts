/** `coordinator certs rotate-ca`. */

import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { nodesWithRevokedConnections } from '../../../cluster/revocation/open-connections.js';
import { runDespiteOtherDirectories } from '../../../operations/backup/state/catch-up.js';
import { closeRevokedConnections } from '../../../operations/change/restart/close-connections.js';
import { formatNumberedSteps, resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import {
  type CaRotationRequest,
  needsFinalRestart,
} from '../../../operations/security/ca-rotation/plan/plan-rotation.js';
import { CaRotationChange } from '../../../operations/security/ca-rotation/rotation-change.js';
import { certificateRedeploySteps } from '../../../operations/security/clients/plan/deployment.js';
import { currentMonitorCertificates, monitorExportCommand } from '../../../store/ca/monitor.js';
import { rotatedAuthorities } from '../../../store/ca/plan/rotation-stages.js';
import { readRotation } from '../../../store/ca/rotation-record.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { CliOptions } from '../../definitions/index.js';
import { withRevocationRestart } from './revocation-restart.js';

export async function rotateCaHandler(
  context: CommandContext,
  options: CliOptions<'certs rotate-ca'>,
): Promise<CommandView> {
  const action = options.finish ? 'finish' : options.abort ? 'abort' : 'rotate';
  const { authorities: requested, stolen, disconnectClients, dryRun, yes } = options;
  const request: CaRotationRequest = { action, authorities: requested, stolen, disconnectClients };
  const state = await StateDir.open(context.stateDir);
  const stored = await readRotation(state);
  // The rotation ends before its last restart, so a rerun may have only that left.
  const isEnded = action !== 'rotate' && stored === undefined && !dryRun;
  if (isEnded && (await nodesWithRevokedConnections(state)).length > 0)
    return withRevocationRestart(
      {
        document: {
          kind: 'RotateCa',
          authorities: [],
          stages: [],
          outcome: action === 'abort' ? 'aborted' : 'done',
          applications: [],
        },
        table: 'no CA rotation is in progress, but its restart was pending',
      },
      await closeRevokedConnections(context, { yes, disconnectClients }),
    );
  // A thief's copy could supply the keys of the new CAs, so only the member specs are taken over.
  const isStolen = stolen || stored?.stolen;
  const consent = { dryRun, yes, disconnectClients: isStolen ? 'emergency' : disconnectClients } as const;
  const rotate = (given: CommandContext) => runChange(given, new CaRotationChange(given, request), consent);
  const outcome = await (isStolen
    ? runDespiteOtherDirectories(context, { copies: 'none', dryRun }, rotate)
    : rotate(context));
  const {
    steps,
    notes,
    plan: { record, stages },
  } = outcome;
  const authorities = rotatedAuthorities(record);
  const document = { kind: 'RotateCa', authorities, stages };
  if (outcome.kind === 'planned')
    return { document: { ...document, outcome: 'planned', steps }, table: formatNumberedSteps(steps), notes };
  const { behind, keptKeys } = resultOfChange(outcome);
  const applications = behind.map(({ name }) => name);
  const monitors = (await currentMonitorCertificates(outcome.observed.maintenance.cluster.state)).filter(
    ({ isOnPreviousCa }) => isOnPreviousCa,
  );
  const overlaps = stages.includes('overlapping');
  const verbs = { rotate: 'rotated the', finish: 'removed the previous', abort: 'returned to the previous' };
  const view: CommandView = {
    document: {
      ...document,
      outcome: action === 'abort' ? 'aborted' : overlaps ? 'exchanged' : 'done',
      applications,
      ...(record.stolen && { keptKeys }),
    },
    table: `${verbs[action]} CAs: ${authorities.join(', ')}${keptKeys.length > 0 ? `; keys NOT replaced on ${keptKeys.join(', ')}` : ''}`,
    notes: [
      ...(keptKeys.length > 0
        ? [nextStep(keptKeys.map((node) => `${coordinator()} certs revoke node/${node}`).join('; '))]
        : []),
      ...(record.stolen && authorities.every((name) => name === 'agent')
        ? [`the nodes keep their etcd keys; to replace them: ${coordinator()} certs revoke node/NODE`]
        : []),
      ...(record.stolen && !authorities.includes('etcd')
        ? [
            'the etcd CA was not rotated; if it is compromised too, configure a new one in the topology and rotate again',
          ]
        : []),
      ...(behind.length > 0
        ? [
            `applications that need new certificates: ${applications.join(', ')}`,
            ...behind.flatMap(certificateRedeploySteps),
          ]
        : []),
      ...monitors.map(
        (each) =>
          `${each.label} needs a new certificate and CA file: ${coordinator()} ${monitorExportCommand(each)}`,
      ),
      ...(overlaps
        ? [
            `when ${authorities.includes('etcd') ? 'every application' : 'Prometheus'} has its new certificate files: ${coordinator()} certs rotate-ca --finish`,
          ]
        : []),
      ...((await readBackupKey(outcome.observed.maintenance.cluster.state)) === undefined
        ? [
            `earlier exports of the state directory are outdated; to create a new one: ${coordinator()} state export FILE`,
          ]
        : []),
    ],
  };
  const shown = withUnmet(view, [
    ...(keptKeys.length > 0
      ? [
          `a copy of the keys of ${keptKeys.join(', ')} still grants access, because an earlier release began the rotation without replacing them`,
        ]
      : []),
    ...(action === 'abort' && behind.length > 0
      ? [
          `the CA from the aborted rotation issued certificates to ${applications.join(', ')}; etcd accepts that CA until they are revoked`,
        ]
      : []),
  ]);
  if (!needsFinalRestart(outcome.plan)) return shown;
  return withRevocationRestart(
    shown,
    await closeRevokedConnections(context, { yes: true, disconnectClients }),
  );
}
