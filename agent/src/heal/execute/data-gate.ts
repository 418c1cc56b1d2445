/** Gathers the evidence for a start or a defragmentation that the healing plan has not decided, and requests a permit. */

import { databaseCheckKillSeconds, FileError, ignoreErrors } from '@etcd-agent/platform';
import { Fault, type MemberSpec, type WaitRule } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import {
  type DataPermit,
  decideDataUse,
  isExempt,
  type OnlineDefragPermit,
} from '../../host/plan/data-use.js';
import type { EventLog } from '../../host/state/events.js';
import type { StoredIdentity } from '../../host/state/store.js';
import type { WalTracker } from '../../member/data/wal-tracker.js';
import { summarizeService } from '../../member/service/summarize-service.js';
import type { HealAssessment } from '../assessment.js';
import { deriveIdentity } from '../observe/derive-state.js';
import { observeOpenFiles } from '../observe/local/hidden-files.js';
import { dataDirFacts } from '../observe/local/local-facts.js';
import type { Observer } from '../observe/observer.js';
import { isStopped } from '../plan/conditions.js';
import { findDatabaseHazards, findHazards, type HazardFacts, offlineDefragText } from '../plan/hazards.js';
import type { DatabaseFacts } from '../plan/observed-state.js';
import { damageRefusal } from '../plan/repair/database-rules.js';
import { hiddenFilesText } from '../plan/repair/hidden-files-rule.js';

/** A start that the coordinator requests holds the agent's mutex, and must finish within the call's timeout. */
const requestedCheckMsMax = 10_000;

type RequestedReason = 'plannedRestart' | 'afterDefrag' | 'restore' | 'restoreUndo';

interface Parts {
  readonly observer: Observer;
  readonly walTracker: WalTracker;
  readonly events: EventLog;
  identity(): StoredIdentity | undefined;
  lastAssessment(): HealAssessment | undefined;
  isDefragmenting(): boolean;
}

/** Each method throws a Fault if the request is refused. */
export class DataGate {
  constructor(
    private readonly host: AgentHost,
    private readonly parts: Parts,
  ) {}

  /** Call this before stopping an etcd that is to be started again. */
  async refuseKnownHazards(reason: RequestedReason, spec: MemberSpec): Promise<void> {
    await this.refuseHiddenFiles('stop', spec);
    const database = await this.parts.observer.database.knownDamage(spec.etcd.dataDir);
    const decision = decideDataUse(reason, findHazards({ ...(await this.storedFacts(spec)), database }));
    // The restart may activate another binary.
    if (decision.kind === 'refused' && decision.hazard !== 'versionSkipped')
      throw startRefusal(spec, decision.why, database);
  }

  /** @param stoppedPid the etcd process that the caller has just stopped */
  async permitStart(
    reason: RequestedReason,
    spec: MemberSpec,
    stoppedPid?: number,
  ): Promise<DataPermit<RequestedReason>> {
    if (reason === 'restore' || reason === 'restoreUndo')
      await this.parts.observer.database.forgetReplacedData();
    const stored = await this.storedFacts(spec);
    let decision = decideDataUse(reason, findHazards(stored));
    let database: DatabaseFacts | undefined;
    if (decision.kind === 'undecided') {
      const [wal, checked] = await Promise.all([
        this.checkWal(spec, stoppedPid),
        isExempt(reason, 'damagedDatabase') ? undefined : this.checkStopped(spec, requestedCheckMsMax),
      ]);
      database = checked;
      decision = decideDataUse(reason, findHazards({ ...stored, ...wal, database }));
    }
    if (decision.kind !== 'permitted') throw startRefusal(spec, decision.why, database);
    await this.reportDoubt('startEtcd', spec.node, database);
    return decision.permit;
  }

  /** etcd must be stopped. */
  async permitOfflineDefrag(spec: MemberSpec, signal: AbortSignal): Promise<DataPermit<'defrag'>> {
    const database = await this.checkStopped(spec, databaseCheckKillSeconds * 1_000, signal);
    signal.throwIfAborted();
    return this.permitDefrag(spec.node, database);
  }

  /** Checks a running member, which may be another node's. Takes up to a minute. */
  async permitOnlineDefrag(
    { spec, observation }: Pick<HealAssessment, 'spec' | 'observation'>,
    node: string,
  ): Promise<OnlineDefragPermit> {
    // etcd would create the new database in the visible directory, apart from its WAL.
    if (node === spec.node) await this.refuseHiddenFiles('defragment', spec);
    const { database, credentials } = this.parts.observer;
    const { admin, status } = observation.endpoints.find((each) => each.node === node) ?? {};
    const dataDir = node === spec.node ? spec.etcd.dataDir : undefined;
    const member = admin &&
      status &&
      credentials && {
        connection: { endpoint: admin.endpoint, ...credentials },
        fileBytes: status.dbSizeBytes,
      };
    return { node, data: await this.permitDefrag(node, await database.checkRunning(member, dataDir)) };
  }

