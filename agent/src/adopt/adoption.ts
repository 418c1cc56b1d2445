/** Runs one takeover request at a time, and restores the previous etcd after a failed or interrupted takeover. */
import { transientUnits } from '@etcd-agent/platform';
import { type AdoptionStatus, Fault, type MemberSpec, type TakeoverCheck } from '@etcd-agent/protocol';
import {
  checkCertificates,
  type IssuedCertificates,
  installCertificatesWithoutBackup,
} from '../certificates/node-keys.js';
import type { AgentHost } from '../host/agent-host.js';
import { SingleTask } from '../host/single-task.js';
import { ensureAccount } from '../member/install/account.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import { prepareBinary } from './binary.js';
import { checkTakeover, findMember } from './check-takeover.js';
import {
  adoptionDirectory,
  readTakeoverJournal,
  saveTakeoverJournal,
  type TakeoverJournal,
} from './journal.js';
import { currentTakeover, previousSpec } from './managed-member.js';
import {
  boundUnitProblem,
  removeEtcdCredentials,
  rollBackTakeover,
  takeoverRollbackBlocker,
} from './roll-back-takeover.js';
import { savePath } from './saved-paths.js';
import { beginTakeover, blockLauncher, maskOldFormatUnits, switchToManagedEtcd } from './switch-over.js';
import { type AdoptionSystem, linuxAdoptionSystem } from './system.js';
import { waitUntilServing } from './wait-until-serving.js';

const retryMs = 5_000;

type Loops = Pick<Reconciler, 'mutex' | 'healer' | 'onStart'>;

export class Adoption {
  private readonly task = new SingleTask();
  private readonly closing = new AbortController();

  constructor(
    private readonly host: AgentHost,
    private readonly system: AdoptionSystem = linuxAdoptionSystem(host),
  ) {}

  /** Restores the previous etcd if the journal is unfinished. Retries in the background, as a disk may mount late. */
  async recover(): Promise<void> {
    const { host } = this;
    const journal = await readTakeoverJournal(host);
    if (journal?.stage !== 'switching' && journal?.stage !== 'undoing')
      return maskOldFormatUnits(host, this.system).catch((error: unknown) =>
        host.log.warn({ err: error }, 'cannot mask the previous etcd unit'),
      );
    try {
      await this.task.run('restoring the previous etcd', () => rollBackTakeover(host, this.system, journal));
      host.log.warn('restored the previous etcd configuration after an unfinished takeover');
    } catch (error) {
      host.log.error({ err: error }, 'cannot restore the previous etcd configuration; retrying');
      this.recoverLater();
    }
  }

  close(): void {
    this.closing.abort();
  }

  async status(): Promise<AdoptionStatus> {
    const isBusy = this.task.current !== undefined;
    const journal = await currentTakeover(this.host);
    const undoProblem =
      journal &&
      ((await takeoverRollbackBlocker(this.host, this.system, journal)) ??
        (await boundUnitProblem(this.host, journal)));
    return { stage: journal?.stage ?? 'none', isBusy, undoProblem: undoProblem ?? null };
  }

  async check(memberId: string, version: string): Promise<TakeoverCheck> {
    return checkTakeover(this.host, this.system, await findMember(this.host, memberId), version);
  }

  prepare(memberId: string, version: string): Promise<void> {
    return this.task.run('copying the etcd binary', async () => {
      await this.refuseIfManaged();
      await ensureAccount(this.host, transientUnits());
      await prepareBinary(this.host, (await findMember(this.host, memberId)).running, version);
    });
  }

