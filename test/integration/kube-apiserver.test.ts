/** A real kube-apiserver, whose files, restarts and etcd user come only from the steps that the coordinator prints, or from a guide. */

import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  defaultEtcdVersion,
  etcdBinaries,
  expectExit,
  type ProgramOutcome,
  waitFor,
} from '../support/index.js';
import { needs } from '../tools/needs.js';
import { damageDatabase } from '../worlds/damage/page-faults.js';
import { continuousBackupYaml, waitMs } from '../worlds/history/archived-cluster.js';
import { KubernetesWorld, lifetimeMsMax } from '../worlds/kubernetes/kubernetes-world.js';
import { UnmanagedEtcd } from '../worlds/kubernetes/unmanaged-etcd.js';

const createCompanyCa = `
ca() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -addext keyUsage=critical,keyCertSign,cRLSign "$@"; }
ca -subj '/CN=Company Root' -days 7300 -keyout root-key.pem -out root.pem
ca -subj '/CN=Company Servers' -days 3650 -keyout issuing-key.pem -out issuing.pem -CA root.pem -CAkey root-key.pem \\
  -addext basicConstraints=critical,CA:true,pathlen:0
cat issuing.pem root.pem > company.pem`;

describe.runIf(needs('root', 'kube-apiserver'))('kube-apiserver', { timeout: lifetimeMsMax }, () => {
  let world: KubernetesWorld;

  beforeAll(async () => {
    world = new KubernetesWorld();
    await world.start();
  });

  if (etcdBinaries(defaultEtcdVersion).etcdutl !== undefined)
    test('serves the same objects from a data directory that was salvaged as the guide describes', async () => {
      const etcd = new UnmanagedEtcd(world);
      const shop = '/api/v1/namespaces/shop';
      const eventually = (script: string) =>
        waitFor(script, async () => (await world.run(script)).code === 0, waitMs, 500);
      const startApiServer = async () => {
        await world.startApiServer([`--etcd-servers=${etcd.clientURL} --etcd-compaction-interval=1s`]);
        await eventually('api /readyz');
      };
      const create = (prefix: string) =>
        world.must(`for n in $(seq 5); do for kind in configmaps secrets; do
          api ${shop}/$kind -d '{"metadata":{"name":"${prefix}-'$n'"},"data":{"price":"abc'$n'"}}'
        done; done`);
      const list = async (path: string) =>
        JSON.parse((await world.must(`api ${path} --retry 5`)).stdout).items;
      const objects = async () => ({
        configMaps: await list(`${shop}/configmaps`),
        secrets: await list(`${shop}/secrets`),
        namespaces: await list('/api/v1/namespaces'),
        services: await list('/api/v1/services'),
      });

      etcd.start();
      await startApiServer();
      await world.must(`api /api/v1/namespaces -d '{"metadata":{"name":"shop"}}'`);
      await create('old');
      await world.must(`etcdctl --endpoints=${etcd.clientURL} snapshot save backup.db`);
      await create('new');
      await world.must(`api ${shop}/configmaps/old-1 -X DELETE`);
      const [{ metadata }] = await list(`${shop}/secrets`);
      await eventually(
        `etcdctl --endpoints=${etcd.clientURL} get key --rev=${metadata.resourceVersion} 2>&1 | grep compacted`,
      );
      const before = await objects();
      expect(before.configMaps).toHaveLength(9);
      await etcd.kill();
      await world.killApiServer();
      damageDatabase(etcd.dataDir, 'zeroedLeaf');
      expect((await etcd.start().ended).stderr).toContain('panic');

      await etcd.followGuide('Stop etcd and copy its data');
      expect(await etcd.followGuide('Salvage the data')).toContain('Exact up to raft entry');
      await etcd.followGuide('Plain etcd');
      await startApiServer();
      // This includes every UID and resource version.
      expect(await objects()).toEqual(before);
      await create('later');
      await world.must(`api ${shop}/secrets/${metadata.name} -X PUT -d '${JSON.stringify({ metadata })}'`);
      expect(await list(`${shop}/configmaps`)).toHaveLength(14);
      await world.killApiServer();
      await etcd.kill();
    });

  test('keeps writing and compacting through a CA rotation and auth enable', async () => {
    const { dir } = world;
    const issued = await world.must('coordinator certs client k8s --for kube-apiserver');
    const flags = issued.stdout.replaceAll('=/etc/', `=${dir}/etc/`).trim().split('\n');

    /** Performs the printed steps in order, and returns the outcome of the last command among them. */
    const follow = async (printed: ProgramOutcome): Promise<ProgramOutcome> => {
      let last = printed;
      for (const line of printed.stderr.split('\n')) {
        const copy = /copy the files in (\S+) to (\S+)/.exec(line);
        const command = /coordinator (certs client|certs rotate-ca|restart)\b[^#;]*/.exec(line);
        if (copy !== null) cpSync(copy[1]!, join(dir, copy[2]!), { recursive: true });
        else if (line.includes('restart every kube-apiserver')) await world.restartApiServer(flags);
        else if (command !== null && !/to renew it|--abort/.test(line)) {
          last = await world.must(command[1] === 'certs client' ? command[0] : `${command[0]} --yes`);
          await world.expectWritesAndCompaction();
        }
      }
      return last;
    };
    await follow(issued);

    await world.must(createCompanyCa);
    const { stdout: topology } = await world.must('coordinator topology');
    const etcdCa = `etcdCa: { cert: ${dir}/company.pem, key: ${dir}/issuing-key.pem }`;
    writeFileSync(join(dir, 'cluster.yaml'), topology.replace('pki: {', `pki: { ${etcdCa},`));
    const rotated = await follow(await world.must('coordinator apply -f cluster.yaml --yes'));
    const finished = await follow(rotated);
    await follow(finished);
    const status = JSON.parse((await world.must('coordinator status -o json')).stdout);
    expect(status.caExchange).toBeNull();
    expect((await world.must('coordinator restart --pending')).stdout).toContain(
      'no member has a pending restart',
    );
    await world.must('openssl verify -CAfile root.pem -untrusted issuing.pem etc/kubernetes/etcd/client.pem');

    await world.must('coordinator auth enable --yes');
    const auth = JSON.parse((await world.must('coordinator auth status -o json')).stdout);
    expect(auth).toMatchObject({ enabled: true, lockedOut: [] });
    await world.expectWritesAndCompaction();
  });

  test("gets a namespace's deleted objects back after a compaction, through the undo that data log prints", async () => {
    const { dir } = world;
    const json = async (script: string) => JSON.parse((await world.must(script)).stdout);
    const { stdout: topology } = await world.must('coordinator topology');
    writeFileSync(
      join(dir, 'cluster.yaml'),
      topology.replace(/^snapshots:.*\n( .*\n)*/m, '') + continuousBackupYaml,
    );
    await world.must('coordinator apply -f cluster.yaml --yes');
    const isArchiving = async () =>
      (await json('coordinator snapshot list -o json || true')).recoverable.length >= 3;
    await waitFor('a recovery window on every node', isArchiving, waitMs, 5_000);

    const path = '/api/v1/namespaces/shop/configmaps';
    const objects = async () => {
      const items: { metadata: object }[] = (await json(`api ${path} --retry 5`)).items;
      return items.map((item) => ({ ...item, metadata: { ...item.metadata, resourceVersion: undefined } }));
    };
    await world.must(`api /api/v1/namespaces -d '{"metadata":{"name":"shop"}}'
      for n in $(seq 8); do api ${path} -d '{"metadata":{"name":"item-'$n'"},"data":{"price":"'$n'"}}'; done`);
    const before = await objects();
    expect(before).toHaveLength(8);
    await world.must(`api ${path} -X DELETE`);
    await world.expectWritesAndCompaction();
    expect(await objects()).toEqual([]);

    const log = await world.must('coordinator data log /registry/configmaps/shop/');
    expectExit(log, 0, 'to undo the delete of configmap/shop/item-');
    await world.must(`${/^to undo [^:]+: (.* data restore .* --deleted .*)$/m.exec(log.stderr)![1]} --yes`);
    expect(await objects()).toEqual(before);
    await world.expectWritesAndCompaction();
  });
});
