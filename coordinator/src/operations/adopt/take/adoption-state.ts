import { removeEtcdLogin } from '../../../cluster/auth/etcd-login.js';
import { runOnAllAgents } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import { saveClusterRecord } from '../../../cluster/record/cluster-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { memberSpecs, specDigests } from '../../../cluster/specs/specs.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { originalsSchema } from '../../../store/state/records.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { ForeignConnection } from '../connect/connection.js';

/** Holds the topology, CAs and operator credentials as they were before the adoption, by path. */
const originalsFile = 'before-adoption.json';
const replacedDirectories = ['ca', 'admin'];

export type Adoption = NonNullable<ClusterRecord['adoption']>;

/** Returns the topology that the operator stored, even if an adoption has replaced it. */
export async function originalTopology(state: StateDir): Promise<string> {
  return (
    (await state.json(originalsSchema, originalsFile))?.['cluster.yaml'] ??
    (await state.text('cluster.yaml'))!
  );
}

export class AdoptionState {
  constructor(
    private readonly cluster: Cluster,
    private record: ClusterRecord,
    private readonly links: readonly NodeLink[],
  ) {}

  get taken(): readonly string[] {
    return this.record.adoption!.taken;
  }

  /** Stores the derived topology and the cluster record in one commit, together with the files that they replace. */
  async begin(topology: string): Promise<void> {
    const { state } = this.cluster;
    const draft = state.draft();
    if ((await state.text(originalsFile)) === undefined) {
      const paths = ['cluster.yaml', ...(await replacedFiles(state))];
      const texts = await Promise.all(paths.map(async (path) => [path, await state.text(path)]));
      await draft.writeJson(Object.fromEntries(texts), originalsFile);
    }
    await draft.write(topology, 'cluster.yaml');
    await saveClusterRecord(draft, this.record, 'next');
    await draft.commit();
  }

  /** Saves the record with a new generation, and returns the specs that follow from it. */
  async save(change: Partial<Adoption>) {
    const { state, topology, nodeAddresses } = this.cluster;
    const record = { ...this.record, adoption: { ...this.record.adoption!, ...change } };
    const certificates = await enrolledNodes(
      state,
      nodeAddresses.map(({ name }) => name),
    );
    const inputs = { topology, nodeAddresses, record, certificates };
    this.record = { ...record, ...specDigests(inputs), generation: record.generation + 1 };
    await saveClusterRecord(state, this.record, 'next');
    return memberSpecs(inputs, this.record.generation);
  }

  /** Like `save`, and sends the specs to the taken nodes whose agents are connected. */
  async publish(change: Partial<Adoption>): Promise<void> {
    const specs = await this.save(change);
    await runOnAllAgents(
      this.links.filter(({ nodeAddress }) => this.taken.includes(nodeAddress.name)),
      (link) => link.call('spec.apply', { spec: specs.find(({ node }) => node === link.nodeAddress.name)! }),
    );
  }

  /** Returns the state directory and the agents to their state before the adoption. No node may be taken. */
  async abandon(operator: ForeignConnection): Promise<void> {
    const { state } = this.cluster;
    await runOnAllAgents(this.links, (link) => link.call('adopt.undo', {}));
    // Agents that still run their members for a previous coordinator keep using their login.
    const specs = await runOnAllAgents(this.links, (link) => link.call('spec.get', {}));
    if (specs.every(({ spec }) => spec === null)) await removeEtcdLogin(state, this.links, operator);
    const originals = (await state.json(originalsSchema, originalsFile)) ?? {};
    const draft = state.draft();
    if (Object.keys(originals).length > 0)
      for (const path of await replacedFiles(state))
        if (originals[path] === undefined) await draft.remove(path);
    for (const [path, text] of Object.entries(originals)) await draft.write(text, path);
    await draft.remove('bootstrap.json');
    await draft.remove(originalsFile);
    await draft.commit();
  }

  async finish(): Promise<void> {
    const { adoption: _, ...record } = this.record;
    const draft = this.cluster.state.draft();
    await saveClusterRecord(draft, record, 'next');
    await draft.remove(originalsFile);
    await draft.commit();
  }
}

async function replacedFiles(state: StateDir): Promise<string[]> {
  const paths = replacedDirectories.map(async (directory) =>
    (await state.names(directory))
      .filter((name) => !name.startsWith('.'))
      .map((name) => `${directory}/${name}`),
  );
  return (await Promise.all(paths)).flat();
}
