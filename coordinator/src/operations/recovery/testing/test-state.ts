/** The state directory of a bootstrapped three-node cluster, with real CAs. */
import { appendFileSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { certificateSha256, generateKey } from '@etcd-agent/pki';
import { LockedError, linuxFiles } from '@etcd-agent/platform';
import { onTestFinished } from 'vitest';
import { localDisk } from '../../../base/local-disk.js';
import { enrolledNodes, saveNodeRecord } from '../../../cluster/link/node-records.js';
import { type Cluster, readCluster } from '../../../cluster/record/open-cluster.js';
import { specDigests } from '../../../cluster/specs/specs.js';
import { createAuthorities, linkKeyRequest, publicKeyOf } from '../../../store/ca/authority.js';
import { issueAgentCertificate } from '../../../store/ca/issue.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import { MemoryStateDir } from '../../../store/state/memory-state.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { readStateFiles } from '../../../store/state/state-files.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { clusterRecordOf } from '../../../testing/bootstrap-scenarios.js';

export const originalClusterId = 'c000000000000001';
export const testTopology = `name: c1
nodes:
  - { name: etcd0, address: 192.0.2.10 }
  - { name: etcd1, address: 192.0.2.11 }
  - { name: etcd2, address: 192.0.2.12 }
pki: { key: { algo: ecdsa, size: 256 } }
`;

let template: ReturnType<typeof createTemplate> | undefined;

/** Writes are not synced, and locks are in memory. The directory is removed when the test finishes. */
export async function createTestState(): Promise<Cluster> {
  template ??= createTemplate();
  const { cluster, files } = await template;
  const path = join(temporaryDirectory(), 'state');
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(path, name)), { recursive: true });
    writeFileSync(join(path, name), text);
  }
  const locked = new Set<string>();
  replaceDuringTest(localDisk, {
    async acquireLock(file, purpose) {
      if (locked.has(file)) throw new LockedError(file, process.pid, new Date(), purpose);
      locked.add(file);
      return {
        async release() {
          locked.delete(file);
        },
      };
    },
    files: {
      ...linuxFiles,
      writeAtomic: async (file, data) => writeFileSync(file, data),
      appendDurable: async (file, line) => appendFileSync(file, `${line}\n`),
      remove: async (file) => rmSync(file, { force: true }),
    },
  });
  return { ...cluster, state: await StateDir.open(path) };
}

export function temporaryDirectory(): string {
  const path = realpathSync(mkdtempSync(join(tmpdir(), 'recovery-')));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

export function replaceDuringTest<T extends object>(target: T, replacements: Partial<T>): void {
  const originals = Object.keys(replacements).map((key) => [key, target[key as keyof T]]);
  Object.assign(target, replacements);
  onTestFinished(() => {
    Object.assign(target, Object.fromEntries(originals));
  });
}

export async function newAgentCertificate(state: StateDir, address: NodeAddress): Promise<string> {
  const now = new Date();
  const publicKey = await publicKeyOf(await generateKey(linkKeyRequest));
  return issueAgentCertificate(await readAuthority(state, 'agent', now), 'c1', address, publicKey, now);
}

async function createTemplate() {
  const state = new MemoryStateDir('', { 'cluster.yaml': testTopology });
  const cluster = await readCluster(state);
  const names = cluster.nodeAddresses.map(({ name }) => name);
  const now = new Date();
  await createAuthorities(state, 'c1', cluster.topology.pkiSettings, now);
  for (const address of cluster.nodeAddresses) {
    const { name } = address;
    const certificate = await newAgentCertificate(state, address);
    await saveNodeRecord(state, {
      name,
      certificate,
      certificateSha256: certificateSha256(certificate),
      enrolledAt: now.toISOString(),
    });
  }
  const record = { ...clusterRecordOf(cluster.nodeAddresses, true), clusterId: originalClusterId };
  const digests = specDigests({ ...cluster, record, certificates: await enrolledNodes(state, names) });
  await state.writeJson({ ...record, ...digests }, 'bootstrap.json');
  return { cluster, files: await readStateFiles(state) };
}
