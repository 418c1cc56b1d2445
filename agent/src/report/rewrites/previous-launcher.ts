/**
 * Keeps the launcher that `adopt take` replaced from starting a second etcd. Configuration management can put a static
 * pod manifest back, or delete the drop-in or the mask that blocks a unit other than etcd.service.
 */
import { createHash } from 'node:crypto';
import { fallBackTo } from '@etcd-agent/platform';
import { type PreviousLauncher, replacedLaunchers } from '../../adopt/journal.js';
import { blockLauncher } from '../../adopt/switch-over.js';
import type { AdoptionSystem } from '../../adopt/system.js';
import { blockingDropInPath, foreignUnitName, isMasked, unitMaskPath } from '../../adopt/unit-files.js';
import type { AgentHost } from '../../host/agent-host.js';
import { foreignCopyBytesMax, saveForeignCopy } from './foreign-copies.js';
import type { FileChange } from './plan/rewrite-events.js';

export class PreviousLauncherMonitor {
  /** The paths that have been reported and are not corrected yet. */
  private readonly reported = new Set<string>();

  constructor(
    private readonly host: AgentHost,
    private readonly system: AdoptionSystem,
    private readonly record: (change: FileChange) => Promise<void>,
  ) {}

  /** Reports each launcher that could start etcd again, and returns the paths that need a correction. */
  async check(): Promise<string[]> {
    const paths = (await this.returned()).map(({ path }) => path);
    for (const path of this.reported) if (!paths.includes(path)) this.reported.delete(path);
    for (const path of paths) await this.report(path);
    return paths;
  }

  /** The caller must hold the reconciler's mutex, so that `adopt undo` cannot be restoring the launcher. */
  async block(): Promise<void> {
    for (const { launcher, path } of await this.returned()) {
      await this.report(path);
      await blockLauncher(this.host, this.system, launcher);
      this.reported.delete(path);
    }
  }

  private async returned(): Promise<{ launcher: PreviousLauncher; path: string }[]> {
    const { host, system } = this;
    const found = [];
    for (const launcher of await replacedLaunchers(host)) {
      const unit = foreignUnitName(launcher);
      const path =
        launcher.kind === 'staticPod'
          ? launcher.manifest
          : unit && blockingDropInPath(system.unitDirectory!, unit);
      if (path !== undefined && (await host.files.exists(path)) === (launcher.kind === 'staticPod'))
        found.push({ launcher, path });
      else if (unit !== undefined && !(await isMasked(host.files, system.unitDirectory!, unit)))
        found.push({ launcher, path: unitMaskPath(system.unitDirectory!, unit) });
    }
    // `adopt undo` changes the journal before it restores the launcher, so a second read rules out that race.
    return found.length > 0 && (await replacedLaunchers(host)).length === 0 ? [] : found;
  }

  private async report(path: string): Promise<void> {
    const { files, paths, clock } = this.host;
    if (this.reported.has(path)) return;
    this.reported.add(path);
    const at = clock.now();
    const change = { path, changedMs: at.getTime(), response: 'block' } as const;
    const bytes = await files
      .readRange(path, 0, foreignCopyBytesMax + 1)
      .catch(fallBackTo(undefined, this.host.log, 'cannot read the previous launcher'));
    if (bytes === undefined) return this.record({ ...change, kind: 'deleted' });
    const sha256 = createHash('sha256').update(bytes).digest('hex');
    const copy = await saveForeignCopy(files, paths.rewrittenDir, { path, bytes, sha256, at }).catch(
      () => undefined,
    );
    await this.record({ ...change, kind: 'rewritten', ...(copy === undefined ? {} : { copy }) });
  }
}
