/** A three-node cluster with real CAs in a temporary state directory. Its agents and members exist only in memory. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Authority, certificateSha256, createAuthority, generateKey } from '@etcd-agent/pki';
import { systemClock } from '@etcd-agent/platform';
import { onTestFinished, vi } from 'vitest';
import { silentContext } from '../base/context.js';
import { localDisk } from '../base/local-disk.js';
import * as connectModule from '../cluster/link/connect.js';
import { saveNodeRecord } from '../cluster/link/node-records.js';
import { etcdNetwork } from '../cluster/members/etcd-network.js';
import { type Cluster, openCluster, readCluster } from '../cluster/record/open-cluster.js';
import { certificateLedgerEntries } from '../cluster/revocation/node-ledger.js';
import type { Change } from '../operations/runner/change.js';
import { createAuthorities, publicKeyOf } from '../store/ca/authority.js';
import {
  issueAgentCertificate,
  issueClientCertificate,
  issueMemberCertificate,
  issueOperatorCertificate,
} from '../store/ca/issue.js';
import { readIssuedCertificates, saveIssuedCertificates } from '../store/ca/ledger/issued-certificates.js';
import { recordCertificates } from '../store/ca/ledger/ledger.js';
import { readAuthority } from '../store/ca/signing-authority.js';
import { MemoryStateDir } from '../store/state/memory-state.js';
import { StateDir } from '../store/state/state-dir.js';
import { readStateFiles } from '../store/state/state-files.js';
import type { NodeAddress } from '../store/topology/node-addresses.js';
import { clusterRecordOf } from './bootstrap-scenarios.js';
import { fakeConnections } from './fake-agents.js';
import { FakeNode, type NodePki, newCsr } from './fake-node.js';
import { threeNodeTopology } from './topologies.js';

export const ecdsaKey = { algo: 'ecdsa', size: 256 } as const;

/** Runs steps without an audit log. */
export const unauditedSteps = { id: 'operation', step: <T>(_name: string, run: () => Promise<T>) => run() };

export type CertifiedCluster = Awaited<ReturnType<typeof certifiedCluster>>;

/** `extraYaml` is appended to the topology. All spies are restored when the test finishes. */
export async function certifiedCluster(extraYaml = '') {
  template ??= await createTemplate();
  const { files, nodes, record } = template;
  const directory = testDirectory();
  const path = join(directory, 'state');
  for (const name of ['ca', 'admin', 'link', 'nodes']) mkdirSync(join(path, name), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text);
  writeFileSync(join(path, 'cluster.yaml'), threeNodeTopology + extraYaml);
  const cluster =
    extraYaml === '' ? { ...template.cluster, state: await StateDir.open(path) } : await openCluster(path);
  const agents = cluster.nodeAddresses.map((address, at) => new FakeNode(address, record, nodes[at]!));
  const connect = (addresses: readonly NodeAddress[]) => {
    const selected = agents.filter(({ address }) => addresses.some(({ name }) => name === address.name));
    return fakeConnections(
      selected.filter(({ isAgentDown }) => !isAgentDown).map(({ link }) => link),
      selected.filter(({ isAgentDown }) => isAgentDown).map(({ address }) => address),
    );
  };

  skipSleeps();
  // Writes skip fsync, which would dominate the duration of the tests.
  vi.spyOn(localDisk.files, 'writeAtomic').mockImplementation(async (file, text, { mode }) => {
    rmSync(file, { force: true });
    writeFileSync(file, text, { mode });
  });
  vi.spyOn(localDisk.files, 'remove').mockImplementation(async (file) => rmSync(file, { force: true }));
  vi.spyOn(connectModule, 'connectToNodes').mockImplementation(async (addresses) => connect(addresses));
  vi.spyOn(etcdNetwork, 'getText').mockResolvedValue('');
  vi.spyOn(etcdNetwork, 'handshakeError').mockResolvedValue(undefined);
  vi.spyOn(etcdNetwork, 'connectReader').mockImplementation(({ endpoint, cert }) =>
    agents.find(({ address }) => address.clientURL === endpoint)!.reader(cert),
  );

  const scope = {
    agents: async (_: Cluster, addresses: readonly NodeAddress[]) => connect(addresses),
    defer() {},
  };
  /** Runs the stages of a change, without the lock, the confirmation or the audit log. */
  async function run<Observed, Plan, Result>(
    change: Change<Observed, Plan, Result>,
    id = unauditedSteps.id,
  ): Promise<Result> {
    const observed = await change.observe(scope);
    const plan = change.plan(observed);
    await change.rehearse?.(plan, observed);
    return change.execute(plan, observed, { ...unauditedSteps, id });
  }
  async function outline<Observed, Plan>(change: Change<Observed, Plan, unknown>) {
    const observed = await change.observe(scope);
    return change.outline(change.plan(observed), observed);
  }
  return {
    directory,
    cluster,
    state: cluster.state,
    record,
    context: silentContext(path),
    scope,
    run,
    outline,
    nodes: agents as [FakeNode, FakeNode, FakeNode],
    links: agents.map(({ link }) => link),
  };
}

