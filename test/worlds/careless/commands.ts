/** The table of commands. A new command needs a row here, and an entry in advice.ts if the CLI recommends it. */
import { etcdVersions } from '../../support/index.js';
import { type TopologyDraft, topologyEdits } from './edits.js';
import { etcdInstallSetting } from './site.js';
import { addTypo, pickWeighted } from './values.js';

interface Row {
  readonly weight: number;
  readonly hasDryRun: boolean;
  /** Prepares files and hosts, and returns the arguments without `--yes` and `--dry-run`. `version` is the running etcd version. */
  draw(draft: TopologyDraft, version: string): string[] | Promise<string[]>;
}

const quotas = ['4GiB', '64MiB', '1GiB', '8', '8192', '16KiB', '4GB', '2Gi', '4G', '4TiB', '0'];

export const commandGenerators: Readonly<Record<string, Row>> = {
  apply: { weight: 28, hasDryRun: true, draw: apply },
  restart: {
    weight: 3,
    hasDryRun: true,
    draw: (draft) => [
      'restart',
      ...draft.chance.pick([[], ['--pending'], [nodeName(draft)]]),
      ...canary(draft),
    ],
  },
  quota: { weight: 2, hasDryRun: false, draw: ({ chance }) => ['quota', 'set', chance.pick(quotas)] },
  upgrade: { weight: 2, hasDryRun: true, draw: upgrade },
  remove: { weight: 1, hasDryRun: true, draw: (draft) => ['member', 'remove', nodeName(draft)] },
  replace: { weight: 2, hasDryRun: true, draw: (draft) => ['member', 'replace', nodeName(draft)] },
  defrag: {
    weight: 1,
    hasDryRun: true,
    draw: (draft) => ['defrag', ...draft.chance.pick([[], [nodeName(draft)]])],
  },
  compact: {
    weight: 1,
    hasDryRun: false,
    draw: ({ chance }) => [
      'compact',
      ...chance.pick([
        [],
        ['--keep', '5'],
        ['--keep', '10k'],
        ['--revision', '1'],
        ['--revision', '999999999'],
      ]),
    ],
  },
};

export const readOnlyCommands = [
  'status',
  'health',
  'check',
  'auth status',
  'member list',
  'alarm list',
  'quota',
  'heal status',
  'events',
  'certs check',
  'data list',
  'snapshot list',
  'audit list',
  'topology',
];

async function apply(draft: TopologyDraft): Promise<string[]> {
  const { site, chance, topology } = draft;
  const before = topology.nodes.map(({ name }) => name);
  for (let left = chance.pick([1, 1, 1, 1, 2, 2, 3]); left > 0; left--)
    site.log(`edit: ${await pickWeighted(chance, topologyEdits)[1].edit(draft)}`);
  const removed = before.filter(
    (name) => !topology.nodes.some((node) => node.name === name) && chance.happens(0.8),
  );
  return [
    ...site.write(topology),
    ...removed.flatMap((name) => ['--remove', name]),
    ...(chance.happens(0.2) ? ['--no-restart'] : canary(draft)),
  ];
}

async function upgrade(draft: TopologyDraft, version: string): Promise<string[]> {
  const { site, chance, topology } = draft;
  const next = etcdVersions[(etcdVersions as readonly string[]).indexOf(version) + 1] ?? etcdVersions.at(-2);
  const target = chance.happens(0.6) && next !== undefined ? next : chance.pick(etcdVersions);
  topology.etcd.install = etcdInstallSetting(target);
  const { code } = await site.run([...site.write(topology), '--yes']);
  site.log(`apply with etcd.install = ${target}: exit ${code}`);
  return ['upgrade', ...canary(draft)];
}

function canary(draft: TopologyDraft): string[] {
  return draft.chance.happens(0.2) ? ['--canary', nodeName(draft), '--soak', '1s'] : [];
}

function nodeName({ chance, topology }: TopologyDraft): string {
  const { name } = chance.pick(topology.nodes);
  return chance.happens(0.15) ? addTypo(chance, name) : name;
}
