/** Provides the view of the host that one poll of the healing loop reads from. */
import type { FileSystemInfo } from '@etcd-agent/platform';
import type { AgentHost } from '../../../host/agent-host.js';
import { type ReadCache, withReadCache, withSingleStat } from '../../../host/cached-files.js';

const mountAgeMsMax = 60_000;

export class HostReadCache {
  private readonly reads: ReadCache = new Map();
  private readonly mounts = new Map<string, { readonly view: FileSystemInfo; readonly atMs: number }>();

  constructor(private readonly host: AgentHost) {}

  /**
   * The agent never acts on a light poll, because a full one confirms any problem first. A light poll can therefore call
   * `stat` once per path, reuse recent answers about mounts, and skip checks that only a repair needs.
   */
  forPoll(isLight: boolean): AgentHost {
    const { host } = this;
    const { files, clock, machine } = host;
    if (!isLight) {
      this.mounts.clear();
      return { ...host, files: withReadCache(files, clock, this.reads) };
    }
    return {
      ...host,
      files: {
        ...withReadCache(withSingleStat(files), clock, this.reads),
        moveBlocker: async () => undefined,
      },
      machine: { ...machine, fileSystemOf: (path) => this.recentFileSystemOf(path) },
    };
  }

  private async recentFileSystemOf(path: string): Promise<FileSystemInfo> {
    const atMs = this.host.clock.monotonicMs();
    const known = this.mounts.get(path);
    if (known !== undefined && atMs - known.atMs < mountAgeMsMax) return known.view;
    const view = await this.host.machine.fileSystemOf(path);
    this.mounts.set(path, { view, atMs });
    return view;
  }
}
