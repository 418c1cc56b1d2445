/** The table of edits to the topology file. Addresses stay in 127.0.0.0/8, and ports and paths belong to the test. */
import { join } from 'node:path';
import { envVariableOf, formatEtcdFlag, reservedOptionReason } from '@etcd-agent/etcd';
import type { SimChance } from '../simulated/chance.js';
import { freePort, type TestSite, type Topology } from './site.js';
import { addTypo, cipherSuites, settingsFromSchema, type TopologySetting } from './values.js';

export interface TopologyDraft {
  readonly site: TestSite;
  readonly chance: SimChance;
  /** A copy of the topology in force, edited in place. */
  readonly topology: Topology;
  /** The probability of a careless value. */
  readonly mistakeRate: number;
}

interface Edit {
  readonly weight: number;
  /** Returns a description for the transcript. */
  edit(draft: TopologyDraft): string | Promise<string>;
}

const portKeys = ['clientPort', 'peerPort'] as const;

export const topologyEdits: Readonly<Record<string, Edit>> = {
  etcdSetting: { weight: 9, edit: (draft) => setOneOf(draft, settingsFromSchema(draft.site.schema, 'etcd')) },
  // These two keys are valid only together.
  compaction: {
    weight: 2,
    edit: (draft) =>
      settingsFromSchema(draft.site.schema, 'etcd')
        .filter(({ path }) => path[1]!.startsWith('autoCompaction'))
        .map((setting) => setOneOf(draft, [setting]))
        .join(', '),
  },
  anyOption: { weight: 2, edit: (draft) => setOneOf(draft, draft.site.options) },
  permittedOption: { weight: 8, edit: (draft) => setOneOf(draft, permittedOptions(draft)) },
  // etcd's flag parser accepts any word for these, and only a start shows a mistake.
  wordOption: {
    weight: 4,
    edit: (draft) =>
      setOneOf(
        draft,
        permittedOptions(draft).filter(({ careless }) => careless.includes('verbose')),
      ),
  },
  cipherSuites: { weight: 3, edit: (draft) => setOneOf(draft, [cipherSuites]) },
  policy: {
    weight: 2,
    edit(draft) {
      const section = draft.chance.pick(['healing', 'snapshots']);
      if (section === 'snapshots') draft.topology.snapshots ??= { every: '1h' };
      return setOneOf(draft, settingsFromSchema(draft.site.schema, section));
    },
  },
  // All members share one machine, so this works on the first member at most.
  metricsPort: {
    weight: 1,
    edit: async ({ topology }) =>
      set(topology, ['etcd', 'options', 'ETCD_LISTEN_METRICS_URLS'], `http://127.0.0.1:${await freePort()}`),
  },
  removedKey: {
    weight: 3,
    edit({ topology, chance }) {
      const { install: _, options = {}, ...settings } = topology.etcd;
      const paths = [
        ['options'],
        ...Object.keys(settings).map((key) => [key]),
        ...Object.keys(options).map((key) => ['options', key]),
      ];
      return set(topology, ['etcd', ...chance.pick(paths)], undefined);
    },
  },
  oldSettings: {
    weight: 2,
    edit: ({ topology, chance, site }) =>
      set(topology, ['etcd'], structuredClone(chance.pick(site.history).etcd)),
  },
  immutableKey: {
    weight: 1,
    edit: ({ topology, chance, site }) =>
      chance.happens(0.5)
        ? set(topology, ['name'], 'tset')
        : set(topology, ['nodes', '0', 'dataDir'], join(site.cluster.dir, 'other-data')),
  },
  walDir: {
    weight: 2,
    edit({ topology, chance, site, mistakeRate }) {
      const node = chance.pick(topology.nodes);
      const { dir, dataDir } = site.cluster.node(node.name);
      if (chance.happens(mistakeRate)) {
        const wrong = chance.pick([
          dataDir,
          join(dataDir, 'wal'),
          dir,
          join(dir, 'unmounted'),
          'wal',
          `${dir}/`,
        ]);
        return `${node.name}.${set(node, ['walDir'], wrong)}`;
      }
      const name = chance.pick(['a', 'b', undefined]);
      return `${node.name}.${set(node, ['walDir'], name && join(site.walDisk(node.name), name))}`;
    },
  },
  port: {
    weight: 3,
    async edit({ topology, chance }) {
      const key = chance.pick(portKeys);
      const nodes = chance.happens(0.3) ? topology.nodes : [chance.pick(topology.nodes)];
      for (const node of nodes) node[key] = await freePort();
      return nodes.map((node) => `${node.name}.${key} = ${node[key]}`).join(', ');
    },
  },
  unusablePort: {
    weight: 2,
    async edit({ topology, chance, site }) {
      const node = chance.pick(topology.nodes);
      const key = chance.pick([...portKeys, 'agentPort']);
      const port = chance.happens(0.6)
        ? await site.occupy(node.address)
        : chance.pick([70_000, chance.pick(topology.nodes).peerPort]);
      return `${node.name}.${set(node, [key], port)} (in use or invalid)`;
    },
  },
  address: {
    weight: 3,
    async edit({ topology, chance, site }) {
      const nodes = chance.happens(0.3) ? topology.nodes : [chance.pick(topology.nodes)];
      const isPrepared = chance.happens(0.75);
      for (const node of nodes) {
        node.address = `127.0.0.${chance.int(2, 199)}`;
        if (isPrepared) await site.addAddress(node.name);
      }
      return nodes
        .map(({ name, address }) => `${name}.address = ${address}${isPrepared ? '' : ' (host not prepared)'}`)
        .join(', ');
    },
  },
  // Names other than localhost are malformed, so that no query reaches a DNS server.
  hostName: {
    weight: 2,
    edit({ topology, chance }) {
      const nodes = chance.happens(0.5) ? topology.nodes : [chance.pick(topology.nodes)];
      const name = chance.pick([
        'localhost',
        'LocalHost',
        'localhost',
        'localhost:2379',
        'https://localhost',
        '127.0.1',
      ]);
      const key = chance.pick(['address', 'peerAddress']);
      return nodes.map((node) => `${node.name}.${set(node, [key], name)}`).join(', ');
    },
  },
  peerAddress: {
    weight: 2,
    edit({ topology, chance }) {
      const nodes = chance.happens(0.6) ? topology.nodes : [chance.pick(topology.nodes)];
      const address = () => (chance.happens(0.9) ? `127.0.1.${chance.int(2, 199)}` : '0.0.0.0');
      return nodes.map((node) => `${node.name}.${set(node, ['peerAddress'], address())}`).join(', ');
    },
  },
  extraAddress: {
    weight: 2,
    async edit({ topology, chance, site }) {
      const node = chance.pick(topology.nodes);
      const address = `127.0.0.${chance.int(200, 250)}`;
      if (chance.happens(0.5) || node.clientPort > 65_535)
        return `${node.name}.${set(node, [chance.pick(['ips', 'listenClient'])], [address])}`;
      await site.occupy(address, node.clientPort);
      return `${node.name}.${set(node, ['listenClient'], [address])} (in use)`;
    },
  },
  nodes: {
    weight: 5,
    edit({ topology, chance, site }) {
      const size = topology.nodes.length;
      const changes =
        size < 3
          ? [
              [3 - size, 0],
              [1, 0],
            ]
          : size > 3
            ? [
                [0, 1],
                [0, 2],
              ]
            : [
                [1, 0],
                [2, 0],
                [1, 1],
                [0, 1],
                [0, 2],
              ];
      const [added = 0, removed = 0] = chance.pick(changes);
      const leaving = chance.shuffled(topology.nodes).slice(0, removed);
      topology.nodes = [
        ...topology.nodes.filter((node) => !leaving.includes(node)),
        ...site.takeSpares(added),
      ];
      return `nodes = ${topology.nodes.map(({ name }) => name).join(' ')}`;
    },
  },
};

