/** Models `wait_at_boot` in the unit's script, which starts etcd on an unverified disk if no agent is working. */
import {
  agentGraceSeconds,
  agentUnresponsiveSeconds,
  bootFilePaths,
  type EtcdUnit,
} from '@etcd-agent/platform';
import type { SimClock } from './clock.js';
import type { SimDisk } from './sim-disk.js';

const pollMs = 1_000;

interface BootStart {
  readonly clock: SimClock;
  readonly disk: SimDisk;
  readonly unit: EtcdUnit;
  readonly bootId: string;
  /** Whether the start job of this boot is still waiting. */
  readonly isPending: () => boolean;
  readonly start: () => void;
}

export function waitAtBoot({ clock, disk, unit, bootId, isPending, start }: BootStart): void {
  const verified = unit.diskVerifiedFile!;
  const files = bootFilePaths(verified);
  let agentDeadlineMs = clock.nowMs + agentGraceSeconds * 1_000;
  let verdict = '';
  const poll = (): void => {
    if (!isPending()) return;
    const current = textOf(disk, files.verdict);
    if (current !== verdict)
      agentDeadlineMs = Math.max(agentDeadlineMs, clock.nowMs + agentUnresponsiveSeconds * 1_000);
    verdict = current;
    if (verdict.startsWith('refuse')) return;
    if (clock.nowMs < agentDeadlineMs) {
      clock.after(pollMs, poll);
      return;
    }
    if (verdict.startsWith('repair') || !hasBootPermit(disk, unit)) return;
    disk.makeDirectory(verified.slice(0, verified.lastIndexOf('/')), 0o755);
    disk.write(files.unverified, new TextEncoder().encode('boot\n'), 0o644);
    disk.write(verified, new TextEncoder().encode(`${bootId}\n`), 0o644);
    start();
  };
  clock.after(pollMs, poll);
}

function hasBootPermit(disk: SimDisk, { dataDir, bootPermitFile }: EtcdUnit): boolean {
  const inodes = [dataDir, `${dataDir}/member/wal`]
    .map((path) => disk.status(path))
    .map((status) => ('ino' in status ? status.ino : 'missing'));
  return textOf(disk, bootPermitFile!) === `${inodes.join(' ')}\n`;
}

function textOf(disk: SimDisk, path: string): string {
  return disk.entry(path)?.kind === 'file' ? new TextDecoder().decode(disk.read(path)) : '';
}
