/** Certificate renewal on a running cluster, before and after expiry. */

import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDueForRenewal, readCertificate } from '@etcd-agent/pki';
import { describe, expect, type TestContext, test } from 'vitest';
import {
  describeOutcome,
  etcdctlTimeouts,
  expectExit,
  rotatingEtcdVersion,
  runProgram,
  sleep,
  waitFor,
} from '../support/index.js';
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
    healing: { hang: '1m' },
    version: rotatingEtcdVersion('3.5.30'),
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
  writeFileSync(file, readFileSync(file, 'utf8').replace(/(expiry|caExpiry): \d+s/g, '$1: 87600h'));
}

/** A single command must restore the cluster's health. */
async function renewAndExpectHealthy({ cluster }: HealingWorld): Promise<void> {
  await cluster.must(['certs', 'renew', '--due']);
  await waitFor(
    'a healthy cluster',
    async () => (await cluster.coordinator(['status'])).code === 0,
    120_000,
    1_000,
  );
}

const serials = (world: HealingWorld) =>
  world.nodes.flatMap(({ confDir }) =>
    ['etcd.pem', 'peer.pem'].map((file) => readCertificate(readFileSync(join(confDir, file), 'utf8')).serial),
  );

const installed = ({ nodes }: HealingWorld, file: string) => readCertificate(nodes[0]!.read('etc', file)!);

/** Returns a lifetime that ends in 90 s, which leaves time for a bootstrap and a renewal on a busy machine. */
function shortLifetime(): string {
  const nowSeconds = Math.floor(Date.now() / 1_000);
  const notBeforeSeconds = Math.round(nowSeconds / 60) * 60 - 300;
  return `${nowSeconds + 90 - notBeforeSeconds}s`;
}

describe('certificates', () => {
  test('are renewed while clients connect and write, without a restart', async (context) => {
    const world = await startWorld(context);
    const pids = world.cluster.etcdPids();
    const before = { rows: await check(world), serials: serials(world) };
    // Each node has four certificates and three CAs. The coordinator has two certificates and three CAs.
    expect(before.rows).toHaveLength(3 * 7 + 5);
    const due = await world.cluster.must(['certs', 'renew', '--due']);
    expect(due.stdout).toContain('no certificate was renewed');
    const stop = await connectRepeatedly(world.cluster, 3, 101);
    const { written } = await world.roundWithoutOutage(async () => {
      await world.cluster.must(['certs', 'renew']);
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
    await world.waitUntilHealthy(60_000);
    const status = await world.cluster.coordinator(['status', '-o', 'json']);
    expectExit(status, 0);
    expect(JSON.parse(status.stdout).rewrittenFiles).toEqual([]);
  });

  test('are renewed by a routine apply when they are due', async (context) => {
    const world = await startWorld(context, '480s');
    const before = serials(world);
    await waitFor(
      'the renewal to be due',
      () => isDueForRenewal(installed(world, 'etcd.pem'), new Date()),
      120_000,
      1_000,
    );
    await world.cluster.must(['apply', '-f', world.cluster.topologyFile, '--no-converge']);
    expect(before).not.toContain(installed(world, 'etcd.pem').serial);
  });

  test('are renewed together with an expiring CA, which members load on restart', async (context) => {
    const world = await startWorld(context, '540s', '540s');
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
    expect(status.stdout).toMatch(/^note: etcd0.*: pending restart: the updated CA bundle/m);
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
      env: { ...Object.fromEntries(copies), ...etcdctlTimeouts },
    });
    expect(code, stderr).toBe(0);
  });

  test.for(['every certificate', 'the CA in use'])(
    'work again after one renewal if %s has expired',
    async (expired, context) => {
      const lifetime = shortLifetime();
      const world = await startWorld(context, lifetime, lifetime);
      const { notAfter } = installed(world, 'etcd-root-ca.pem');
      extendLifetimes(world);
      // The running members keep the CA certificate that they loaded at startup.
      if (expired === 'the CA in use') await world.cluster.must(['certs', 'renew']);
      await sleep(notAfter.getTime() + 2_000 - Date.now());
      const rows = (await check(world, 7)).filter(({ standing }) => standing === 'expired');
      expect(rows.map(({ name }) => name)).toContain(
        expired === 'the CA in use' ? 'etcd CA in use' : 'etcd CA',
      );
      await renewAndExpectHealthy(world);
      if (expired === 'the CA in use')
        expect((await check(world)).map(({ standing }) => standing)).not.toContain('expired');
    },
  );
});
