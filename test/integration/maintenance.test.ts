/** Automatic maintenance against real etcd with a small quota. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectEtcd, type EtcdAdmin, EtcdError } from '@etcd-agent/etcd';
import type { AgentEvent, HealStatus } from '@etcd-agent/protocol';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type EtcdVersion,
  expectExit,
  rotatingEtcdVersion,
  sleep,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { etcdCredentials, raiseAlarm } from '../worlds/loopback/etcd-access.js';

const quotaBytes = 8 * 1024 ** 2;
const valueBytes = 128 * 1024;
const waitMs = 180_000;
const thresholds = 'minReclaimableBytes: 1MiB, minReclaimablePercent: 30';
const retention = 'emergencyRetention: 2';

class Site {
  admins: EtcdAdmin[] = [];

  private constructor(readonly cluster: TestCluster) {}

  static async start(version: EtcdVersion, nodes: number, maintenance?: string): Promise<Site> {
    const site = new Site(await testCluster({ version, nodes }));
    site.configure(maintenance);
    await site.cluster.prepare();
    expectExit(await site.cluster.bootstrap(), 0);
    const credentials = await etcdCredentials(site.cluster);
    site.admins = await Promise.all(
      site.cluster.nodes.map(({ clientURL }) =>
        connectEtcd({ endpoint: clientURL, ...credentials, deadlineMs: 10_000 }),
      ),
    );
    return site;
  }

  private configure(maintenance: string | undefined): void {
    const text = this.cluster
      .topologyText(undefined, '{ watch: 1s, hang: 10m }')
      .replace('etcd: { ', `etcd: { quotaBackendBytes: ${quotaBytes}, `);
    this.cluster.writeTopology(maintenance === undefined ? text : `${text}maintenance: { ${maintenance} }\n`);
  }

  async apply(maintenance: string | undefined): Promise<void> {
    this.configure(maintenance);
    await this.cluster.must(['apply', '-f', this.cluster.topologyFile, '--no-converge', '--yes']);
  }

  /** Returns false if etcd did not acknowledge the write. */
  async tryPut(key: string, mark: number): Promise<boolean> {
    try {
      await this.admins[mark % this.admins.length]!.put(key, `${mark} `.padEnd(valueBytes, 'x'));
      return true;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return false;
    }
  }

  put(key: string, mark: number): Promise<boolean> {
    return waitFor(`write ${mark} to ${key}`, () => this.tryPut(key, mark), waitMs, 400);
  }

  /** Leaves about half of the quota as free pages, which is well below the emergency threshold. */
  async fragment(): Promise<void> {
    for (let mark = 0; mark < quotaBytes / 2 / valueBytes; mark++) await this.put('/fragment', mark);
    const { revision } = await this.admins[0]!.status();
    expectExit(await this.cluster.etcdctl(['compact', '--physical', revision]), 0);
    // etcd updates the in-use size only on later writes.
    await waitFor(
      'free pages on every member',
      async () => {
        await this.admins[0]!.put('/tick', '');
        return (await this.statuses()).every((each) => each.dbSizeInUseBytes! < each.dbSizeBytes / 2);
      },
      waitMs,
    );
  }

  statuses() {
    return Promise.all(this.admins.map((admin) => admin.status()));
  }

  async json(...args: string[]) {
    return JSON.parse((await this.cluster.coordinator(['-o', 'json', ...args])).stdout);
  }

  /** Waits until every agent reports the wait, given as `rule` or `rule/cause`. */
  allWaitFor(name: string): Promise<HealStatus[]> {
    return waitFor(
      `every agent reports ${name}`,
      async () => {
        const { nodes } = (await this.json('heal', 'status')) as { nodes: HealStatus[] };
        const reports = ({ waiting }: HealStatus) =>
          waiting.some(({ rule, cause }) => (cause === undefined ? rule : `${rule}/${cause}`) === name);
        return nodes.length === this.admins.length && nodes.every(reports) && nodes;
      },
      waitMs,
      2_000,
    );
  }

  /** Returns the agents' events, oldest first. */
  events(kind?: AgentEvent['kind'], step?: string): (AgentEvent & { node: string })[] {
    return this.cluster.nodes
      .flatMap((node) =>
        readFileSync(join(node.stateDir, 'events.jsonl'), 'utf8')
          .split('\n')
          .slice(0, -1)
          .map((line) => ({ ...(JSON.parse(line) as AgentEvent), node: node.name })),
      )
      .filter((event) => (kind ?? event.kind) === event.kind && event.message.startsWith(step ?? ''))
      .sort((a, b) => a.at.localeCompare(b.at));
  }

  expectOneAtATime(): void {
    let running: string | undefined;
    for (const { node, kind } of this.events(undefined, 'defragment:')) {
      expect(running, `${kind} on ${node}`).toBe(kind === 'decided' ? undefined : node);
      running = kind === 'decided' ? node : undefined;
    }
  }

  /** Overwrites four keys, and checks before each write that the previous one is still there. */
  async overwrite(totalBytes: number): Promise<void> {
    const writes = totalBytes / valueBytes / 4;
    const markOf = (admin: EtcdAdmin, key: string) =>
      waitFor(`read ${key}`, () => admin.get(key).catch(() => undefined), waitMs).then((read) =>
        read.kind === 'found' ? Number.parseInt(read.value, 10) : undefined,
      );
    await Promise.all(
      [0, 1, 2, 3].map(async (index) => {
        const key = `/busy/${index}`;
        for (let mark = 0; mark < writes; mark++) {
          await this.put(key, mark);
          expect(await markOf(this.admins[(mark + 1) % this.admins.length]!, key)).toBe(mark);
        }
        for (const admin of this.admins) expect(await markOf(admin, key)).toBe(writes - 1);
      }),
    );
  }

  /**
   * With healing paused, writes values until they take more than 95 % of the quota and NOSPACE is active. `present` is
   * the number of values that are already live. Returns the number of writes.
   */
  async fill(keyOf: (mark: number) => string, present: number): Promise<number> {
    const admin = this.admins[0]!;
    await this.cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
    await this.cluster.etcdctl(['compact', '--physical', (await admin.status()).revision]);
    let written = 0;
    await waitFor(
      'a full database',
      async () => {
        expectExit(await this.cluster.etcdctl(['defrag']), 0);
        for (const alarm of await admin.alarms()) await admin.disarm(alarm);
        while (await this.tryPut(keyOf(written), written)) written += 1;
        // etcd can apply the write that it rejects for the quota. Repeating it would fill the rest with uncounted history.
        const last = await admin.get(keyOf(written)).catch(() => undefined);
        if (last?.kind === 'found' && Number.parseInt(last.value, 10) === written) written += 1;
        return (written + present) * valueBytes >= 0.93 * quotaBytes && (await admin.alarms()).length > 0;
      },
      waitMs,
    );
    await this.cluster.must(['heal', 'resume']);
    return written;
  }

  async close(): Promise<void> {
    for (const admin of this.admins) admin.close();
    await this.cluster.close();
  }
}

