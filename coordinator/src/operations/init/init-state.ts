/** Creates a state directory: the CAs, the operator and coordinator certificates, and a copy of the topology. */
import type { CommandContext } from '../../base/context.js';
import { keepTopology } from '../../cluster/core/keep-topology.js';
import { audit } from '../../store/audit/audit.js';
import { createAuthorities } from '../../store/ca/authority.js';
import { StateDir } from '../../store/state/state-dir.js';
import { readTopology } from '../../store/topology/read.js';
import { checkEtcdFile, keepEtcdFile } from '../etcd-install/etcd-file.js';

export async function initState({ stateDir, progress, cancellation }: CommandContext, file: string) {
  const reading = readTopology(file);
  const { topology } = reading;
  const { install } = topology.etcd;
  const named = install?.from === 'file' ? await checkEtcdFile(file, install) : undefined;
  const { state, lock } = await StateDir.create(stateDir, 'coordinator init');
  try {
    const { algo, size } = topology.pkiSettings.ca.key;
    await progress.phase(`Make the CAs and certificates (${algo} ${size})`, () =>
      createAuthorities(state, topology.name, topology.pkiSettings, new Date()),
    );
    if (named !== undefined) await progress.phase(`Keep ${named.path}`, () => keepEtcdFile(state, named));
    await audit(state, { action: 'init', outcome: 'ok', detail: { cluster: topology.name } });
    cancellation.beginLastStep();
    await keepTopology(state, reading);
  } finally {
    await lock.release();
  }
  return reading;
}
