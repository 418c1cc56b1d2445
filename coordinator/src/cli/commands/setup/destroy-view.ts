/** Reports where the files of a destroyed cluster are, and how to restore or delete them. */

import type { DestroyedNode } from '@etcd-agent/protocol';
import { withPackageOption } from '../../../base/advice/apply-commands.js';
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { coordinatorExecutable } from '../../../base/advice/user-shell.js';
import { sudoUser } from '../../../base/sudo.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { type Destruction, movedStatePath, type NodeOutcome } from '../../../store/state/destruction.js';

type MovedFiles = DestroyedNode & { readonly node: string; readonly address: string };

export function destroyedView(destruction: Destruction, stateDir: string): CommandView {
  const { cluster, mark, nodes, recoveryFile = null, bucket = null } = destruction;
  const state = movedStatePath(stateDir, mark);
  const hosts = nodes.flatMap((each) => (each.moved === undefined ? [] : [{ ...each, ...each.moved }]));
  const missed = nodes.filter(({ status }) => status === 'missed').map(({ node }) => node);
  const locations = [
    ...nodes.flatMap(nodeLines),
    ...section('On this host:', pathLines({ state, 'recovery file': recoveryFile })),
  ];
  // The backups in the bucket remain, and the recovery file is their only key.
  const localFiles = removeCommand([state, bucket === null ? recoveryFile : null]);
  const deletion = [
    ...hosts.map(
      ({ data, wal, snapshots, state: own, ...host }) =>
        `on ${hostLabel(host)}: ${removeCommand([data, wal, snapshots, own])}`,
    ),
    `here${missed.length > 0 ? ', after the last host' : ''}: ${localFiles}`,
  ];
  // A later run uses the moved state, but a restore needs the directory of the new cluster.
  const restore = state === stateDir ? coordinatorExecutable : coordinator();
  const retry = `${coordinatorExecutable} --state ${shellQuote(state)} destroy   # once the agent is reachable`;
  const notes: OutputNote[] = [
    ...restoreLines(hosts, restore),
    ...(bucket === null ? [] : bucketLines(bucket, recoveryFile, restore)),
    ...section(`To delete the files permanently, run as root:`, deletion),
    ...(missed.length === 0 ? [] : [nextStep(retry)]),
  ];
  const view: CommandView = {
    document: {
      kind: 'Destroy',
      cluster,
      outcome: missed.length === 0 ? 'done' : 'incomplete',
      nodes: nodes.map(({ node, address, status, why = null, moved = null, missingData = null }) => ({
        node,
        address,
        status,
        why,
        moved,
        missingData,
      })),
      state,
      recoveryFile,
      bucket,
    },
    table: [
      `Cluster ${cluster} was destroyed${missed.length === 0 ? '' : `, except on ${missed.join(', ')}`}. No data was deleted.`,
      ...locations,
    ].join('\n'),
    exit: 'ok',
    notes,
  };
  return withUnmet(
    view,
    missed.length === 0 ? [] : [`etcd on ${missed.join(', ')} may still serve the old clients`],
  );
}

function nodeLines(outcome: NodeOutcome): string[] {
  const { node, status, why, moved, missingData } = outcome;
  const paths = moved === undefined ? [] : pathLines(labelledPaths(moved));
  const missing =
    missingData === undefined ? [] : [`data: none found in ${missingData}; its disk may not be mounted`];
  return [
    ...(status === 'destroyed'
      ? []
      : [`${node} was ${status === 'missed' ? 'missed' : 'left unchanged'}: ${why}`]),
    ...(paths.length === 0 ? [] : section(`On ${hostLabel(outcome)}:`, [...missing, ...paths])),
  ];
}

/** A later cluster may give the node's name to another host. */
function hostLabel({ node, address }: Pick<MovedFiles, 'node' | 'address'>): string {
  return `${node} (${address})`;
}

function labelledPaths({ data, wal, snapshots, sharedSnapshots, state }: DestroyedNode) {
  return { data, WAL: wal, snapshots, 'snapshots, not moved': sharedSnapshots, 'agent state': state };
}

function pathLines(paths: Readonly<Record<string, string | null>>): string[] {
  return Object.entries(paths).flatMap(([label, path]) => (path === null ? [] : [`${label}: ${path}`]));
}

function section(heading: string, lines: readonly string[]): string[] {
  return [heading, ...lines.map((line) => `  ${line}`)];
}

function removeCommand(paths: readonly (string | null)[]): string {
  return `rm -r ${paths.flatMap((path) => (path === null ? [] : [shellQuote(path)])).join(' ')}`;
}

function restoreLines(hosts: readonly MovedFiles[], command: string): string[] {
  const [newest] = hosts
    .flatMap(({ address, newestSnapshot }) =>
      newestSnapshot === null ? [] : [{ address, ...newestSnapshot }],
    )
    .sort((a, b) => b.at.localeCompare(a.at));
  const copies = hosts.flatMap(({ node, address, data }) =>
    data === null ? [] : [{ address, data, directory: `old-${node}` }],
  );
  const fromSnapshot = newest && [
    `(umask 077; ${remoteCommand(newest.address, `cat ${shellQuote(newest.path)}`)} > old.db)`,
    `${command} restore old.db`,
  ];
  const fromData = [
    ...copies.map(
      ({ address, data, directory }) =>
        `mkdir -m 700 ${directory} && ${remoteCommand(address, `tar -C ${shellQuote(data)} -ch member/snap member/wal`)} | tar -x -C ${directory}`,
    ),
    `${command} snapshot save final.db ${copies.map(({ directory }) => `--data-dir ${directory}`).join(' ')}`,
    `${command} restore final.db`,
  ];
  return [
    ...(fromSnapshot
      ? section(`To restore the snapshot of ${newest.at} into a new cluster:`, fromSnapshot)
      : []),
    ...(copies.length > 0 ? section('To restore the final data into a new cluster:', fromData) : []),
  ];
}

/** Uses the same account as `apply` does by default. Only root can read the files. */
function remoteCommand(address: string, command: string): string {
  if (process.getuid?.() !== 0) return `ssh ${address} ${shellQuote(`sudo ${command}`)}`;
  return `${sudoUser() === undefined ? '' : 'sudo '}ssh ${address} ${shellQuote(command)}`;
}

function bucketLines(bucket: string, recoveryFile: string | null, command: string): string[] {
  const file = recoveryFile === null ? 'FILE' : shellQuote(recoveryFile);
  return [
    ...section(`The backups in ${bucket} were left unchanged. To rebuild this cluster from them:`, [
      withPackageOption(`${command} rebuild --recovery-file ${file} --credentials-file FILE`),
    ]),
    'A new cluster with the same name needs another snapshots.s3.prefix in its topology file.',
  ];
}
