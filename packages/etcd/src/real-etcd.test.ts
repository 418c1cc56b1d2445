import { spawnSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readdirSync, readFileSync, readSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import type { IHashKVResponse } from 'etcd3';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { EtcdAdmin, MemberStatus } from './client/admin.js';
import { EtcdError } from './client/admin.js';
import { connectEtcd } from './client/etcd3-admin.js';
import { toEtcdError } from './client/etcd3-errors.js';
import type { EtcdConnection } from './client/rpc.js';
import type { EtcdConfSettings } from './config/conf-settings.js';
import { isWalSegment, readWalMetadata, walHeadBytes } from './disk/wal.js';
import { bootstrapMemberId, clusterIdOf, memberIdFromUint64 } from './ids.js';
import { type RejectionReason, rejectedConnections } from './logs/rejected-connections.js';
import type { TestCertificates } from './real-etcd/certificates.js';
import { createInvalidCertificates, createTestCertificates } from './real-etcd/certificates.js';
import {
  callDeadlineMs as deadlineMs,
  etcdEnvironmentOf,
  newMembers,
  startCluster,
  clusterToken as token,
  waitForHealthyMember,
} from './real-etcd/cluster.js';
import { EtcdProcess, etcdBinary, freePorts, installedEtcdVersions } from './real-etcd/processes.js';
import { featuresOf, parseEtcdVersion } from './versions/versions.js';

const root = mkdtempSync(join(tmpdir(), 'real-etcd-'));

let certificates: TestCertificates;
let untrustedCertificates: TestCertificates;
beforeAll(() => {
  certificates = createTestCertificates(root);
  untrustedCertificates = createTestCertificates(root);
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.each(installedEtcdVersions('3.3.25', '3.4.23', '3.5.16', '3.5.30', '3.6.18', '3.7.5'))(
  'three members of real etcd %s',
  (text) => {
    const processes: EtcdProcess[] = [];
    const admins: EtcdAdmin[] = [];
    let members: EtcdConfSettings[] = [];
    /** A second address for the first member that is not listed in its certificate. */
    let unnamedEndpoint = '';

    beforeAll(async () => {
      const binary = etcdBinary(text);
      const ports = await freePorts(7);
      unnamedEndpoint = `https://127.0.0.2:${ports[6]}`;
      members = newMembers(ports, join(root, text), certificates).map((member, at) => ({
        ...member,
        listenClientURLs: at === 0 ? [...member.listenClientURLs, unnamedEndpoint] : member.listenClientURLs,
      }));
      for (const member of members) admins.push(await connectEtcd(asClient(member.advertiseClientURLs[0]!)));
      for (const member of members) processes.push(new EtcdProcess(binary, etcdEnvironmentOf(member, text)));
      await Promise.all(admins.map((admin) => waitForHealthyMember(admin)));
    });

    afterAll(async () => {
      for (const admin of admins) admin.close();
      await Promise.all(processes.map((process) => process.stop()));
    });

    it('use every variable in the generated etcd.conf without a warning', () => {
      members.forEach((member, at) => {
        const { log } = processes[at]!;
        expect(log).not.toMatch(environmentWarning);
        const used = log
          .split('\n')
          .filter((line) => line.includes('recognized and used environment variable'));
        for (const name of Object.keys(etcdEnvironmentOf(member, text))) {
          expect(
            used.some((line) => new RegExp(`\\b${name}\\b`).test(line)),
            `${name} is used`,
          ).toBe(true);
        }
      });
    });

    it('have the member and cluster IDs computed from their peer URLs and token', async () => {
      const expected = members.map((member) => bootstrapMemberId(member.initialAdvertisePeerURLs, token));
      const statuses = await Promise.all(admins.map((admin) => admin.status()));
      expect(statuses.map(({ memberId }) => memberId)).toEqual(expected);
      for (const status of statuses) expect(status.clusterId).toBe(clusterIdOf(expected));
    });

    it('write their member and cluster IDs to the WAL metadata', async () => {
      for (const [at, { dataDir }] of members.entries()) {
        const { memberId, clusterId } = await admins[at]!.status();
        expect(readWalMetadata(walHead(dataDir))).toEqual({ kind: 'ok', nodeId: memberId, clusterId });
      }
    });

    it('report the same leader, their version and their database size', async () => {
      let statuses: MemberStatus[] = [];
      // A busy machine can trigger elections, during which the members may disagree.
      const agreedOn = async () => {
        statuses = await Promise.all(admins.map((admin) => admin.status()));
        const ids = statuses.map(({ memberId }) => memberId);
        return ids.filter((id) => statuses.every(({ leader }) => leader === id)).length;
      };
      await expect.poll(agreedOn, { timeout: 20_000 }).toBe(1);
      for (const status of statuses) {
        expect(status).toMatchObject({ version: text, isLearner: false });
        expect(status.dbSizeBytes).toBeGreaterThan(0);
        expect(status.raftIndex).toMatch(/^[1-9]\d*$/);
        expect(status.raftTerm).toMatch(/^[1-9]\d*$/);
      }
    });

    it.each([true, false])('list all members as started voters (linearizable: %s)', async (linearizable) => {
      for (const admin of admins) {
        const list = await admin.memberList({ linearizable });
        expect(list.map(({ name }) => name).sort()).toEqual(['etcd0', 'etcd1', 'etcd2']);
        for (const row of list) {
          const member = members.find(({ name }) => name === row.name)!;
          expect(row).toEqual({
            id: bootstrapMemberId(member.initialAdvertisePeerURLs, token),
            name: member.name,
            peerURLs: member.initialAdvertisePeerURLs,
            clientURLs: member.advertiseClientURLs,
            role: 'voter',
            started: true,
          });
        }
      }
    });

    it('return a value through one member that was written through another', async () => {
      const [first, second] = admins as [EtcdAdmin, EtcdAdmin];
      expect(await second.get('greeting')).toEqual({ kind: 'absent' });
      await first.put('greeting', 'grüß dich');
      expect(await second.get('greeting')).toEqual({ kind: 'found', value: 'grüß dich' });
      await first.put('empty', '');
      expect(await second.get('empty')).toEqual({ kind: 'found', value: '' });
      expect(await second.delete('greeting')).toEqual({ deleted: 1 });
      expect(await first.delete('greeting')).toEqual({ deleted: 0 });
    });

    it('report a status and a hash that the client decodes as the etcd3 library does', async () => {
      const raw = await rawClient(members[0]!);
      onTestFinished(() => raw.close());
      const hashKv = (): Promise<IHashKVResponse> =>
        // The library's own `hashKV` misspells the method name.
        Reflect.get(raw, 'pool').exec('Maintenance', 'hashKv', {});
      // etcd may write between the reads, so all are repeated for each comparison.
      await vi.waitFor(async () => {
        const { header, leader, dbSize, raftIndex, raftTerm, ...rest } = await raw.maintenance.status();
        const status = await admins[0]!.status();
        expect(status).toMatchObject({
          memberId: memberIdFromUint64(header.member_id),
          leader: memberIdFromUint64(leader),
          revision: header.revision,
          dbSizeBytes: Number(dbSize),
          raftIndex,
          raftTerm,
        });
        const { version, raftAppliedIndex, errors, isLearner, dbSizeInUseBytes = 0 } = status;
        expect(rest).toMatchObject({
          version,
          raftAppliedIndex,
          errors,
          isLearner,
          dbSizeInUse: String(dbSizeInUseBytes),
        });
        const { hash, compact_revision: compactRevision } = await hashKv();
        expect(await admins[0]!.hashKV('0')).toEqual({ hash, compactRevision, revision: header.revision });
      }, 20_000);
    });

    it('list an alarm with the ID of the affected member', async () => {
      expect(await admins[0]!.alarms()).toEqual([]);
      const { memberId } = await admins[0]!.status();
      const memberID = BigInt(`0x${memberId}`).toString();
      const raw = await rawClient(members[0]!);
      try {
        await raw.maintenance.alarm({ action: 'Activate', memberID, alarm: 'Nospace' });
        expect(await admins[0]!.alarms()).toEqual([{ memberId, type: 'NOSPACE' }]);
        await expect(admins[0]!.put('a', 'b')).rejects.toMatchObject({ kind: 'alarmed', retryable: false });
        await raw.maintenance.alarm({ action: 'Deactivate', memberID, alarm: 'Nospace' });
      } finally {
        raw.close();
      }
      expect(await admins[0]!.alarms()).toEqual([]);
    });

    it('give a TLS error for an untrusted server, an untrusted client or a host name mismatch', async () => {
      const { ca } = certificates.client;
      const endpoint = members[0]!.advertiseClientURLs[0]!;
      await expectFailure({ ...asClient(endpoint), ca: untrustedCertificates.client.ca }, 'tls');
      await expectFailure({ ...asClient(endpoint), ...untrustedCertificates.client, ca }, 'tls');
      await expectFailure(asClient(unnamedEndpoint), 'tls');
    });

    // Runs on only two versions because it has to wait five seconds.
    if (text === '3.4.23' || text === '3.5.30') {
      it('list a newly added learner as unstarted', async () => {
        const raw = await rawClient(members[0]!);
        const url = 'https://127.0.0.1:1';
        try {
          // etcd rejects membership changes for the first five seconds after startup.
          await expect.poll(() => addLearner(raw, url), { timeout: 20_000, interval: 500 }).toBe('added');
          const learner = (await admins[1]!.memberList({ linearizable: true })).find(
            ({ role }) => role === 'learner',
          );
          expect(learner).toMatchObject({ name: '', peerURLs: [url], clientURLs: [], started: false });
          await raw.cluster.memberRemove({ ID: BigInt(`0x${learner!.id}`).toString() });
        } finally {
          raw.close();
        }
        expect(await admins[2]!.memberList({ linearizable: true })).toHaveLength(3);
      });
    }

    it('count as healthy even if etcd authentication denies the client access', async () => {
      const raw = await rawClient(members[0]!);
      try {
        await raw.auth.userAdd({ name: 'root', password: 'secret' });
        await raw.auth.roleAdd({ name: 'root' });
        await raw.auth.userGrantRole({ user: 'root', role: 'root' });
        await raw.auth.authEnable();
      } finally {
        raw.close();
      }
      const asRoot = await rawClient(members[0]!, { username: 'root', password: 'secret' });
      try {
        await expect(admins[0]!.get('greeting')).rejects.toMatchObject({
          kind: 'permissionDenied',
          retryable: false,
        });
        expect(await admins[0]!.linearizableRead()).toMatchObject({ permitted: false });
        await expectKind(admins[0]!.hashKV('0'), 'permissionDenied');
        expect(await admins[0]!.memberList({ linearizable: true })).toHaveLength(3);
        if (text === '3.5.30') await expectKind(admins[0]!.status(), 'permissionDenied');
        else expect((await admins[0]!.status()).version).toBe(text);
        // A non-root user with full read and write access can neither compare nor remove members. So an agent that
        // cannot replace its member cannot detect that the member has diverged either.
        const everything = { key: Buffer.from([0]), range_end: Buffer.from([0]) };
        await asRoot.auth.roleAdd({ name: 'all' });
        await asRoot.auth.roleGrantPermission({
          name: 'all',
          perm: { ...everything, permType: 'Readwrite' as never },
        });
        await asRoot.auth.userAdd({ name: 'client', password: 'secret' });
        await asRoot.auth.userGrantRole({ user: 'client', role: 'all' });
        expect(await admins[0]!.linearizableRead()).toMatchObject({ permitted: true });
        await expectKind(admins[0]!.hashKV('0'), 'permissionDenied');
        const last = (await admins[0]!.memberList({ linearizable: true }))[2]!;
        await expectKind(admins[0]!.memberRemove(last.id), 'permissionDenied');
      } finally {
        await asRoot.auth.authDisable();
        asRoot.close();
      }
    });

    it('after losing two, serve local requests and fail linearizable ones within the deadline', async () => {
      await Promise.all([processes[1]!.stop(), processes[2]!.stop()]);
      await expectKind(admins[1]!.status(), 'unreachable');
      await expect.poll(async () => (await admins[0]!.status()).leader, { timeout: 30_000 }).toBe('none');
      expect(await admins[0]!.memberList({ linearizable: false })).toHaveLength(3);
      for (const call of [
        () => admins[0]!.linearizableRead(),
        () => admins[0]!.memberList({ linearizable: true }),
      ]) {
        const error = await expectKind(call(), ['deadline', 'noLeader']);
        // This is the message of etcd's own timeout, which fires after seven seconds if the call has no deadline.
        expect(error.message).not.toContain('request timed out');
      }
    });
  },
);

describe('real etcd with misconfigured TLS clients', () => {
  let invalid: ReturnType<typeof createInvalidCertificates>;
  beforeAll(() => {
    invalid = createInvalidCertificates(certificates);
  });

  it.each(installedEtcdVersions('3.3.25', '3.4.23', '3.5.37', '3.6.18', '3.7.5'))(
    '%s logs the address and a recognizable reason for each rejection',
    async (version) => {
      const server = { ...certificates.server, crlFile: invalid.crlFile };
      const dir = join(root, `rejections-${version}`);
      const member = (await startCluster(version, 1, dir, { ...certificates, server }))[0]!;
      onTestFinished(() => member.end());
      const url = new URL(member.settings.advertiseClientURLs[0]!);
      const target = { host: url.hostname, port: Number(url.port) };
      const drain = (socket: Socket) => socket.on('error', () => socket.destroy()).resume();
      const handshake = (options: ConnectionOptions) =>
        drain(connectTls({ ...target, ...certificates.client, ...options }));
      const { cert, key } = untrustedCertificates.client;
      // Node verifies the server only after the handshake and sends no alert, so this case needs another client.
      const distrust = (protocol: string) =>
        spawnSync('openssl', ['s_client', '-connect', url.host, '-verify_return_error', protocol], {
          timeout: 20_000,
        });
      const mistakes: [RejectionReason, () => unknown][] = [
        ['plaintext', () => drain(connect(target).end('GET /health HTTP/1.1\r\n\r\n'))],
        ['noCertificate', () => handshake({ cert: undefined, key: undefined })],
        ['unknownCa', () => handshake({ cert, key })],
        ['expired', () => handshake({ cert: readFileSync(invalid.expired) })],
        ['revoked', () => handshake({ cert: readFileSync(invalid.revoked) })],
        ['wrongUsage', () => handshake({ cert: readFileSync(invalid.wrongUsage) })],
        ['serverNotTrusted', () => distrust('-tls1_2')],
        // This negotiates TLS 1.3 if etcd supports it.
        ['serverNotTrusted', () => distrust('-no_tls1')],
      ];
      const rejections = () => rejectedConnections(member.process.log.split('\n'), 0);
      expect(rejections()).toEqual([]);
      for (const [reason, attempt] of mistakes) {
        member.process.log = '';
        attempt();
        await expect
          .poll(rejections, { timeout: 10_000, message: reason })
          .toEqual([{ address: '127.0.0.1', reason, count: 1, lastMs: expect.any(Number) }]);
      }
    },
  );
});

describe('real etcd with an invalid environment', () => {
  it('logs a recognizable warning for an unknown ETCD_ variable', async () => {
    for (const text of installedEtcdVersions('3.3.25', '3.4.23', '3.5.30', '3.7.5')) {
      const process = new EtcdProcess(etcdBinary(text), { ETCD_NONSENSE: 'x', ETCD_DATA_DIR: '/dev/null/x' });
      try {
        await expect.poll(() => process.log, { timeout: 20_000 }).toMatch(environmentWarning);
      } finally {
        await process.stop();
      }
    }
  });

  it('exits in 3.4 and later if an option is set both as a flag and as a variable', async () => {
    for (const text of installedEtcdVersions('3.4.23', '3.5.30', '3.6.18', '3.7.5')) {
      const process = new EtcdProcess(etcdBinary(text), { ETCD_NAME: 'a' }, ['--name', 'b']);
      try {
        expect(await process.exit(20_000)).toBe(1);
        expect(process.log).toMatch(environmentWarning);
      } finally {
        await process.stop();
      }
    }
  });

  it('accepts experimental variables before 3.7, and v2 API flags only in the versions listed as supporting them', async () => {
    for (const text of installedEtcdVersions('3.4.23', '3.5.30', '3.6.18', '3.7.5')) {
      const { v2Api } = featuresOf(parseEtcdVersion(text)!);
      const variable = { ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: 'true', ETCD_DATA_DIR: '/dev/null/x' };
      const flags = ['--enable-v2=false', '--data-dir', '/dev/null/x'];
      const byVariable = new EtcdProcess(etcdBinary(text), variable);
      const byFlag = new EtcdProcess(etcdBinary(text), {}, flags);
      await Promise.all([byVariable.exit(20_000), byFlag.exit(20_000)]);
      expect(environmentWarning.test(byVariable.log), `${text}: ${byVariable.log}`).toBe(text === '3.7.5');
      expect(byFlag.log.includes('flag provided but not defined'), `${text}: ${byFlag.log}`).toBe(
        v2Api === 'removed',
      );
    }
  });

  it('a missing etcd binary causes an error that says how to fetch it', () => {
    expect(() => etcdBinary('9.9.9')).toThrow(/node scripts\/setup\.mjs --test/);
  });
});

describe('a client of an endpoint without etcd', () => {
  it('reports unreachable immediately if nothing is listening', async () => {
    const [port] = await freePorts(1);
    const error = await expectFailure(
      { ...asClient(`https://127.0.0.1:${port}`), deadlineMs: 60_000 },
      'unreachable',
    );
    expect(error.message).toContain('ECONNREFUSED');
    expect(String(error.cause)).not.toContain('DEADLINE_EXCEEDED');
  });

  it('keeps reporting the connection error after repeated failures', async () => {
    const [port] = await freePorts(1);
    const admin = await connectEtcd(asClient(`https://127.0.0.1:${port}`));
    onTestFinished(() => admin.close());
    // The circuit breaker of the etcd3 library would open after three failures.
    for (let calls = 0; calls < 5; calls += 1)
      expect((await expectKind(admin.put('a', 'b'), 'unreachable')).message).toContain('ECONNREFUSED');
  });

  it('times out at its deadline if the server accepts connections but never responds', async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as { port: number };
    const started = performance.now();
    const error = await expectFailure(asClient(`https://127.0.0.1:${port}`), 'unreachable');
    expect(error.message).toContain('timed out while connecting');
    expect(performance.now() - started).toBeGreaterThan(deadlineMs - 100);
    server.close();
  });

  it('can be closed twice, and later calls fail with an EtcdError', async () => {
    const admin = await connectEtcd(asClient('https://127.0.0.1:1'));
    admin.close();
    admin.close();
    await expect(admin.status()).rejects.toBeInstanceOf(EtcdError);
  });

  it('rejects a plaintext endpoint, a zero deadline and an invalid key', async () => {
    await expect(connectEtcd(asClient('http://127.0.0.1:2379'))).rejects.toThrow(RangeError);
    await expect(connectEtcd({ ...asClient('https://127.0.0.1:1'), deadlineMs: 0 })).rejects.toThrow(
      RangeError,
    );
    const garbled = connectEtcd({ ...asClient('https://127.0.0.1:1'), key: 'not a key' });
    await expect(garbled).rejects.toMatchObject({ name: 'EtcdError', kind: 'tls' });
  });
});

const environmentWarning = /unrecognized environment variable|conflicting environment variable/;

function asClient(endpoint: string): EtcdConnection {
  return { endpoint, ...certificates.client, deadlineMs };
}

function walHead(dataDir: string): Uint8Array {
  const dir = join(dataDir, 'member', 'wal');
  const segment = openSync(join(dir, readdirSync(dir).find(isWalSegment)!), 'r');
  try {
    const head = new Uint8Array(walHeadBytes);
    return head.subarray(0, readSync(segment, head));
  } finally {
    closeSync(segment);
  }
}

/** A raw etcd3 client for operations that EtcdAdmin does not expose. */
async function rawClient(member: EtcdConfSettings, auth?: { username: string; password: string }) {
  const { Etcd3 } = await import('etcd3');
  const { ca, cert, key } = certificates.client;
  return new Etcd3({
    hosts: member.advertiseClientURLs[0]!,
    ...(auth === undefined ? {} : { auth }),
    credentials: {
      rootCertificate: Buffer.from(ca),
      certChain: Buffer.from(cert),
      privateKey: Buffer.from(key),
    },
  });
}

async function addLearner(raw: Awaited<ReturnType<typeof rawClient>>, url: string): Promise<string> {
  try {
    await raw.cluster.memberAdd({ peerURLs: [url], isLearner: true });
    return 'added';
  } catch (error) {
    const { kind, message } = toEtcdError('', error);
    expect(kind, message).toBe('unhealthyCluster');
    return message;
  }
}

async function expectFailure(connection: EtcdConnection, kind: EtcdError['kind']): Promise<EtcdError> {
  const admin = await connectEtcd(connection);
  try {
    return await expectKind(admin.status(), kind);
  } finally {
    admin.close();
  }
}

async function expectKind(
  call: Promise<unknown>,
  kinds: EtcdError['kind'] | EtcdError['kind'][],
): Promise<EtcdError> {
  const error = await call.then(
    () => expect.unreachable('the call succeeded'),
    (thrown: unknown) => thrown as EtcdError,
  );
  expect(error).toBeInstanceOf(EtcdError);
  expect([kinds].flat(), error.message).toContain(error.kind);
  return error;
}
