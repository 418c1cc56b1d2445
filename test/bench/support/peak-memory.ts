/** Samples the memory of the processes that a benchmark has started, by role. */
import { readFileSync } from 'node:fs';

const roles: readonly (readonly [name: string, commandLine: RegExp])[] = [
  ['coordinator', /coordinator\.js/],
  ['agent', /etcd-agent\.js.run/],
  ['archive worker', /archive-worker/],
  ['history worker', /history-worker/],
  ['other worker', /\w-worker/],
  ['temporary etcd', /etcd.--name.*--data-dir=\S*trial/],
];

export class PeakMemory {
  /** In MB. For etcd, this excludes the mapped database, which the kernel can reclaim. */
  readonly peaks: Record<string, number> = {};
  private readonly timer = setInterval(() => this.sample(process.pid), 250);

  stop(): void {
    clearInterval(this.timer);
  }

  private sample(pid: number | string): void {
    try {
      const commandLine = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
      const [role] = roles.find(([, pattern]) => pattern.test(commandLine)) ?? [];
      if (role !== undefined) {
        const field = role === 'temporary etcd' ? /^RssAnon:\s+(\d+)/m : /^VmHWM:\s+(\d+)/m;
        const kibibytes = Number(field.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
        this.peaks[role] = Math.max(this.peaks[role] ?? 0, Math.round((kibibytes * 1024) / 1e6));
      }
      for (const child of readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [])
        this.sample(child);
    } catch {
      // The process has exited.
    }
  }
}
