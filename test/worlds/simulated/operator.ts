/**
 * Manual operator actions: the runbook repair (stop etcd, remove the member, move the data aside, add the member again,
 * write etcd.conf, start etcd), disarming NOSPACE after freeing space, and adding a member by mistake.
 */
import { type EtcdAdmin, replaceEnvValues } from '@etcd-agent/etcd';
import type { SimCluster } from './sim-cluster.js';
import { SimProcess } from './sim-process.js';

/** The operator's delay between two commands. */
const commandDelayMs = 4_000;
const tries = 20;
const orphanPeerURL = 'https://10.0.0.99:2380';

export async function disarmNoSpaceAlarms(cluster: SimCluster, node: string): Promise<void> {
  const operatorClock = cluster.clock.forProcess(new SimProcess('person'));
  for (let attempt = 0; attempt < tries; attempt++) {
    const admin = cluster.client(
      cluster.nodes[(cluster.nodes.indexOf(node) + attempt) % cluster.nodes.length]!,
    );
    try {
      for (const alarm of await admin.alarms()) if (alarm.type === 'NOSPACE') await admin.disarm(alarm);
      return;
    } catch {
      await operatorClock.sleep(commandDelayMs);
    } finally {
      admin.close();
    }
  }
}

/** Adds a member entry for a host that does not exist. */
export async function addOrphanMember(cluster: SimCluster): Promise<void> {
  const operatorClock = cluster.clock.forProcess(new SimProcess('person'));
  cluster.byHand.add(orphanPeerURL);
  for (let attempt = 0; attempt < tries; attempt++) {
    const admin = cluster.client(cluster.nodes[attempt % cluster.nodes.length]!);
    try {
      await admin.memberAdd([orphanPeerURL], 'voter');
      break;
    } catch {
      await operatorClock.sleep(commandDelayMs);
    } finally {
      admin.close();
    }
  }
  cluster.byHand.delete(orphanPeerURL);
}

export async function repairManually(cluster: SimCluster, node: string): Promise<void> {
  const host = cluster.host(node);
  const { clock, log } = cluster;
  const operatorClock = clock.forProcess(new SimProcess('person'));
  const spec = cluster.specs.get(node)!;
  const peerURL = spec.etcd.initialAdvertisePeerURLs[0]!;

  await new Promise<void>((resolve) => host.service.stop(10_000, resolve));
  await operatorClock.sleep(commandDelayMs);
  const before = await through((admin) => admin.memberList({ linearizable: true }));
  const old = before.find(({ peerURLs }) => peerURLs.includes(peerURL));
  if (old !== undefined) await through((admin) => admin.memberRemove(old.id));
  await operatorClock.sleep(commandDelayMs);
  if (host.disk.entry(`${cluster.dataDir}/member`) !== undefined)
    host.disk.rename(`${cluster.dataDir}/member`, `${cluster.dataDir}/member.by-hand-${clock.nowMs}`);
  cluster.byHand.add(peerURL);
  const { members } = await through((admin) => admin.memberAdd([peerURL], 'voter')).finally(() =>
    cluster.byHand.delete(peerURL),
  );
  log.add('operator', `added ${node} by hand`);
  const list = members
    .flatMap(({ peerURLs }) => peerURLs.map((url) => `${cluster.nodeOf(url)}=${url}`))
    .join(',');
  await operatorClock.sleep(commandDelayMs);
  const conf = new TextDecoder().decode(host.disk.read(host.paths.etcdConf));
  host.disk.write(
    host.paths.etcdConf,
    new TextEncoder().encode(
      replaceEnvValues(conf, { ETCD_INITIAL_CLUSTER: list, ETCD_INITIAL_CLUSTER_STATE: 'existing' }),
    ),
    0o644,
  );
  const permitExpiryMs = clock.nowMs + commandDelayMs;
  host.disk.write(host.paths.firstStartPermit, new TextEncoder().encode('by hand\n'), 0o644);
  host.service.start();
  while (host.disk.member(cluster.dataDir) === undefined && clock.nowMs < permitExpiryMs)
    await operatorClock.sleep(50);
  host.disk.unlink(host.paths.firstStartPermit);

  async function through<T>(act: (admin: EtcdAdmin) => Promise<T>): Promise<T> {
    let last: unknown;
    for (let attempt = 0; attempt < tries; attempt++) {
      const others = cluster.nodes.filter((each) => each !== node);
      const admin = cluster.client(others[attempt % others.length]!);
      try {
        return await act(admin);
      } catch (error) {
        last = error;
        await operatorClock.sleep(1_000);
      } finally {
        admin.close();
      }
    }
    throw last;
  }
}