/** A daily one-hour window that opens in six hours. */
function closedWindow(): string {
  const time = (hours: number) => new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16);
  return `window: { from: "${time(6)}", to: "${time(7)}" }`;
}

const version = rotatingEtcdVersion('3.5.30', '3.7.5', '3.4.23', '3.3.25');

describe(`three members with etcd ${version}`, () => {
  const reportsInUse = !version.startsWith('3.3.');
  let site: Site;
  let pids: ReturnType<TestCluster['etcdPids']>;

  beforeAll(async () => {
    site = await Site.start(version, 3);
    pids = site.cluster.etcdPids();
  });
  afterAll(() => site?.close());

  if (reportsInUse) {
    test('automatic defragmentation waits for the maintenance window and for healing to be resumed, and handles the leader last', async () => {
      await site.fragment();
      await site.apply(`${thresholds}, ${closedWindow()}`);
      await site.allWaitFor('defragment/window');
      expectExit(await site.cluster.coordinator(['status']), 0);

      await site.cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
      await site.apply(thresholds);
      await site.allWaitFor('defragment/notPaused');
      expect(site.events('decided', 'defragment')).toEqual([]);

      const before = await site.statuses();
      const leader =
        site.cluster.nodes[before.findIndex(({ leader, memberId }) => leader === memberId)]!.name;
      await site.cluster.must(['heal', 'resume']);
      await waitFor(
        'three defragmentations',
        () => site.events('done', 'defragment:').length === 3,
        waitMs,
        200,
      );
      const steps = site.events('done').filter(({ rule }) => rule === 'defragment');
      // The transfer takes one term. Any further election changes which member is the leader.
      const { raftTerm } = await site.admins[0]!.status();
      if (Number(raftTerm) <= Number(before[0]!.raftTerm) + 1)
        expect(
          steps.map(({ node, evidence }) => `${node === leader ? 'leader' : 'follower'} ${evidence?.kind}`),
        ).toEqual(['follower defragment', 'follower defragment', 'leader handOver', 'leader defragment']);
      site.expectOneAtATime();
      for (const { dbSizeBytes } of await site.statuses()) expect(dbSizeBytes).toBeLessThan(1024 ** 2);
      expect(site.events('decided', 'compact')).toEqual([]);
    });
  }

  test('if a NOSPACE alarm is active although the database is below the quota, the agents disarm it without compacting', async () => {
    await site.apply(`${thresholds}, ${retention}`);
    await raiseAlarm(
      site.cluster,
      site.cluster.nodes[0]!,
      'NOSPACE',
      (await site.admins[0]!.status()).memberId,
    );
    await waitFor('a disarmed alarm', () => site.events('done', 'disarm').length > 0, waitMs);
    expect(await site.tryPut('/busy/0', 0)).toBe(true);
    expect(site.events('decided', 'compact')).toEqual([]);
  });

  test('while a client writes twice the quota, members are defragmented one at a time and lose no write', async () => {
    await site.apply(`${thresholds}, ${retention}, ${closedWindow()}`);
    await site.overwrite(2 * quotaBytes);
    expect(site.events('done', 'compact:').length).toBeGreaterThan(0);
    await waitFor('a defragmentation', () => site.events('done', 'defragment:').length > 0, waitMs);
    site.expectOneAtATime();

    const outcome = await waitFor(
      'a healthy member for the comparison',
      async () => {
        const { code, stderr } = await site.cluster.coordinator([
          'data',
          'restore',
          '/busy/',
          '--revision',
          '2',
          '--dry-run',
        ]);
        return stderr.includes('compacted') && { code, stderr };
      },
      waitMs,
    );
    expect(outcome).toEqual({ code: 1, stderr: expect.stringContaining('maintenance.emergencyRetention') });
  });

  test('if live keys fill the quota, the agents report the largest key prefix, stop trying to free space and delete nothing', async () => {
    const written = await site.fill((mark) => `/hoard/${mark}`, 4);
    const report = () => site.events('done', 'measurePrefixes:').at(-1)?.evidence?.prefix1 === '/hoard/';
    await waitFor('a report of the largest prefix', report, waitMs, 200);
    await site.allWaitFor('quotaFull');
    const status = await site.cluster.coordinator(['status']);
    expectExit(status, 3);
    expect(status.stdout).toContain(' data list /hoard/');
    expectExit(await site.cluster.coordinator(['data', 'list', '/hoard/']), 0);
    const file = join(site.cluster.dir, 'bundle.tar.gz');
    await site.cluster.must(['support-bundle', file]);
    const bundle = execFileSync('tar', ['xzOf', file], { encoding: 'utf8', maxBuffer: 64 * 1024 ** 2 });
    expect(bundle).toContain('largest prefixes');
    expect(bundle.match(/.*(hoard|\/busy\/).*/g)).toBeNull();

    // An active agent polls at least twice a second, so a loop would add many steps.
    await waitFor(
      'three seconds without a step',
      async () => {
        const steps = site.events('decided').length;
        await sleep(3_000);
        return site.events('decided').length === steps;
      },
      60_000,
    );
    expect((await site.admins[0]!.alarms()).map(({ type }) => type)).toContain('NOSPACE');
    for (let at = 0; at < written; at++)
      expect((await site.admins[0]!.get(`/hoard/${at}`)).kind).toBe('found');
    site.expectOneAtATime();
    expect(site.cluster.etcdPids()).toEqual(pids);
  });

  test('after the operator deletes the keys that filled the quota and compacts, the agents defragment and disarm the NOSPACE alarm', async () => {
    await site.cluster.must(['data', 'delete', '/hoard/', '--yes', '--confirm', 'test'], {
      cwd: site.cluster.dir,
    });
    await site.cluster.must(['compact', '--yes']);
    await site.put('/busy/0', 0);
    site.expectOneAtATime();
  });
});

