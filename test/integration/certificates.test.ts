/** Certificate renewal on a running cluster, before and after expiry. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { describe, expect, type TestContext, test } from 'vitest';
import { describeOutcome, expectExit, rotatingEtcd, runProgram, sleep, waitFor } from '../support/index.js';
import { expectOnlyDelays } from '../worlds/loopback/availability.js';
import { connectRepeatedly } from '../worlds/loopback/connection-attempts.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

interface Row {
  readonly node: string;
  readonly name: string;
  readonly notAfter: string;
  readonly standing: string;
}

/**
 * Certificates are backdated by five minutes, rounded to the nearest minute, so the remaining lifetime varies by ±30 s.
 */
async function startWorld(
  { onTestFinished }: TestContext,
  expiry?: string,
  caExpiry = '87600h',
): Promise<HealingWorld> {
  const pki = `pki: { key: { algo: ecdsa, size: 256 }${expiry === undefined ? '' : `, expiry: ${expiry}, caExpiry: ${caExpiry}`} }`;
  const world = await HealingWorld.start({
    version: rotatingEtcd('3.5.30'),
    arrange: (cluster) =>
      cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8').replace(/^pki: .*$/m, pki)),
  });
  onTestFinished(() => world.close());
  return world;
}

async function check(world: HealingWorld, code = 0): Promise<readonly Row[]> {
  const outcome = await world.cluster.coordinator(['certs', 'check', '-o', 'json']);
  expect(outcome.code, describeOutcome(outcome)).toBe(code);
  return (JSON.parse(outcome.stdout) as { certificates: Row[] }).certificates;
}

/** Edits the stored topology, because `apply` would also renew. Otherwise the new certificates could expire during the restarts. */
function extendLifetimes({ cluster }: HealingWorld): void {
  const file = join(cluster.stateDir, 'cluster.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll('6m45s', '87600h'));
}

/** A single command must restore the cluster's health. */
async function renewAndExpectHealthy({ cluster }: HealingWorld): Promise<void> {
  await cluster.must(['certs', 'renew', '--due']);
  await waitFor('a healthy cluster', async () => (await cluster.coordinator(['status'])).code === 0, 60_000);
}

const serials = (world: HealingWorld) =>
  world.nodes.flatMap(({ confDir }) =>
    ['etcd.pem', 'peer.pem'].map((file) => readCertificate(readFileSync(join(confDir, file), 'utf8')).serial),
  );

describe('certificates', () => {
  test('are renewed while clients connect and write, without a restart', async (context) => {
    const world = await startWorld(context);
    const pids = world.cluster.etcdPids();
    const before = { rows: await check(world), serials: serials(world) };
    // Each node has four certificates and three CAs. The coordinator has two certificates and three CAs.
    expect(before.rows).toHaveLength(3 * 7 + 5);
    const due = await world.cluster.must(['certs', 'renew', '--due']);
    expect(due.stdout).toContain('no certificate was renewed');
    const stop = await connectRepeatedly(world.cluster, 6, 101);
    const { written } = await world.roundWithoutOutage(async () => {
      for (let round = 0; round < 3; round += 1) await world.cluster.must(['certs', 'renew']);
    });
    const { answered, failures } = await stop();
    expect(failures).toEqual([]);
    expect(answered).toBeGreaterThan(100);
    expectOnlyDelays(written);
    expect(world.cluster.etcdPids()).toEqual(pids);
    for (const serial of serials(world)) expect(before.serials).not.toContain(serial);
    const renewed = await check(world);
    const expiryOf = (rows: readonly Row[], name: string) => rows.find((row) => row.name === name)!.notAfter;
    expect(expiryOf(renewed, 'etcd CA')).toBe(expiryOf(before.rows, 'etcd CA'));
    // The agents still authenticate each other, even after a restart.
    await world.nodes[1]!.terminateAgent();
    await world.nodes[1]!.startAgent();
    await world.waitUntilHealthy(30_000);
    const status = await world.cluster.coordinator(['status', '-o', 'json']);
    expectExit(status, 0);
    expect(JSON.parse(status.stdout).rewrittenFiles).toEqual([]);
  });

  test('with a lifetime of minutes are renewed repeatedly without a failed connection', async (context) => {
    const world = await startWorld(context, '8m');
    const { topologyFile } = world.cluster;
    const stop = await connectRepeatedly(world.cluster, 3);
    const seen = new Set(serials(world));
    for (let round = 0; seen.size < 4 * 6; round += 1) {
      expect(round).toBeLessThan(60);
      // Both `certs renew --due` and a routine `apply` renew certificates.
      await world.cluster.must(round % 2 === 0 ? ['certs', 'renew', '--due'] : ['apply', '-f', topologyFile]);
      for (const serial of serials(world)) seen.add(serial);
      await sleep(2_000);
    }
    expect((await stop()).failures).toEqual([]);
  });

  test('work again after one renewal if the CA was renewed, but the running members still use its old, expired certificate', async (context) => {
    const world = await startWorld(context, '6m45s', '6m45s');
    const { cluster } = world;
    extendLifetimes(world);
    await cluster.must(['certs', 'renew']);
    await waitFor(
      'the loaded CAs to expire',
      async () => (await check(world, 7).catch(() => [])).some(({ name }) => name === 'etcd CA in use'),
      180_000,
      1_000,
    );
    await renewAndExpectHealthy(world);
    expect((await check(world)).map(({ standing }) => standing)).not.toContain('expired');
  });

  test('are renewed together with an expiring CA, which members load on restart', async (context) => {
    const world = await startWorld(context, '9m', '9m');
    const { cluster } = world;
    const previous = await cluster.etcdctlVariables();
    const copies = Object.entries(previous).map(([name, path]) => {
      if (!/_(CACERT|CERT|KEY)$/.test(name)) return [name, path];
      const copy = join(cluster.dir, name);
      copyFileSync(path, copy);
      return [name, copy];
    });
    const renewed = await cluster.must(['certs', 'renew']);
    expect(renewed.stderr).toMatch(/next: .* restart --pending/);
    const status = await cluster.must(['status']);
    expect(status.stdout).toContain('etcd0 has a pending restart: the updated CA bundle');
    const stop = await connectRepeatedly(cluster, 3);
    await world.roundWithoutOutage(async () => {
      await cluster.must(['restart', '--pending', '--yes']);
    });
    // A restarting member refuses connections.
    expect(
      (await stop()).failures.filter((why) => !/ECONNREFUSED|hang up|ECONNRESET|disconnected/.test(why)),
    ).toEqual([]);
    expectExit(await cluster.coordinator(['restart', '--pending', '--yes']), 0);
    // This client still has the previous CA certificate and a client certificate issued by it.
    const args = ['get', 'x'];
    const { code, stderr } = await runProgram(cluster.binaries.etcdctl, args, {
      env: Object.fromEntries(copies),
    });
    expect(code, stderr).toBe(0);
  });

  test('recover with one renewal after they and their CAs have expired', async (context) => {
    const world = await startWorld(context, '6m45s', '6m45s');
    extendLifetimes(world);
    await waitFor(
      'the CAs and certificates to expire',
      async () =>
        (await check(world, 7).catch(() => [])).filter(({ standing }) => standing === 'expired').length >= 9,
      180_000,
      5_000,
    );
    await renewAndExpectHealthy(world);
  });
});
