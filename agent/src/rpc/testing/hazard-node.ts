/** A running member with real data files and a real healer, and a way to inflict each hazard on it. */
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { boltFile, encodeMessage } from '@etcd-agent/etcd';
import { bootFilePaths, currentBootId, damageOverrideFile, renderUnitScript } from '@etcd-agent/platform';
import type { AgentMethods, MemberSpec, RpcParams } from '@etcd-agent/protocol';
import { restoreTlsFiles } from '../../certificates/restore-tls-files.js';
import { Healer } from '../../heal/healer.js';
import { defaultHealerDependencies } from '../../heal/healer-dependencies.js';
import type { ObservedState } from '../../heal/plan/observed-state.js';
import { planHeal } from '../../heal/plan/plan-heal.js';
import { clusterId, peer, testMemberId } from '../../heal/plan/testdata/observed-states.js';
import { StepFixture } from '../../heal/testing/step-fixture.js';
import { Mutex } from '../../host/mutex.js';
import type { Hazard } from '../../host/plan/data-use.js';
import type { StoredIdentity } from '../../host/state/store.js';
import { installConf } from '../../member/config/etcd-files.js';
import { checkDatabaseFile } from '../../member/data/check-database-file.js';
import { recordDataDir } from '../../member/data/data-dir.js';
import { recordFileSystems } from '../../member/data/file-systems.js';
import { WalTracker } from '../../member/data/wal-tracker.js';
import { etcdUnit } from '../../member/service/etcd-unit.js';
import { restoreHold, writeFile } from '../../member/testing/fake-node.js';
import { type WalContents, walSegment } from '../../member/testing/wal-segment.js';
import type { RpcCallContext } from '../call-context.js';
import { rpcHandlers } from '../handlers.js';

const memberId = testMemberId(2);
const pageBytes = 4096;
/** Enough to restore the files, check the disk and start etcd. */
const roundsMax = 4;

export class HazardNode extends StepFixture {
  readonly mutex = new Mutex();
  healer!: Healer;
  hasStarted = false;
  isRewritten = false;
  duringCopy: () => unknown = () => {};

  static async open(): Promise<HazardNode> {
    const node = new HazardNode('systemd');
    node.connectFakes();
    await node.bootstrap();
    return node;
  }

  changeSpec(change: Partial<MemberSpec>): Promise<void> {
    return this.host.store.saveSpec({ ...Object.assign(this.spec, change) });
  }

  writeWal(change: Partial<WalContents>): void {
    writeFile(this.segment, walSegment({ clusterId, memberId, ...change }));
  }

  /** Without a quorum, the agent cannot replace the member instead of starting it. */
  stopCluster(): void {
    this.service = 'conditionFailed';
    this.etcd.failOn('linearizableRead', 'deadline');
    const { view } = this.host.peers;
    this.host.peers.view = async (...request) => ({ ...(await view(...request)), etcd: 'unhealthy' });
  }

  async runHealingLoop(): Promise<void> {
    let rounds = 0;
    await new Promise<void>((resolve, reject) => {
      this.host.log = { ...this.host.log, error: reject };
      this.healer.onAssessment = () =>
        ++rounds < roundsMax && !this.hasStarted ? this.healer.wake() : resolve();
      this.healer.start();
    });
    await this.healer.close();
  }

  call<M extends keyof AgentMethods>(method: M, params: RpcParams<AgentMethods, M>): Promise<unknown> {
    const { host, healer, mutex } = this;
    const context = {
      host,
      caller: { role: 'coordinator', name: 'main' },
      reconciler: { healer, mutex, onStart() {} },
      preflight: { async end() {} },
    };
    return rpcHandlers[method](params, context as unknown as RpcCallContext);
  }

  /** Runs commands of the unit's script in turn. A start that waits for the agent is refused. */
  async runScript(commands: readonly string[], variables: Record<string, string>): Promise<boolean> {
    const verdict = JSON.stringify(await checkDatabaseFile(this.database));
    const unit = { ...(await etcdUnit(this.host, this.spec)), databaseCheckCommand: ['/bin/echo', verdict] };
    const script = `systemctl() { printf '7 etcd.service %s running\\nActiveState=%s\\n' "$JOB" "$AGENT"; }
      sleep() { echo "refuse $$" >'${bootFilePaths(this.paths.diskVerified).verdict}'; }
      ${renderUnitScript({ ...unit, binary: '/bin/sh' })}`;
    const env = { PATH: process.env.PATH, ETCD_DATA_DIR: this.dataDir, ...variables };
    return commands.every(
      (command) => spawnSync('/bin/sh', ['-c', script, 'sh', command], { env }).status === 0,
    );
  }