  /** Returns once the member serves requests under the agent. On failure, restores the previous etcd and throws. */
  take(spec: MemberSpec, certificates: IssuedCertificates, loops: Loops): Promise<void> {
    const { host, system } = this;
    const { mutex, healer, onStart } = loops;
    return this.task.run('taking over etcd', async () => {
      await this.refuseIfManaged();
      const found = await findMember(host, spec.memberId);
      const isExpected =
        found.running.wal?.clusterId === spec.cluster.clusterId &&
        found.dataDir === spec.etcd.dataDir &&
        (await host.installedEtcd()) === spec.etcd.version;
      if (!isExpected)
        throw new Fault(
          'refused',
          "etcd's cluster ID, data directory or version differs from the configuration",
        );
      await checkCertificates(host, certificates);
      const journal = await beginTakeover(host, system, found, spec);
      // A poll during a slow takeover would report the restart as a lost quorum. Each step has its own timeout.
      const wake = healer.suspendPolling(Number.POSITIVE_INFINITY);
      try {
        await mutex.run(() =>
          switchToManagedEtcd(host, system, found, spec, () =>
            installCertificatesWithoutBackup(host, certificates),
          ),
        );
        onStart();
        await waitUntilServing(host, spec);
        await saveTakeoverJournal(host, { ...journal, stage: 'taken' });
      } catch (cause) {
        const outcome = await this.restore(journal, loops).then(
          () => 'the previous configuration was restored',
          (error: Error) => `the agent is retrying to restore the previous configuration: ${error.message}`,
        );
        const next = `on ${spec.node}: ${host.services.describe().logCommand}`;
        throw new Fault('failed', `${(cause as Error).message}; ${outcome}`, next, { cause });
      } finally {
        wake();
      }
      await healer.events.record('operator', 'adopt', `took over member ${spec.memberId}`);
    });
  }

  undo(loops: Loops): Promise<void> {
    return this.task.run('restoring the previous etcd', async () => {
      const journal = await currentTakeover(this.host);
      // Keys are imported before the journal is written.
      if (journal === undefined && (await this.host.store.spec()) === undefined)
        await removeEtcdCredentials(this.host);
      if (journal === undefined) return;
      if (journal.stage === 'finished')
        throw new Fault('refused', 'the adoption of this node is already finished');
      await this.restore(journal, loops, true);
      await loops.healer.events.record('operator', 'adopt', 'restored the previous etcd configuration');
    });
  }

  /** Makes the takeover permanent, and returns the directory that keeps the backups. */
  finish(): Promise<string> {
    const { host } = this;
    return this.task.run('finishing the adoption', async () => {
      const journal = await readTakeoverJournal(host);
      if (journal === undefined) return adoptionDirectory(host);
      const { stage, launcher } = journal;
      if (stage !== 'taken' && stage !== 'finished')
        throw new Fault('refused', 'this node has not been taken');
      // Configuration management may have put the manifest back or enabled the unit again.
      if (launcher.kind === 'staticPod') await savePath(host, launcher.manifest);
      await blockLauncher(host, this.system, launcher);
      await saveTakeoverJournal(host, { ...journal, stage: 'finished' });
      return adoptionDirectory(host);
    });
  }

  private restore(journal: TakeoverJournal, { mutex }: Loops, mayRefuse = false): Promise<void> {
    return mutex.run(async () => {
      const problem = mayRefuse ? await takeoverRollbackBlocker(this.host, this.system, journal) : undefined;
      if (problem !== undefined) throw new Fault('refused', `cannot undo the takeover: ${problem}`);
      await rollBackTakeover(this.host, this.system, journal).catch((error: unknown) => {
        this.recoverLater();
        throw error;
      });
    });
  }

  private recoverLater(): void {
    this.host.clock
      .sleep(retryMs, this.closing.signal)
      .then(() => this.recover())
      .catch((error: unknown) => {
        if (this.closing.signal.aborted) return;
        this.host.log.error({ err: error }, 'cannot read the takeover journal; retrying');
        this.recoverLater();
      });
  }

  private async refuseIfManaged(): Promise<void> {
    const { host } = this;
    const stage = (await currentTakeover(host))?.stage ?? 'finished';
    const isManaged = (await host.store.spec()) !== undefined && (await previousSpec(host)) === undefined;
    if (stage !== 'finished' || isManaged)
      throw new Fault('refused', 'this agent already manages an etcd member', 'coordinator status');
  }
}
