/**
 * Runs the same events on the same booted hosts, with packaged agents and with a plain `Restart=always` unit. A client
 * writes through every member, and the pauses between its acknowledged writes are the downtime.
 */
import { readOptions } from '../../bench/support/options.js';
import type { HostsWorld } from '../../worlds/hosts/hosts-world.js';
import { installEtcdctl } from '../lab/etcd-packages.js';
import { agentFromPackage } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { loadKeys, startCluster, waitUntilServing } from './downtime-cluster.js';
import { downtimeEvents } from './downtime-events.js';
import { measureReboots } from './downtime-reboots.js';
import { measureRecovery } from './downtime-recovery.js';
import { extraMsMax, formatTable, type Row } from './downtime-report.js';
import { measureRestarts } from './downtime-restarts.js';
import { withLab } from './with-lab.js';

/** The rows run in this order. `reboots` is last, because it adds an sshd to every later boot. */
const rowNames = [...Object.keys(downtimeEvents), 'restarts', 'reboots'];
const defaults = { rounds: 3, restarts: 200, 'reboot-rounds': 20, 'off-seconds': 5, megabytes: 100 };
const usage = `npm run bench -- downtime [options]
ETCD_AGENT_TEST_DEBIAN selects bookworm with etcd 3.4 (default) or trixie with etcd 3.5.
  --rounds N        runs of each event, except restarts and reboots (${defaults.rounds})
  --restarts N      restarts of a follower (${defaults.restarts})
  --reboot-rounds N rounds in which all hosts reboot in turn (${defaults['reboot-rounds']})
  --off-seconds N   time that each host stays off in such a round (${defaults['off-seconds']})
  --megabytes N     size of the database (${defaults.megabytes})
  --only A,B        some of: ${rowNames.join(', ')}
`;

const options = readOptions(defaults, usage, ['only']);
const selected = options.only?.split(',') ?? rowNames;
if (!selected.every((name) => rowNames.includes(name))) {
  process.stderr.write(usage);
  process.exit(2);
}
await withLab('downtime', installEtcdctl, measure, { equip: () => agentFromPackage });

async function measure(lab: Lab): Promise<void> {
  const { megabytes, asJson } = options;
  const world = await startCluster(lab);
  try {
    await loadKeys(lab, megabytes);
    const rows: Row[] = [];
    for (const name of rowNames) if (selected.includes(name)) rows.push(await measureRow(world, name));
    const result = { apiVersion: 'etcd-agent/v1', kind: 'DowntimeBenchmark', megabytes, extraMsMax, rows };
    process.stdout.write(`${asJson ? JSON.stringify(result, null, 2) : formatTable(rows)}\n`);
    await waitUntilServing(world);
    for (const host of lab.hosts) {
      const missing = await world.application.missingOn(host);
      if (missing.length > 0) throw new Error(`${host.name} lacks ${missing.length} acknowledged writes`);
    }
  } finally {
    await world.close();
  }
}

function measureRow(world: HostsWorld, name: string): Promise<Row> {
  const event = downtimeEvents[name];
  if (event !== undefined) return measureRecovery(world, name, event, options.rounds);
  if (name === 'restarts') return measureRestarts(world, name, options.restarts);
  return measureReboots(world, name, {
    rounds: options['reboot-rounds'],
    offMs: options['off-seconds'] * 1_000,
  });
}
