/** Finds the working copies that commands have left on a host. The cluster fixtures check for them at teardown. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';

/** Partial uploads, and the names that an agent gives to the databases of commands. */
const workingName =
  /^([0-9a-f]{64}\.part|(received|edited|partial|replayed|aside|database|objects|log)-(rev\d+-)?[0-9a-f-]{8,}(\.[0-9a-f]+)?\.snapshot\.db)$/;

export class WorkingFiles {
  private excusedUntilMs = 0;

  /** `locate` translates a path on the host to a path on this machine. */
  constructor(private readonly locate: (path: string) => string = (path) => path) {}

  /**
   * Excuses the files that exist by now. Call it after a command or the agent was killed, which may leave copies. A
   * test that uploads a file without a command can pass Infinity.
   */
  excuse(untilMs = Date.now()): void {
    this.excusedUntilMs = Math.max(this.excusedUntilMs, untilMs);
  }

  forgetExcuses(): void {
    this.excusedUntilMs = 0;
  }

  /** Omits the copies that are excused, or that an unfinished operation or a pending download needs. */
  list(stateDir: string): string[] {
    const read = (name: string) => {
      const file = this.locate(join(stateDir, name));
      try {
        return JSON.parse(readFileSync(file, 'utf8'));
      } catch {
        return undefined;
      }
    };
    const spec = read('member-spec.json');
    if (spec?.etcd === undefined || spec.hold !== undefined) return [];
    const kept: { sha256: string; reason: string }[] = read('kept-copies.json')?.copies ?? [];
    const isSurvivor = (path: string) => {
      const metadata = path.replace(/\.db$/, '.json');
      const text = path.endsWith('.db') && existsSync(metadata) ? readFileSync(metadata, 'utf8') : '';
      return kept.some(({ sha256, reason }) => reason === 'survivor' && text.includes(sha256));
    };
    const work = [stateDir, spec.etcd.dataDir].map((parent) => join(parent, '.etcd-agent-work'));
    return [...work, spec.snapshots?.dir ?? join(stateDir, 'snapshots')]
      .flatMap((directory) => filesBelow(this.locate(directory)))
      .filter((path) => workingName.test(basename(path)) && !isSurvivor(path))
      .filter((path) => (statSync(path, { throwIfNoEntry: false })?.birthtimeMs ?? 0) > this.excusedUntilMs);
  }

  check(stateDir: string): void {
    const left = this.list(stateDir);
    if (left.length > 0) throw new Error(`a command has left working files behind:\n${left.join('\n')}`);
  }
}

function filesBelow(directory: string): string[] {
  try {
    return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((path) => join(directory, path));
  } catch {
    // The test may have removed or broken the directory.
    return [];
  }
}