/** Creates a directory that is removed when the test finishes. */
export function testDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'coordinator-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Makes each sleep advance the monotonic clock instead of waiting. */
function skipSleeps(): void {
  onTestFinished(() => void vi.restoreAllMocks());
  let nowMs = 0;
  vi.spyOn(systemClock, 'monotonicMs').mockImplementation(() => nowMs);
  vi.spyOn(systemClock, 'sleep').mockImplementation(async (ms) => {
    nowMs += Math.max(ms, 1_000);
  });
}

export function newTestCa(CN: string, now = new Date()): Promise<Authority> {
  return createAuthority({ subject: { CN, names: [] }, key: ecdsaKey, expiry: '87600h', now });
}

/** Issues and records an application's client certificate. */
export async function addApplication(
  { state, topology }: Cluster,
  name: string,
  request?: string,
): Promise<string> {
  const now = new Date();
  const authority = await readAuthority(state, 'etcd', now);
  const certificate = await issueClientCertificate(
    authority,
    topology.pkiSettings,
    { name, hasCN: true, request: request ?? (await newCsr()) },
    now,
  );
  await saveIssuedCertificates(state, [
    ...(await readIssuedCertificates(state)),
    { name, certificate, issuedAt: now.toISOString() },
  ]);
  return certificate;
}

/** Shared by all tests of a worker, because issuing certificates is slow. */
let template: Awaited<ReturnType<typeof createTemplate>> | undefined;

async function createTemplate() {
  const state = new MemoryStateDir('template', { 'cluster.yaml': threeNodeTopology });
  const cluster = await readCluster(state);
  const { pkiSettings } = cluster.topology;
  const now = new Date();
  await createAuthorities(state, 'c1', pkiSettings, now);
  const etcdCa = await readAuthority(state, 'etcd', now);
  const peerCa = await readAuthority(state, 'peer', now);
  const agentCa = await readAuthority(state, 'agent', now);
  const nodes: NodePki[] = [];
  for (const node of cluster.nodeAddresses) {
    const { name } = node;
    const requests = { etcd: await newCsr(), peer: await newCsr(), client: await newCsr() };
    const certificate = await issueAgentCertificate(
      agentCa,
      'c1',
      node,
      await publicKeyOf(await generateKey(ecdsaKey)),
      now,
    );
    await saveNodeRecord(state, {
      name,
      certificate,
      certificateSha256: certificateSha256(certificate),
      enrolledAt: now.toISOString(),
    });
    nodes.push({
      requests,
      identity: { certificate, agentCa: agentCa.trusted },
      certificates: {
        etcdCa: etcdCa.trusted,
        etcd: await issueMemberCertificate(
          etcdCa,
          pkiSettings,
          { node, purpose: 'etcd', request: requests.etcd },
          now,
        ),
        peerCa: peerCa.trusted,
        peer: await issueMemberCertificate(
          peerCa,
          pkiSettings,
          { node, purpose: 'peer', request: requests.peer },
          now,
        ),
        client: await issueOperatorCertificate(etcdCa, pkiSettings, { name, request: requests.client }, now),
      },
    });
    await recordCertificates(state, { node: name }, certificateLedgerEntries(nodes.at(-1)!.certificates));
  }
  const record = clusterRecordOf(cluster.nodeAddresses, true);
  await state.writeJson(record, 'bootstrap.json');
  return { cluster, files: await readStateFiles(state), nodes, record };
}
