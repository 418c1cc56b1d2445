/**
 * I25: The agents never discard the last copy of an acknowledged write. They must not delete it. They may move it aside
 * only if an operator has requested that, or if no comparison of the logs could prove the loss.
 */
import { diskCorruptions, type EtcdDisk, type LogEntry } from './etcd-disk.js';
import type { SimCluster } from './sim-cluster.js';
import type { AgentAction } from './sim-host.js';

export class LastCopyInvariant {
  /** The data that may be moved aside, although it must still be kept. */
  readonly movable = new Set<EtcdDisk | undefined>();

  constructor(
    private readonly cluster: SimCluster,
    private readonly isAcknowledged: (key: string) => boolean,
    private readonly breach: (what: string) => void,
  ) {}

  onAction(node: string, action: AgentAction): void {
    if (action.kind !== 'file') return;
    const { kind, path } = action.change;
    if (kind !== 'move' && kind !== 'removeTree') return;
    const { hosts, dataDir } = this.cluster;
    const hostDisks = [...hosts.values()].map(({ disk }) => disk);
    for (const { path: memberDir, disk } of this.cluster.host(node).disk.members()) {
      if (!`${memberDir}/`.startsWith(`${path}/`) || !hasReadableWal(disk)) continue;
      if (kind === 'removeTree') {
        const all = hostDisks.flatMap((each) => each.members()).map((member) => member.disk);
        this.#requireCopies(
          `${node} deletes ${path}`,
          disk.log,
          all.filter((each) => each !== disk),
        );
      } else if (!this.movable.has(disk)) {
        const inPlace = hostDisks.flatMap((each) => each.member(dataDir) ?? []);
        const committed = disk.log.slice(0, disk.hardState.commit);
        this.#requireCopies(
          `${node} quarantines ${path}`,
          committed,
          inPlace.filter((each) => each !== disk),
        );
      }
    }
  }

  #requireCopies(what: string, entries: readonly LogEntry[], others: readonly EtcdDisk[]): void {
    const copied = new Set(others.filter(hasReadableWal).flatMap(({ log }) => keysOf(log)));
    const lost = keysOf(entries).filter((key) => this.isAcknowledged(key) && !copied.has(key));
    if (lost.length > 0)
      this.breach(`${what}, the last copy of ${lost.length} acknowledged writes, such as ${lost[0]}`);
  }
}

function hasReadableWal({ damage }: EtcdDisk): boolean {
  return damage !== diskCorruptions.walChecksum;
}

function keysOf(entries: readonly LogEntry[]): string[] {
  return entries.flatMap(({ command }) => (command.kind === 'put' ? [command.key] : []));
}