  private connectFakes(): void {
    const { host, etcd } = this;
    const succeed = async () => {};
    const rewrite = async () => {
      this.isRewritten = true;
    };
    this.blockingSleepMs = 0;
    this.beforeChange = (target) => {
      this.hasStarted ||= target === 'start';
    };
    etcd.statuses[2] = { version: '3.4.30' };
    host.connectEtcd = etcd.connect;
    host.machine.bootId = currentBootId;
    host.peers.latency = () => Promise.reject(new Error('no response'));
    host.peers.independence = async () => null;
    host.peers.view = async ({ name }) => {
      const facts = peer(Number(name.at(-1)));
      return facts.kind === 'up' ? facts.view : Promise.reject(new Error('timeout'));
    };
    host.database = {
      ...host.database,
      check: checkDatabaseFile,
      checkRunning: () => checkDatabaseFile(this.database),
      stage: succeed,
      unstage: succeed,
      discardCopy: succeed,
      afterOnline: succeed,
      beforeOnline: rewrite,
      defragment: async () => {
        await this.duringCopy();
        return rewrite;
      },
    };
  }

  private async bootstrap(): Promise<void> {
    const { host, spec, paths, dataDir, pid } = this;
    this.writeWal({});
    writeFile(this.database, soundDatabase());
    await this.writeCertificates();
    await host.store.saveSpec(spec);
    await restoreTlsFiles(host);
    await installConf(host, spec, 'existing');
    await recordDataDir(host, spec, 'begun');
    await recordFileSystems(host, spec.etcd);
    writeFile(paths.servedVersion, `3.4.30 ${clusterId}`);
    writeFile(paths.diskVerified, await currentBootId());
    const tracker = new WalTracker(host);
    await tracker.follow({ pid, dataDir, memberId });
    const plan = (observed: ObservedState) => planHeal({ ...observed, ...this.facts });
    const parts = { ...defaultHealerDependencies, plan };
    this.healer = await Healer.open(
      host,
      () => ({}) as StoredIdentity,
      this.mutex,
      () => {},
      tracker,
      parts,
    );
  }
}

export const inflict: Readonly<Record<Hazard, (node: HazardNode) => unknown>> = {
  fenced: ({ host }) => host.heal.change((state) => ({ ...state, fencedBy: 2 })),
  restoring: (node) => node.changeSpec({ hold: node.spec.hold ?? restoreHold }),
  foreignData: (node) => node.writeWal({ clusterId: testMemberId(9) }),
  versionSkipped({ host }) {
    host.installedEtcd = async () => '3.6.5';
  },
  writesLost(node) {
    writeFile(node.paths.lostWrites, JSON.stringify({ clusterId, memberId, commit: 3, why: 'index 3' }));
  },
  excluded: (node) => node.changeSpec({ unwanted: ['etcd2'] }),
  repairing: async (node) => (await node.host.heal.journal()) ?? node.beginRepair(),
  defragmenting: ({ healer }) => Object.assign(healer.offline, { phase: 'stopped' }),
  otherMember: (node) => node.writeWal({ memberId: testMemberId(1) }),
  missingData: ({ segment }) => rmSync(dirname(segment), { recursive: true, force: true }),
  damagedDatabase({ database }) {
    const file = soundDatabase();
    writeFile(database, file.fill(0, 5 * pageBytes, 6 * pageBytes));
  },
  staleWal: (node) => existsSync(node.segment) && node.writeWal({ entries: ['a'] }),
  ignoredDamage(node) {
    inflict.damagedDatabase(node);
    writeFile(damageOverrideFile(node.dataDir));
  },
  replacementDue: ({ host }) =>
    host.heal.change((state) => ({ ...state, order: { by: 'root', at: host.clock.now().toISOString() } })),
  silentPeers({ host }) {
    host.peers.view = () => Promise.reject(new Error('timeout'));
  },
};

function soundDatabase(): Buffer {
  const keys = new Map<string, Uint8Array>();
  for (let revision = 2; revision < 11; revision++) {
    const key = Buffer.alloc(17);
    key.writeUInt32BE(revision, 4);
    key.write('_', 8);
    keys.set(key.toString('latin1'), encodeMessage(`key-${revision}`, 2n, BigInt(revision), 1n, 'value'));
  }
  const meta = new Map([['consistent_index', Buffer.alloc(8)]]);
  return boltFile(new Map(Object.entries({ key: keys, lease: new Map(), meta })), {
    pageBytes,
    perPage: 3,
    inlineMax: 3,
  });
}
