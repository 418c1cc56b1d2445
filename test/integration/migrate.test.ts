/** `coordinator migrate` from real etcd 3.2 into a cluster that uses the old CA. The tests share both clusters. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  etcdctlTimeouts,
  expectExit,
  runProgram,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { interruptAt } from '../support/interruption.js';
import { needs } from '../tools/needs.js';
import { base64, LegacyCluster } from '../worlds/legacy/legacy-cluster.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';

const confirmed = ['--yes', '--confirm', 'test'];
const longLease = 1001;
const expiringLease = 1002;
const setups = [
  { nodes: 1, rsaBits: 2048 },
  { nodes: 3, rsaBits: 4096 },
] as const;
let source: LegacyCluster;
let target: TestCluster;

const overTls = () => ['--endpoints', source.tlsURLs.join(','), ...source.tlsOptions];
const overHttp = () => ['--endpoints', source.plainURL];
const migrate = (...args: string[]) => ['migrate', '--settle', '1s', '--discard-v2', '-o', 'json', ...args];

/** Runs etcdctl against the target as an application that still has its old CA file and certificate. */
function application(...args: string[]) {
  const options = ['--endpoints', target.nodes[0]!.clientURL, ...source.tlsOptions];
  return runProgram(target.binaries.etcdctl, [...options, ...args], {
    env: { ETCDCTL_API: '3', ...etcdctlTimeouts },
  });
}

/** Converts numbers to strings, because etcdctl and the JSON gateway encode them differently. */
const normalized = (kvs: unknown): unknown =>
  JSON.parse(JSON.stringify(kvs), (_, value: unknown) => (typeof value === 'number' ? String(value) : value));

