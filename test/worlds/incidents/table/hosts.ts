/** Hosts, agents and processes that stop or hang. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expectExit, type TestNode } from '../../../support/index.js';
import { powerOff, suspendEtcd } from '../../loopback/faults.js';
import { outageInjectors, staleCopyOf } from '../../pairs/real-faults.js';
import { hostIsLost, type Repair } from '../follower.js';
import { allNodes, degraded, down, type Incident } from '../incident.js';
import { defaultCluster, type LoopbackSite, loopbackCluster, watchedCluster } from '../sites.js';

export const hostIncidents: readonly Incident<LoopbackSite>[] = [
  {
    name: 'leader-agent-stopped',
    expected: degraded('agentDown', 'etcd0'),
    neverAdvises: /member remove/,
    leavesNoTrace: true,
    open: defaultCluster,
    async stage({ cluster, etcd0 }) {
      await cluster.must(['member', 'move-leader', 'etcd0']);
      await etcd0.terminateAgent('SIGTERM');
      return [{ hosts: ['etcd0'], task: /start etcd-agent/, perform: () => etcd0.startAgent() }];
    },
  },
  {
    name: 'all-agents-stopped',
    expected: degraded('agentDown', ...allNodes),
    leavesNoTrace: true,
    open: defaultCluster,
    async stage({ cluster }) {
      await Promise.all(cluster.nodes.map((node) => node.terminateAgent('SIGTERM')));
      return [{ hosts: allNodes, task: /start etcd-agent/, perform: () => cluster.startAgents() }];
    },
  },
  {
    name: 'agent-frozen',
    expected: degraded('agentUnresponsive', 'etcd1'),
    leavesNoTrace: true,
    open: defaultCluster,
    async stage({ etcd1 }) {
      etcd1.pauseAgent();
      const perform = async () => {
        await etcd1.terminateAgent();
        await etcd1.startAgent();
      };
      return [{ hosts: ['etcd1'], task: /restart etcd-agent/, perform }];
    },
  },
  {
    name: 'agent-spec-emptied',
    expected: degraded('nodeUnconfigured', 'etcd2'),
    open: defaultCluster,
    async stage({ etcd2 }) {
      await etcd2.terminateAgent();
      writeFileSync(join(etcd2.stateDir, 'member-spec.json'), '');
      await etcd2.startAgent();
      return [];
    },
  },
  {
    name: 'host-lost',
    expected: degraded('hostDown', 'etcd2'),
    alternative: hostIsLost,
    open: defaultCluster,
    async stage({ etcd2 }) {
      await powerOff(etcd2);
      return [];
    },
  },
  {
    name: 'two-hosts-lost',
    expected: down('hostDown', 'etcd1', 'etcd2'),
    alternative: hostIsLost,
    open: defaultCluster,
    async stage({ etcd1, etcd2 }) {
      await Promise.all([etcd1, etcd2].map(powerOff));
      return [];
    },
  },
  {
    name: 'two-hosts-down-with-stale-state',
    expected: down('hostDown', 'etcd1', 'etcd2'),
    open: defaultCluster,
    async stage({ cluster, host, defer, etcd1, etcd2 }) {
      await outageInjectors['stale-state']({ cluster, defer, on: [] }).prepare?.();
      host.stateDir = staleCopyOf(cluster);
      return [await cutPower([etcd1, etcd2])];
    },
  },
  {
    name: 'all-hosts-down',
    expected: { id: 'hostDown', nodes: allNodes, verdict: 'unknown', exit: 5 },
    open: defaultCluster,
    stage: async ({ cluster }) => [await cutPower(cluster.nodes)],
  },
  {
    name: 'host-reinstalled',
    expected: degraded('hostReinstalled', 'etcd2'),
    alternative: /without ssh/,
    open: defaultCluster,
    async stage(site) {
      const { etcd2 } = site;
      await powerOff(etcd2);
      for (const path of [etcd2.stateDir, etcd2.runDir, etcd2.dataDir, etcd2.confDir])
        rmSync(path, { recursive: true });
      await etcd2.startAgent();
      return [{ hosts: ['etcd2'], task: 'token etcd2 --replace', perform: enrolEtcd2(site) }];
    },
  },
  {
    name: 'etcd-hung',
    expected: degraded('etcdHung', 'etcd2'),
    // The hang must last until every view has observed it.
    open: loopbackCluster({ healing: 'hang: 45s, hangUptime: 5s' }),
    stage: hangEtcd2,
  },
  {
    name: 'etcd-hung-in-watch-mode',
    expected: degraded('etcdHung', 'etcd2'),
    open: watchedCluster,
    stage: hangEtcd2,
  },
  {
    name: 'etcd-hung-during-pause',
    expected: degraded('etcdHung', 'etcd2'),
    open: loopbackCluster({ healing: 'hangUptime: 5s' }),
    async stage(site) {
      await site.cluster.must(['heal', 'pause', '--for', '2h', '--reason', 'maintenance']);
      return hangEtcd2(site);
    },
  },
];

async function hangEtcd2({ etcd2 }: LoopbackSite): Promise<Repair[]> {
  await suspendEtcd(etcd2);
  return [];
}

async function cutPower(nodes: readonly TestNode[]): Promise<Repair> {
  await Promise.all(nodes.map(powerOff));
  const boot = (node: TestNode) => {
    rmSync(node.runDir, { recursive: true });
    return node.startAgent();
  };
  return {
    hosts: nodes.map(({ name }) => name),
    task: /\b(start|boot|power)/,
    perform: () => Promise.all(nodes.map(boot)),
  };
}

/** Runs each line of the task, on the host that it names. */
function enrolEtcd2({ host, etcd2 }: LoopbackSite): Repair['perform'] {
  return async ({ text }, paste) => {
    for (const [line, program, args] of text.matchAll(/\b(coordinator|etcd-agent) ([^\n#]+)/g)) {
      if (program === 'coordinator') await paste(line);
      else expectExit(await etcd2.agentCommand(args!.trim().split(' '), { cwd: host.workDir }), 0);
    }
  };
}
