/** `coordinator init`: CAs, the operator's and the coordinator's certificates, and a copy of the topology. */
import { coordinator } from '../../base/advice/coordinator.js';
import { shellWord } from '../../base/advice/shell-word.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { keepTopology } from '../../cluster/core/keep-topology.js';
import { checkEtcdFile, keepEtcdFile } from '../../operations/etcd-install/etcd-file.js';
import { audit } from '../../store/audit/audit.js';
import { createAuthorities } from '../../store/ca/authority.js';
import { StateDir } from '../../store/state/state-dir.js';
import { readTopology } from '../../store/topology/read.js';

export async function init(
  { stateDir, progress, cancellation }: CommandContext,
  file: string,
): Promise<View> {
  const reading = readTopology(file);
  const { topology, warnings } = reading;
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
  const nodes = topology.nodes.map(({ name }) => name);
  return {
    document: { kind: 'Init', cluster: topology.name, state: stateDir, nodes, warnings },
    table: `Cluster ${topology.name} initialised in ${stateDir}: 3 CAs, ${nodes.length} nodes. Keep a copy: ${coordinator()} state export FILE`,
    notes: [
      ...warnings.map(({ where, path, message }) => `warning: ${where}: ${path} ${message}`),
      `next: for every node: ${coordinator()} token ${nodes[0]} > token, copy it there, then on the host: etcd-agent enrol --token-file token`,
      `then: ${coordinator()} bootstrap`,
      `a mistake in ${file}? Correct it, then: ${coordinator()} apply -f ${shellWord(file)}`,
    ],
  };
}