describe.runIf(needs('etcd 3.2', 'cfssl')).each(setups)(
  'migration from etcd 3.2 with RSA-$rsaBits to a cluster of $nodes',
  ({ nodes, rsaBits }) => {
    beforeAll(async () => {
      source = await LegacyCluster.start(3, rsaBits);
      const etcdCa = `{ cert: ${source.dir}/etcd-root-ca.pem, key: ${source.dir}/etcd-root-ca-key.pem }`;
      target = await testCluster({ nodes, pki: `{ key: { algo: ecdsa, size: 256 }, etcdCa: ${etcdCa} }` });
      await target.prepare();
      expectExit(await target.bootstrap(), 0);
      await Promise.all(Array.from({ length: 100 }, (_, at) => source.put(`/app/${at}`, `value ${at}`)));
      await source.put(Uint8Array.of(0xff, 0, 0xfe), Uint8Array.of(0, 0x80, 0xff));
      await source.put(Uint8Array.of(0), '');
      for (const ID of [longLease, expiringLease]) {
        await source.call('lease/grant', { ID, TTL: 3600 });
        await source.put(`/lease/${ID}`, 'owner', ID);
      }
      await fetch(`${source.plainURL}/v2/keys/coreos.com/network/config?value=flannel`, { method: 'PUT' });
      return () => {
        for (const member of source.members) member.kill('SIGKILL');
        return target.close();
      };
    });

    test('is refused if the source is the target cluster itself, or if a client still writes to the source', async () => {
      const before = target.record();
      expectExit(
        await target.coordinator(migrate(...confirmed), { env: await target.etcdctlVariables() }),
        6,
      );
      const alias = `https://localhost:${target.nodes[0]!.ports.client}`;
      expectExit(
        await target.coordinator(migrate('--endpoints', alias, ...source.tlsOptions, ...confirmed)),
        6,
      );
      let isWriting = true;
      const writer = (async () => {
        for (let at = 0; isWriting; at++) {
          await source.put('/app/0', `write ${at}`);
          await new Promise((resolve) => setTimeout(resolve, 100));
        }
      })();
      try {
        expectExit(await target.coordinator(migrate(...overTls(), ...confirmed)), 6, '/app/0');
        const { stdout, stderr } = await target.must(migrate(...overHttp(), '--dry-run'));
        expect(JSON.parse(stdout).remaining).toContain('free disk space afterward');
        expect(stderr).toMatch(/nothing was changed\nnext: .* migrate (?!.*--dry-run)/);
        expect(JSON.parse(stdout)).toMatchObject({ writers: 'writing', keys: 104, certificates: 'none' });
      } finally {
        isWriting = false;
        await writer;
      }
      expect(target.record()).toEqual(before);
    });

    test('is refused if the source has v2 keys, or an idle Patroni that is not paused', async () => {
      const before = target.record();
      expectExit(
        await target.coordinator(['migrate', ...overTls(), ...confirmed]),
        6,
        '1 key in the v2 store',
        '--discard-v2',
      );
      const ID = longLease + expiringLease;
      await source.call('lease/grant', { ID, TTL: 3600 });
      await source.put('/service/db/members/pg1', '{"api_url":"","conn_url":""}', ID);
      const outcome = await target.coordinator(migrate(...overTls(), ...confirmed));
      await source.call('kv/lease/revoke', { ID });
      expectExit(outcome, 6, 'Patroni is not paused in /service/db/');
      expect(target.record()).toEqual(before);
    });

    test('a killed migration resumes, copies every key, keeps the certificates and leaves the source unchanged', async () => {
      // A compacted deletion leaves the source's revision ahead of its newest stored key.
      await source.call('kv/deleterange', { key: base64('/app/99') });
      await source.call('kv/compaction', { revision: (await source.contents()).revision, physical: true });
      const before = await source.contents();
      const killed = await interruptAt(target, migrate(...overTls(), ...confirmed), 'Stop etcd', 'SIGKILL');
      expect(killed.signal, killed.stderr).toBe('SIGKILL');
      expect(await source.contents()).toEqual(before);
      expect((await target.coordinator(['status'])).stdout).toContain('next: run the same migrate command');

      // etcd expires a lease by revoking it. That raises the revision, but is not a client's write.
      await source.call('kv/lease/revoke', { ID: expiringLease });
      const expired = await source.contents();
      const { stdout } = await target.must(migrate(...overTls(), ...confirmed));
      expect(JSON.parse(stdout)).toMatchObject({
        source: { version: '3.2.17', revision: before.revision, v2Keys: 1 },
        keys: 103,
        leasedKeys: 2,
        certificates: 'accepted',
        auth: { enabled: false },
        endpoints: target.nodes.map(({ clientURL }) => clientURL),
      });
      expect(await source.contents()).toEqual(expired);
      const read = await application('get', '', '--from-key', '-w', 'json');
      expect(normalized(JSON.parse(read.stdout).kvs)).toEqual(before.kvs);
      expectExit(await application('put', '/app/new', 'on the target'), 0);
      expectExit(await application('lease', 'keep-alive', '--once', longLease.toString(16)), 0);
      expect(readdirSync(target.stateDir).filter((name) => name.includes('migrat'))).toEqual([]);
      expectExit(await target.coordinator(migrate(...overTls(), ...confirmed)), 6, '--replace');
    });

    test("fails if the source is written to after its snapshot, and restore undo brings back the target's previous data", async () => {
      const args = migrate(...overTls(), '--replace', ...confirmed);
      expectExit(
        await interruptAt(target, args, 'Stop etcd', 'SIGINT'),
        130,
        /\ninterrupted; the cluster is down, and a migration .*\nnext: .* restore --resume\nor roll back: .* restore undo\n$/,
      );
      await source.put('/app/late', 'after the snapshot');
      expectExit(await target.coordinator(['restore', '--resume']), 0, 'migrate');
      expectExit(await target.coordinator(args), 1, '/app/late');
      await target.must(['restore', 'undo', ...confirmed]);
      expect((await application('get', '/app/new', '--print-value-only')).stdout).toBe('on the target\n');
    });

    test('users and passwords are migrated, and the operator keeps access', async () => {
      const password = 'old-root-secret';
      await source.call('auth/user/add', { name: 'root', password });
      await source.call('auth/user/grant', { user: 'root', role: 'root' });
      await source.call('auth/user/add', { name: 'app', password: 'app-secret' });
      await source.call('auth/role/add', { name: 'app' });
      await source.call('auth/role/grant', {
        name: 'app',
        perm: { permType: 'READ', key: base64('/app/1') },
      });
      await source.call('auth/user/grant', { user: 'app', role: 'app' });
      await source.call('auth/enable', {});
      const args = migrate(...overHttp(), '--replace', ...confirmed);
      expectExit(await target.coordinator(args), 7);
      const file = join(source.dir, 'password');
      writeFileSync(file, `${password}\n`);
      const { stdout, stderr } = await target.must([...args, '--user', 'root', '--password-file', file]);
      const users = ['app', 'root'].map((name) => ({ name, roles: [name] }));
      expect(JSON.parse(stdout).auth).toEqual({ enabled: true, users });
      expect(stdout + stderr + readFileSync(join(target.stateDir, 'audit.jsonl'), 'utf8')).not.toContain(
        password,
      );
      const asApp = (key: string) =>
        application('--user', 'app:app-secret', 'get', key, '--print-value-only');
      expect((await asApp('/app/1')).stdout).toBe('value 1\n');
      expect((await asApp('/app/2')).code).not.toBe(0);
      expectExit(await target.etcdctl(['put', '/operator', 'still root']), 0);
      await target.must(['status']);
    });

    if (nodes === 3) {
      test('the agents still repair a member with the migrated authentication', async () => {
        const node = target.nodes[2]!;
        await wipeDataDir(node, 'killed');
        const isRepaired = async () => (await target.etcdctl(['get', '/app/1'], [node])).code === 0;
        await waitFor('the repair', isRepaired, 300_000);
      });
    }

    test('a source without quorum is refused', async () => {
      const before = target.record();
      for (const member of source.members.slice(1)) member.kill('SIGKILL');
      const login = ['--user', 'root', '--password-file', join(source.dir, 'password')];
      expectExit(await target.coordinator(migrate(...overHttp(), ...login, '--replace', ...confirmed)), 6);
      expect(target.record()).toEqual(before);
    });
  },
);
