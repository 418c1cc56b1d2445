import { rmSync } from 'node:fs';
import { type Authority, certificateSha256, renewAuthority } from '@etcd-agent/pki';
import { expect, test } from 'vitest';
import { bareHost } from '../adopt/testing/layouts.js';
import {
  authorizeNewCoordinator,
  awaitsCoordinatorTakeover,
  keepPreviousIdentity,
  refuseOtherCoordinator,
} from './replaced-coordinator.js';
import { newAuthority, otherCa, testCa, testIdentity } from './testing/test-pki.js';

async function member() {
  const { fake, host, spec } = bareHost();
  await host.store.saveIdentity(testIdentity);
  await host.store.saveSpec(spec);
  const authorize = ({ certificate }: Authority, of = spec) =>
    authorizeNewCoordinator(host, { agentCaSha256: certificateSha256(certificate) } as never, of);
  const admit = ({ certificate }: Authority) => refuseOtherCoordinator(host, certificate);
  return { fake, host, spec, authorize, admit };
}

test("another coordinator needs root's authorization for its CA and for this cluster", async () => {
  const { fake, authorize, admit } = await member();
  await expect(admit(otherCa)).rejects.toThrow('another coordinator');
  await authorize(testCa);
  await expect(admit(otherCa)).rejects.toThrow('another coordinator');
  await authorize(otherCa, fake.spec());
  await expect(admit(otherCa)).rejects.toThrow('another coordinator');
  await authorize(otherCa);
  await expect(admit(otherCa)).resolves.toBeUndefined();
});

test('no authorization is needed for a renewed or rotated CA, or on a host without data', async () => {
  const { fake, admit } = await member();
  await admit(await renewAuthority(testCa, '48h', new Date()));
  await admit(await newAuthority('test G2'));
  rmSync(fake.dataDir, { recursive: true });
  await expect(admit(otherCa)).resolves.toBeUndefined();
});

test('the spec counts as obsolete only after both the authorization and a new enrolment', async () => {
  const { host, spec, authorize } = await member();
  expect(await awaitsCoordinatorTakeover(host, spec, testIdentity)).toBe(false);
  await authorize(otherCa);
  expect(await awaitsCoordinatorTakeover(host, spec, testIdentity)).toBe(true);
  const own = spec.agents[0]!;
  const agents = [
    { ...own, name: 'etcd1' },
    { ...own, certificateSha256: certificateSha256(testIdentity.certificate) },
  ];
  expect(await awaitsCoordinatorTakeover(host, { ...spec, agents }, testIdentity)).toBe(false);
});

test('a private copy of the identity is kept only if the CA changes', async () => {
  const { fake, host } = await member();
  const copy = fake.path(`agent/identity.previous-${testIdentity.tokenId}.json`);
  await keepPreviousIdentity(host, testIdentity);
  expect(await host.files.exists(copy)).toBe(false);
  await keepPreviousIdentity(host, { ...testIdentity, agentCa: otherCa.certificate });
  expect(JSON.parse(await host.files.readText(copy))).toEqual(testIdentity);
  expect(await host.files.stat(copy)).toMatchObject({ mode: 0o600 });
});
test("the previous coordinator's state is moved aside only for its authorized replacement", async () => {
  const { host, authorize } = await member();
  const { files, paths } = host;
  const next = { ...testIdentity, agentCa: otherCa.certificate };
  await files.writeAtomic(paths.stateCopy, 'copy', { mode: 0o600 });
  await keepPreviousIdentity(host, next);
  expect(await files.exists(paths.stateCopy)).toBe(true);
  await authorize(otherCa);
  await keepPreviousIdentity(host, next);
  expect(await files.exists(paths.stateCopy)).toBe(false);
  expect(await files.readText(`${paths.stateCopy}.previous-${testIdentity.tokenId}`)).toBe('copy');
});
