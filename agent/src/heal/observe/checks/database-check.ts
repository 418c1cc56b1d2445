/** Checks the database, and keeps the verdict for as long as the file is unchanged, unless it is a bad block. */

import type { DatabaseVerdict, EtcdConnection } from '@etcd-agent/etcd';
import {
  damageOverrideFile,
  databaseCheckPaths,
  FileError,
  fallBackTo,
  ignoreErrors,
} from '@etcd-agent/platform';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import type { AgentHost } from '../../../host/agent-host.js';
import { fileVersion } from '../../../host/cached-files.js';
import { Mutex } from '../../../host/mutex.js';
import { readOptionalText } from '../../../host/read-optional-text.js';
import { databaseVerdictSchema } from '../../../member/data/check-database-file.js';
import { databasePath } from '../../../member/data/read-database.js';
import { ZeroedValues } from '../../../member/data/zeroed-values.js';
import { isStopped } from '../../plan/conditions.js';
import type { DatabaseFacts, ServiceFacts } from '../../plan/observed-state.js';

const runningCheckMsMax = 60_000;
/** A disk can recover without a change to the file. */
const badBlockRescanMs = 30_000;
const unfinished: DatabaseVerdict = { kind: 'unknown', reason: 'the check did not finish' };

interface Scan {
  /** Identifies the version of the file that was read. */
  readonly fileTag: string;
  readonly done: Promise<void>;
  verdict?: DatabaseVerdict;
  /** When to read the file again. Set only for a bad block, and not during a read. */
  rescanAtMs?: number | undefined;
}

interface RunningMember {
  readonly connection: Omit<EtcdConnection, 'deadlineMs'>;
  readonly fileBytes: number;
}

interface Listener {
  onVerdict(): void;
  /** etcd runs on a database that may be damaged, so its keys must be compared with another member's. */
  onDoubt(): void;
}

export class DatabaseCheck {
  readonly zeroed: ZeroedValues;
  private scan: Scan | undefined;
  private pid: number | undefined;
  private runsOverridden = false;
  private runningVerdict: DatabaseVerdict | undefined;
  private readonly snapshots = new Mutex();

  constructor(
    private readonly host: AgentHost,
    private readonly listener: Listener,
  ) {
    this.zeroed = new ZeroedValues(host);
  }

  /** Starts a check unless the file has had one, and waits up to `waitMs` for it. etcd must be stopped. */
  async run(dataDir: string, waitMs: number, signal?: AbortSignal): Promise<DatabaseFacts> {
    const scan = await this.begin(dataDir);
    if (scan.verdict === undefined) await this.waitUpTo(waitMs, scan.done, signal);
    return this.describe(scan.verdict, dataDir);
  }

  /**
   * Checks a running member, and gives up after a minute.
   * @param dataDir is given if the member is the local one, whose damage is then reported until etcd exits
   */
  async checkRunning(member: RunningMember | undefined, dataDir: string | undefined): Promise<DatabaseFacts> {
    const known = dataDir === undefined ? undefined : await this.knownDamage(dataDir);
    if (known !== undefined) return known;
    if (member === undefined) return { kind: 'accepted', doubt: 'the member does not respond to the agent' };
    const { host, pid } = this;
    const check = this.snapshots.run(async () => {
      const result = await host.database.checkRunning(host, member.connection, member.fileBytes);
      if (dataDir !== undefined) await this.recordZeroed(result);
      return result;
    });
    const verdict = (await this.waitUpTo(runningCheckMsMax, check)) ?? unfinished;
    if (verdict.kind === 'damaged' && dataDir !== undefined && pid === this.pid) {
      this.runningVerdict = verdict;
      this.listener.onVerdict();
    }
    return this.describe(verdict, dataDir);
  }

  /** Returns the damage that the running etcd's database is known to have. */
  async knownDamage(dataDir: string): Promise<DatabaseFacts | undefined> {
    if (this.runningVerdict !== undefined) return this.describe(this.runningVerdict, dataDir);
    this.runsOverridden &&= await this.isOverridden(dataDir);
    const reason = `etcd runs on a damaged database, because ${damageOverrideFile(dataDir)} exists`;
    return this.runsOverridden ? { kind: 'overridden', reason } : undefined;
  }

  /** Returns undefined while etcd runs, unless its database is known to be damaged. */
  async observe(
    dataDir: string,
    service: ServiceFacts,
    pid: number | undefined,
  ): Promise<DatabaseFacts | undefined> {
    if (pid !== undefined && pid !== this.pid) {
      this.pid = pid;
      this.runsOverridden = true;
      await this.reportVerdictOfStart();
    }
    if (!isStopped({ service })) return this.knownDamage(dataDir);
    this.runningVerdict = undefined;
    const { scan } = this;
    if (scan === undefined) return { kind: 'notChecked' };
    // A file that keeps changing must not postpone the start forever.
    const isCurrent =
      scan.verdict === undefined ||
      scan.verdict.kind === 'unknown' ||
      scan.fileTag === (await this.fileTag(dataDir));
    if (!isCurrent) return { kind: 'notChecked' };
    if (scan.rescanAtMs !== undefined && this.host.clock.monotonicMs() >= scan.rescanAtMs)
      this.rescan(scan, dataDir).catch((error) =>
        this.host.log.warn({ err: error }, 'the database check failed'),
      );
    return this.describe(scan.verdict, dataDir);
  }

