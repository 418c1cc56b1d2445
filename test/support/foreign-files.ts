/**
 * Other programs' files in and beside the agent's directories. The cluster fixtures plant them after the bootstrap and
 * check them at teardown, so every test also shows that the product leaves them alone.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** The directories have names that the agent uses too. */
const names = ['foreign.txt', 'backup/foreign.db', 'trial/foreign.txt', 'incoming/foreign.part'];

/** Whether an entry directly inside one of the directories was planted. */
export function isPlanted(name: string): boolean {
  return names.some((each) => each.split('/')[0] === name) || name.endsWith('.foreign');
}

interface PlantedFile {
  /** If the test deletes, replaces or hides this directory, the file is not checked. */
  readonly directory: string;
  readonly directoryId: string | undefined;
  readonly name: string;
  readonly state: string;
}

export class ForeignFiles {
  private readonly planted = new Map<string, PlantedFile>();

  /** `locate` translates a path on the host to a path on this machine. */
  constructor(private readonly locate: (path: string) => string = (path) => path) {}

  /** Does nothing unless the agent with this state directory has a member. */
  plantAroundMember(stateDir: string, configDir: string): void {
    const specFile = this.locate(join(stateDir, 'member-spec.json'));
    if (this.planted.size > 0 || !existsSync(specFile)) return;
    const { etcd, snapshots } = JSON.parse(readFileSync(specFile, 'utf8'));
    if (!existsSync(this.locate(join(etcd.dataDir, 'member')))) return;
    const defaultSnapshots = join(stateDir, 'snapshots');
    mkdirSync(this.locate(defaultSnapshots), { recursive: true, mode: 0o700 });
    this.plant([etcd.dataDir, etcd.walDir, snapshots?.dir ?? defaultSnapshots, configDir].filter(Boolean));
  }

  plant(directories: readonly string[]): void {
    for (const directory of directories.filter((each) => existsSync(this.locate(each)))) {
      for (const name of names) this.write(directory, name);
      this.write(dirname(directory), `${basename(directory)}.foreign`);
    }
  }

  /** For a test that removes the files itself, or runs an earlier release. */
  forget(): void {
    this.planted.clear();
  }

  /** Throws if a file, or the subdirectory that it was planted with, has a different content, mode or owner. */
  check(): void {
    const changes = [...this.planted].flatMap(([path, { directory, directoryId, name, state }]) => {
      if (this.isQuarantined(directory, name)) return [`${path} was quarantined`];
      if (this.idOf(directory) !== directoryId) return [];
      const now = this.stateOf(directory, name);
      return now === state ? [] : [`${path} was ${state}, and is ${now}`];
    });
    if (changes.length > 0) throw new Error(`foreign files changed:\n${changes.join('\n')}`);
  }

  private write(directory: string, name: string): void {
    const path = join(directory, name);
    mkdirSync(dirname(this.locate(path)), { recursive: true, mode: 0o755 });
    writeFileSync(this.locate(path), 'not yours', { mode: 0o644 });
    const state = this.stateOf(directory, name);
    this.planted.set(path, { directory, directoryId: this.idOf(directory), name, state });
  }

  private stateOf(directory: string, name: string): string {
    const file = this.locate(join(directory, name));
    if (!existsSync(file)) return 'missing';
    const access = (name.includes('/') ? [dirname(file), file] : [file]).map((path) => {
      const { mode, uid, gid } = statSync(path);
      return `${mode.toString(8)} ${uid}:${gid}`;
    });
    return JSON.stringify([...access, readFileSync(file, 'utf8')]);
  }

  private idOf(directory: string): string | undefined {
    if (!existsSync(this.locate(directory))) return undefined;
    const { ino, birthtimeMs } = statSync(this.locate(directory));
    return `${ino} ${birthtimeMs}`;
  }

  private isQuarantined(directory: string, name: string): boolean {
    const parent = this.locate(dirname(directory));
    return (existsSync(parent) ? readdirSync(parent) : []).some(
      (each) => each.startsWith(`${basename(directory)}.quarantine-`) && existsSync(join(parent, each, name)),
    );
  }
}
