/** Long sequences of certificate commands, checked with etcdctl and curl. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { expectExit, rotatingEtcdVersion } from '../support/index.js';
import { rotateCaArgs, setUpOperator } from '../worlds/careless/certificates/fixture.js';
import { runSeed, versionOfSeed } from '../worlds/careless/run-seed.js';

test('random certificate commands lock no client out', { timeout: 900_000 }, async () => {
  const { failure } = await runSeed({
    mode: 'certificates',
    seed: 1,
    commands: 4,
    version: rotatingEtcdVersion(versionOfSeed(1)),
  });
  if (failure !== undefined) expect.fail(failure);
});

test('rotate-ca --stolen locks out all previous certificates, with a new CA under the same root or to and from an external signer', async () => {
  const { operator, company } = await setUpOperator();
  const { clients } = operator;
  const first = await company(2);
  await operator.mustBootstrap(1, { etcdCa: first.setting });
  for (const next of [await company(1, undefined, 0, first.root), await company(2, 'signer'), undefined]) {
    await operator.must(operator.nameCas({ etcdCa: next?.setting }));
    await clients.copyOperator();
    clients.denied.push(...clients.valid.splice(0));
    await operator.must(rotateCaArgs('--stolen'));
    await operator.issue('app');
    await clients.expectDenied();
  }
  await operator.expectHealthy();
});

test('a CA rotation can be aborted after nodes have joined during its overlap', async () => {
  const { site, cluster, operator, company } = await setUpOperator();
  await operator.mustBootstrap(1);
  const key = () => readFileSync(join(cluster.stateDir, 'ca', 'etcd-root-ca-key.pem'), 'utf8');
  const previousKey = key();
  await operator.must(operator.nameCas({ etcdCa: (await company(2)).setting }));
  // A node that joins during the overlap has never had certificates from the previous CAs.
  await operator.must(rotateCaArgs());
  await operator.issue('updated');
  const unlisted = await operator.clients.copyOperator();
  const topology = site.inForce();
  expectExit(
    await site.run([
      ...site.write({ ...topology, nodes: [...topology.nodes, ...site.takeSpares(2)] }),
      '--yes',
    ]),
    0,
  );
  await cluster.installTokens(['etcd1', 'etcd2']);
  await cluster.startAgents(cluster.nodes.slice(1, 3));
  expectExit(await cluster.bootstrap(), 0);
  await operator.inspector.settle();
  await operator.must(rotateCaArgs('--abort'));
  await operator.must(['restart', '--pending', '--yes']);
  expect(key()).toBe(previousKey);
  operator.clients.release(operator.clients.valid.slice(1));
  await operator.must(['certs', 'revoke', 'updated', '--yes']);
  operator.clients.denied.push(unlisted);
  await operator.clients.expectDenied();
  await operator.expectHealthy();
});