  private async begin(dataDir: string): Promise<Scan> {
    const fileTag = await this.fileTag(dataDir);
    if (this.scan?.fileTag === fileTag) return this.scan;
    const scan: Scan = {
      fileTag,
      done: this.host.database
        .check(databasePath(dataDir))
        .then((verdict) => this.record(scan, verdict, dataDir)),
    };
    this.scan = scan;
    return scan;
  }

  /** The previous verdict lasts until a conclusive one, because a gap would reset a repair's timers or start etcd. */
  private async rescan(scan: Scan, dataDir: string): Promise<void> {
    const { database, clock } = this.host;
    scan.rescanAtMs = undefined;
    const verdict = await database.check(databasePath(dataDir));
    if (verdict.kind === 'unknown') scan.rescanAtMs = clock.monotonicMs() + badBlockRescanMs;
    else if (scan === this.scan) await this.record(scan, verdict, dataDir);
  }

  private async record(scan: Scan, verdict: DatabaseVerdict, dataDir: string): Promise<void> {
    const { files, clock } = this.host;
    // An override must not cover later damage.
    if (verdict.kind === 'sound' && (await this.isOverridden(dataDir)))
      await files.remove(damageOverrideFile(dataDir)).catch(() => {});
    await this.recordZeroed(verdict);
    scan.verdict = verdict;
    if (verdict.kind === 'damaged' && verdict.hasBadBlock)
      scan.rescanAtMs = clock.monotonicMs() + badBlockRescanMs;
    this.listener.onVerdict();
  }

  private async waitUpTo<T>(ms: number, work: Promise<T>, signal?: AbortSignal): Promise<T | undefined> {
    const finished = new AbortController();
    const timeout = this.host.clock
      .sleep(ms, AbortSignal.any([finished.signal, signal ?? finished.signal]))
      .catch(() => {});
    return Promise.race([work, timeout.then(() => undefined)]).finally(() => finished.abort());
  }

  private async describe(
    verdict: DatabaseVerdict | undefined,
    dataDir: string | undefined,
  ): Promise<DatabaseFacts> {
    if (verdict === undefined) return { kind: 'checking' };
    if (verdict.kind === 'sound') return { kind: 'accepted', doubt: verdict.warnings[0] };
    if (verdict.kind === 'unknown') return { kind: 'accepted', doubt: verdict.reason };
    const reason = `the database is damaged: ${verdict.reason}`;
    if (dataDir === undefined) return { kind: 'damaged', reason, override: '' };
    if (await this.isOverridden(dataDir)) return { kind: 'overridden', reason };
    const start = this.host.services.kind === 'systemd' ? ' && systemctl start --no-block etcd' : '';
    return {
      kind: 'damaged',
      reason,
      override: `touch ${shellQuote(damageOverrideFile(dataDir))}${start}`,
      ...(verdict.hasBadBlock && { hasBadBlock: true }),
    };
  }

  /** Forgets the verdict, because the data has been moved aside. */
  forget(): void {
    this.scan = undefined;
    this.runningVerdict = undefined;
  }

  /** Also discards the service manager's verdict, which remains if the agent did not see the last etcd process. */
  async forgetReplacedData(): Promise<void> {
    this.forget();
    await this.takeServiceVerdict().catch(ignoreErrors(FileError));
  }

  private async reportVerdictOfStart(): Promise<void> {
    const own = this.scan?.verdict;
    this.forget();
    const verdict = (await this.takeServiceVerdict().catch(ignoreErrors(FileError))) ?? own;
    if (verdict !== own) await this.recordZeroed(verdict);
    if (verdict === undefined || (verdict.kind === 'sound' && verdict.warnings.length === 0)) return;
    this.host.log.warn(
      { verdict: { ...verdict, zeroed: undefined } },
      'etcd started on a database that is not known to be sound',
    );
    this.listener.onDoubt();
  }

  private async recordZeroed(verdict: DatabaseVerdict | undefined): Promise<void> {
    if (verdict?.kind === 'sound') await this.zeroed.add(verdict.zeroed?.records ?? []);
  }

  /** The service manager runs the check itself before it restarts etcd. */
  private async takeServiceVerdict(): Promise<DatabaseVerdict | undefined> {
    const { files, paths } = this.host;
    const path = databaseCheckPaths(paths.diskVerified).verdict;
    const text = await readOptionalText(files, path);
    if (text === undefined) return undefined;
    await files.remove(path);
    try {
      return databaseVerdictSchema.parse(JSON.parse(text));
    } catch {
      return unfinished;
    }
  }

  private isOverridden(dataDir: string): Promise<boolean> {
    return this.host.files
      .exists(damageOverrideFile(dataDir))
      .catch(fallBackTo(false, this.host.log, 'cannot check for a damage override'));
  }

  private fileTag(dataDir: string): Promise<string> {
    return fileVersion(this.host.files, databasePath(dataDir));
  }
}