describe(`one member with etcd ${version}`, () => {
  let site: Site;
  beforeAll(async () => {
    site = await Site.start(version, 1, thresholds);
  });
  afterAll(() => site?.close());

  test('without a maintenance window, the agent defragments only on NOSPACE, and compacts only if emergencyRetention is set', async () => {
    if (!version.startsWith('3.3.')) {
      await site.fragment();
      await site.allWaitFor('defragment/noWindow');
      expect(site.events('decided', 'defragment')).toEqual([]);
    }
    await site.fill(() => '/busy/0', 0);
    await site.allWaitFor('quotaFull/noRetention');
    await site.allWaitFor('historyNotCompacted');
    expect(site.events('done', 'defragment:')).toHaveLength(1);
    expect(site.events('decided', 'compact')).toEqual([]);

    await site.apply(`${thresholds}, ${retention}`);
    await waitFor('a disarmed alarm', async () => (await site.admins[0]!.alarms()).length === 0, waitMs, 200);
    expect(await site.tryPut('/busy/0', 0)).toBe(true);
  });

  test('automatic compaction and defragmentation let a client write ten times the quota, and no acknowledged write is lost', async () => {
    await site.apply(`${thresholds}, ${retention}`);
    await site.overwrite(10 * quotaBytes);
    expect(site.events('done', 'compact:').length).toBeGreaterThan(5);
  });
});
