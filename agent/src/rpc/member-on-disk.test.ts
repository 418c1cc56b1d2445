import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { installCertificates } from '../certificates/node-keys.js';
import { nodeCertificates, saveNodeKeys } from '../certificates/testing/test-pki.js';
import { journal } from '../heal/plan/testdata/observed-states.js';
import { requireMemberOnDisk } from './member-on-disk.js';
import { fakeAgent } from './testing/fake-agent.js';

const otherId = 'a'.repeat(16);

test("a lost spec is restored only on a host with the member's certificates and WAL", async () => {
  const { fake, host, spec } = fakeAgent();
  await expect(requireMemberOnDisk(host, spec)).rejects.toThrow('certificates');
  await saveNodeKeys(host);
  await installCertificates(host, nodeCertificates);
  await requireMemberOnDisk(host, spec);
  for (const change of [{ memberId: otherId }, { cluster: { ...spec.cluster, clusterId: otherId } }])
    await expect(requireMemberOnDisk(host, { ...spec, ...change })).rejects.toThrow('belongs to member');
  rmSync(fake.walDir, { recursive: true });
  await expect(requireMemberOnDisk(host, spec)).rejects.toThrow('no readable WAL');
});

test('a member is recognized by its new ID during and after a repair', async () => {
  const { host, spec } = fakeAgent();
  await saveNodeKeys(host);
  await installCertificates(host, nodeCertificates);
  const original = { ...spec, memberId: otherId };
  await host.heal.saveJournal(journal({ newId: spec.memberId }));
  await expect(requireMemberOnDisk(host, original)).resolves.toBeUndefined();
  await host.heal.closeJournal();
  const member = { bootstrapId: spec.cluster.bootstrapId, memberId: spec.memberId };
  await host.heal.change((state) => ({ ...state, member }));
  await expect(requireMemberOnDisk(host, original)).resolves.toBeUndefined();
});
