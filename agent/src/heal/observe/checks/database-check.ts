/** Checks the database while etcd is stopped, and keeps the verdict for as long as the file is unchanged. */

import type { DatabaseVerdict } from '@etcd-agent/etcd';
import {
  damageOverrideFile,
  databaseCheckPaths,
  FileError,
  ignoreErrors,
  shellWord,
} from '@etcd-agent/platform';
import type { AgentHost } from '../../../host/agent-host.js';
import { readOptionalText } from '../../../host/read-optional-text.js';
import { databaseVerdictSchema } from '../../../member/data/check-database-file.js';
import { databasePath } from '../../../member/data/read-database.js';
import { isStopped } from '../../plan/conditions.js';
import type { DatabaseFacts, ServiceFacts } from '../../plan/observed-state.js';

interface Scan {
  /** Identifies the version of the file that was read. */
  readonly fileTag: string;
  readonly done: Promise<void>;
  verdict?: DatabaseVerdict;
}

interface Listener {
  onVerdict(): void;
  /** etcd runs on a database that may be damaged, so its keys must be compared with another member's. */
  onDoubt(): void;
}

export class DatabaseCheck {
  private scan: Scan | undefined;
  private pid: number | undefined;
  private runsOverridden = false;

  constructor(
    private readonly host: AgentHost,
    private readonly listener: Listener,
  ) {}

  /** Starts a check unless the file has had one, and waits up to `waitMs` for it. etcd must be stopped. */
  async run(dataDir: string, waitMs: number): Promise<DatabaseFacts> {
    const scan = await this.begin(dataDir);
    if (scan.verdict === undefined) {
      const finished = new AbortController();
      const timeout = this.host.clock.sleep(waitMs, finished.signal).catch(() => {});
      await Promise.race([scan.done, timeout]).finally(() => finished.abort());
    }
    return this.describe(scan, dataDir);
  }

  /** Returns undefined while etcd runs, unless an operator has overridden the check. */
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
    if (!isStopped({ service })) {
      this.runsOverridden &&= await this.isOverridden(dataDir);
      const reason = `etcd runs on a damaged database, because ${damageOverrideFile(dataDir)} exists`;
      return this.runsOverridden ? { kind: 'overridden', reason } : undefined;
    }
    const { scan } = this;
    if (scan === undefined) return { kind: 'notChecked' };
    // A file that keeps changing must not postpone the start forever.
    const isCurrent =
      scan.verdict === undefined ||
      scan.verdict.kind === 'unknown' ||
      scan.fileTag === (await this.fileTag(dataDir));
    return isCurrent ? this.describe(scan, dataDir) : { kind: 'notChecked' };
  }

  private async begin(dataDir: string): Promise<Scan> {
    const { database, files } = this.host;
    const fileTag = await this.fileTag(dataDir);
    if (this.scan?.fileTag === fileTag) return this.scan;
    const scan: Scan = {
      fileTag,
      done: database.check(databasePath(dataDir)).then(async (verdict) => {
        // An override must not cover later damage.
        if (verdict.kind === 'sound' && (await this.isOverridden(dataDir)))
          await files.remove(damageOverrideFile(dataDir)).catch(() => {});
        scan.verdict = verdict;
        this.listener.onVerdict();
      }),
    };
    this.scan = scan;
    return scan;
  }

  private async describe({ verdict }: Scan, dataDir: string): Promise<DatabaseFacts> {
    if (verdict === undefined) return { kind: 'checking' };
    if (verdict.kind !== 'damaged') return { kind: 'accepted' };
    const reason = `the database is damaged: ${verdict.reason}`;
    if (await this.isOverridden(dataDir)) return { kind: 'overridden', reason };
    const start = this.host.services.kind === 'systemd' ? ' && systemctl start --no-block etcd' : '';
    return { kind: 'damaged', reason, override: `touch ${shellWord(damageOverrideFile(dataDir))}${start}` };
  }

  /** Forgets the verdict, because the data has been moved aside. */
  forget(): void {
    this.scan = undefined;
  }

  private async reportVerdictOfStart(): Promise<void> {
    const own = this.scan?.verdict;
    this.forget();
    const verdict = (await this.takeServiceVerdict().catch(ignoreErrors(FileError))) ?? own;
    if (verdict === undefined || (verdict.kind === 'sound' && verdict.warnings.length === 0)) return;
    this.host.log.warn({ verdict }, 'etcd started on a database that is not known to be sound');
    this.listener.onDoubt();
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
      return { kind: 'unknown', reason: 'the check did not finish' };
    }
  }

  private isOverridden(dataDir: string): Promise<boolean> {
    return this.host.files.exists(damageOverrideFile(dataDir)).catch(() => false);
  }

  private async fileTag(dataDir: string): Promise<string> {
    const status = await this.host.files.stat(databasePath(dataDir)).catch(ignoreErrors(FileError));
    return status?.kind === 'file' ? [status.dev, status.ino, status.size, status.changedMs].join() : '';
  }
}
