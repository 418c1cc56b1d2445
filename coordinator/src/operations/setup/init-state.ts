/** Creates a state directory: the CAs, the operator and coordinator certificates, and a copy of the topology. */

import { rerunCommand } from '../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { saveTopology } from '../../cluster/record/cluster-record.js';
import { appendAuditEntry } from '../../store/audit/audit.js';
import { createAuthorities } from '../../store/ca/authority.js';
import { StateDir } from '../../store/state/state-dir.js';
import { refuseNewHazards } from '../../store/topology/hazards.js';
import { inspectedClusterId } from '../../store/topology/inspected-cluster.js';
import type { Topology } from '../../store/topology/read.js';
import { readTopology } from '../../store/topology/read.js';
import { checkEtcdFile, storeEtcdFile } from '../install-etcd/etcd-file.js';
import {
  chainRejectedFailure,
  currentTrustedRoots,
  findChainVerificationError,
  userSuppliedCaProblems,
} from '../security/certificates/rehearse-locally.js';

export async function initStateDirectory({ stateDir, progress, cancellation }: CommandContext, file: string) {
  const reading = readTopology(file);
  const { topology } = reading;
  // An inspected cluster already runs with its values.
  if (inspectedClusterId(reading) === undefined) refuseNewHazards(file, topology);
  const { install } = topology.etcd;
  const named = install?.from === 'file' ? await checkEtcdFile(file, install) : undefined;
  const { state, lock } = await StateDir.create(stateDir, 'coordinator init');
  try {
    const { algo, size } = topology.pkiSettings.ca.key;
    await progress.phase(`Create the CAs and certificates (${algo} ${size})`, () =>
      createUsableAuthorities(state, topology),
    );
    if (named !== undefined) await progress.phase(`Store ${named.path}`, () => storeEtcdFile(state, named));
    await appendAuditEntry(state, { action: 'init', outcome: 'ok', detail: { cluster: topology.name } });
    cancellation.beginLastStep();
    await saveTopology(state, reading);
  } finally {
    await lock.release();
  }
  const notes = userSuppliedCaProblems(topology).map((message) => ({ where: file, path: 'pki', message }));
  return { ...reading, warnings: [...reading.warnings, ...notes] };
}

/** Creates the CAs. User-supplied CAs are tested first, and no keys are stored if the test fails. */
async function createUsableAuthorities(state: StateDir, topology: Topology): Promise<void> {
  const { name, pkiSettings } = topology;
  if (pkiSettings.own === undefined) return createAuthorities(state, name, pkiSettings, new Date());
  const draft = state.draft();
  try {
    await createAuthorities(draft, name, pkiSettings, new Date());
    const why = await findChainVerificationError(
      { state: draft, topology },
      await currentTrustedRoots(draft),
    );
    if (why !== undefined) throw chainRejectedFailure([why, ...userSuppliedCaProblems(topology)]);
  } catch (error) {
    if (!(error instanceof Failure) || error.parts.exit !== 'refused') throw error;
    throw new Failure({
      ...error.parts,
      next: `configure a usable CA under pki in the topology, then: ${rerunCommand()}`,
    });
  }
  await draft.commit();
}