function permittedOptions({ site }: TopologyDraft): TopologySetting[] {
  return site.options.filter(({ path }) => reservedOptionReason(path.at(-1)!) === undefined);
}

function setOneOf(draft: TopologyDraft, settings: readonly TopologySetting[]): string {
  const { topology, chance, mistakeRate } = draft;
  const { path: usual, plausible, careless } = chance.pick(settings);
  const path = usual[1] === 'options' ? usual.with(2, spell(draft, usual[2]!)) : usual;
  const typed = chance.happens(mistakeRate / 10) ? path.with(-1, addTypo(chance, path.at(-1)!)) : path;
  return set(topology, typed, chance.pick(chance.happens(mistakeRate) ? careless : plausible));
}

/** Picks a spelling for an option. Only a careless operator adds a second spelling of an option that is already set. */
function spell({ topology, chance, mistakeRate }: TopologyDraft, variable: string): string {
  const existing = Object.keys(topology.etcd.options ?? {}).find((name) => envVariableOf(name) === variable);
  if (existing !== undefined && !chance.happens(mistakeRate)) return existing;
  const flag = formatEtcdFlag(variable, '').slice(0, -1);
  return chance.pick([variable, flag, flag.slice(2)]);
}

/** An undefined value removes the key from the file. */
function set(root: Record<string, unknown>, path: readonly string[], value: unknown): string {
  let parent = root;
  for (const key of path.slice(0, -1)) {
    parent[key] ??= {};
    parent = parent[key] as Record<string, unknown>;
  }
  parent[path.at(-1)!] = value;
  return `${path.join('.')} ${value === undefined ? 'removed' : `= ${JSON.stringify(value)}`}`;
}