  private async refuseHiddenFiles(action: string, spec: MemberSpec): Promise<void> {
    const { openFiles } = this.parts.walTracker;
    const { pid } = summarizeService(await this.host.services.observeCached());
    const { dataDir } = spec.etcd;
    if (pid === undefined || !(await openFiles.areDisplaced(dataDir, pid))) return;
    const { data } = await this.storedFacts(spec);
    const { isHidden } = await observeOpenFiles(this.host, openFiles, { dataDir, pid }, data);
    if (isHidden)
      throw new Fault('refused', `cannot ${action} ${spec.node}: ${hiddenFilesText}`, 'coordinator status');
  }

  private async permitDefrag(node: string, database: DatabaseFacts): Promise<DataPermit<'defrag'>> {
    const decision = decideDataUse('defrag', findDatabaseHazards(database));
    if (decision.kind !== 'permitted')
      throw new Fault(
        'refused',
        `cannot defragment ${node}: ${decision.why}; a defragmentation would make the damage permanent and undetectable`,
        `coordinator explain ${node}`,
      );
    await this.reportDoubt('defragment', node, database);
    return decision.permit;
  }

  private async reportDoubt(
    rule: WaitRule,
    node: string,
    database: DatabaseFacts | undefined,
  ): Promise<void> {
    if (database?.kind !== 'accepted' || database.doubt === undefined) return;
    const message = `the database on ${node} is not known to be sound: ${database.doubt}`;
    await this.parts.events.record('waiting', rule, message).catch(ignoreErrors(FileError));
  }

  private async checkStopped(
    { etcd }: MemberSpec,
    waitMs: number,
    signal?: AbortSignal,
  ): Promise<DatabaseFacts> {
    const database = await this.parts.observer.database.run(etcd.dataDir, waitMs, signal);
    return database.kind === 'checking'
      ? { kind: 'accepted', doubt: 'the check did not finish in time' }
      : database;
  }

  private async checkWal(
    spec: MemberSpec,
    pid: number | undefined,
  ): Promise<Pick<HazardFacts, 'disk' | 'log'>> {
    const { observer, walTracker } = this.parts;
    const hadConflict = await this.host.files.exists(this.host.paths.lostWrites);
    if (pid !== undefined && !hadConflict && (await walTracker.isIntact(spec.etcd.dataDir, pid))) {
      const why = 'its WAL is as etcd left it';
      return {
        disk: { kind: 'checked', position: undefined, remembered: undefined, behind: false, why },
        log: { kind: 'matches', forMs: 0 },
      };
    }
    const last = this.parts.lastAssessment();
    const hasQuorum = last?.observed.cluster.kind === 'known' && isStopped(last.observed);
    return observer.data.compareDisk(spec, this.parts.identity(), hasQuorum ? last : undefined);
  }

  /** Reads neither the WAL's entries nor the database. */
  private async storedFacts(spec: MemberSpec): Promise<HazardFacts> {
    const { heal, store } = this.host;
    const [memory, stored, record, versionBlocker] = await Promise.all([
      heal.read(),
      heal.journal(),
      store.dataDirRecord(),
      this.parts.observer.versionBlocker(spec),
    ]);
    const journal = stored?.bootstrapId === spec.cluster.bootstrapId ? stored : undefined;
    const data = await dataDirFacts(this.host, spec, record, memory, journal !== undefined);
    return {
      localNode: { ...deriveIdentity(spec), versionBlocker },
      fencedBy: memory.fencedBy,
      journal,
      data: { ...data, busy: this.parts.isDefragmenting() ? offlineDefragText : '' },
      disk: { kind: 'notChecked' },
      log: { kind: 'notCompared' },
      database: { kind: 'notChecked' },
    };
  }
}

/** The reason for a start that belongs to a restore or undo, if one is in progress. Only its data is then permitted. */
export function startReasonOf({ hold }: MemberSpec): RequestedReason {
  if (hold?.kind === 'restore') return 'restore';
  return hold?.kind === 'undo' ? 'restoreUndo' : 'plannedRestart';
}

function startRefusal({ node }: MemberSpec, why: string, database: DatabaseFacts | undefined): Fault {
  return new Fault(
    'refused',
    `cannot start ${node} with its existing data: ${database?.kind === 'damaged' ? damageRefusal(database) : why}`,
    `coordinator explain ${node}   # shows whether the agent is replacing the member`,
  );
}
