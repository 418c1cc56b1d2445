/** The faults of a run. Each returns the action that ends it, if it lasts. */
import type { ArchiveWorld, ArchivingHost } from './archiving-host.js';
import { RaftHistory } from './raft-history.js';

type Fault = (host: ArchivingHost, world: ArchiveWorld) => (() => void) | undefined;

export const archiveFaults: Readonly<Record<string, Fault>> = {
  'isolated host': (host) => isolate(host),
  'isolated leader': (host, { hosts, histories }) => isolate(hosts[histories.at(-1)!.leaderAt] ?? host),
  'leader change': (_, { histories }) => void histories.at(-1)!.elect(),
  'lost data directory': (host, { hosts, histories }) => void histories.at(-1)!.replace(hosts.indexOf(host)),
  'killed worker': (host) => void host.running?.worker?.kill(),
  'killed agent'(host) {
    host.killAgent();
    return () => host.startAgent();
  },
  'power cut'(host) {
    host.killAgent();
    host.disk.losePower();
    host.isPowered = false;
    return () => {
      host.isPowered = true;
      host.startAgent();
    };
  },
  'local raft snapshot'({ member }) {
    member.wal.snapshot(member.log[member.commit]!);
    member.wal.sync();
    return undefined;
  },
  'purged WAL': (host) => void purge(host),
  'purged WAL without an agent'(host) {
    host.killAgent();
    return () => {
      purge(host);
      host.startAgent();
    };
  },
  'failing bucket'(_, { bucket, chance }) {
    bucket.failingShare = chance.pick([0.3, 1]);
    return () => {
      bucket.failingShare = 0;
    };
  },
  'unreachable bucket'(host) {
    host.reachesBucket = false;
    return () => {
      host.reachesBucket = true;
    };
  },
  'low disk space'({ disk }) {
    disk.freeBytes = 5e8;
    return () => {
      disk.freeBytes = 1e12;
    };
  },
  'full disk'({ disk }) {
    disk.full = true;
    return () => {
      disk.full = false;
    };
  },
  restore(_, { hosts, histories, chance, note }) {
    const { revision } = chance.pick(histories.at(-1)!.committed);
    histories.push(new RaftHistory(hosts, chance, note, revision));
    return undefined;
  },
};

function isolate(host: ArchivingHost): () => void {
  host.isIsolated = true;
  return () => {
    host.isIsolated = false;
  };
}

function purge({ member }: ArchivingHost): void {
  member.mayHaveGap = true;
  member.wal.purge();
}
