/** The last part of the demo: deletes a few keys, finds the delete with `data log`, and runs the undo that it prints. */
import { connectEtcd, connectKeyClient, prefixRange } from '@etcd-agent/etcd';
import { observeUntil, systemClock } from '@etcd-agent/platform';
import { coordinator } from '../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { CommandView } from '../../base/view.js';
import type { AdminCredentials } from '../../cluster/members/probe-members.js';
import type { RevisionRange } from '../../operations/data/keys/restore-request.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { dataLogHandler } from '../commands/data/data-log.js';
import { dataRestoreHandler } from '../commands/data/data-restore.js';
import { findMissingWrites } from './background-writer.js';

const prefix = '/app/';
const settings = new Map(['config', 'routes', 'users'].map((name) => [prefix + name, `the ${name}`]));
const deadlineMs = 10_000;

export async function demoDeleteAndUndo(
  context: CommandContext,
  through: NodeAddress,
  credentials: AdminCredentials,
  report: (text: string) => void,
): Promise<{ readonly deleted: number; readonly restored: number }> {
  const show = (command: string, { table, notes = [] }: CommandView) =>
    report([`$ ${command}`, table, ...notes].join('\n'));
  report(`Now writing ${settings.size} keys under ${prefix} and deleting them by accident:`);
  const { deleted } = await writeAndDelete(through, credentials);
  // The agent reads its member's database file, which can be a moment behind the cluster.
  const log = await observeUntil(
    () =>
      dataLogHandler(context, {
        prefix,
        since: undefined,
        until: undefined,
        from: undefined,
        limit: 10,
        values: false,
      }),
    (view) => deleteIn(view) !== undefined,
    { clock: systemClock, everyMs: 100, untilMs: systemClock.monotonicMs() + deadlineMs },
  );
  show(`${coordinator()} data log ${prefix}`, log);
  const row = deleteIn(log);
  if (row === undefined)
    throw new Failure({ exit: 'failed', what: 'the key history does not list the delete' });
  const { undo, revision, lastRevision } = row;
  const restored = await dataRestoreHandler(context, {
    ...{ prefix, deleted: { revision, lastRevision }, yes: true },
    ...{
      all: false,
      exact: false,
      objects: false,
      only: [],
      namespace: undefined,
      crd: undefined,
      overwrite: false,
      withSiblings: false,
      force: false,
      dryRun: false,
      keys: false,
      until: undefined,
      confirm: undefined,
    },
    ...{ from: undefined, revision: undefined, recoveryFile: undefined, credentialsFile: undefined },
  });
  show(`${undo} --yes`, restored);
  const missing = await findMissingWrites(settings, through, credentials);
  return { deleted, restored: settings.size - missing.length };
}

type LogRow = RevisionRange & { readonly undo: string | null };

function deleteIn({ document }: CommandView): LogRow | undefined {
  const newest = (document!.changes as readonly LogRow[]).at(-1);
  return newest?.undo ? newest : undefined;
}

async function writeAndDelete({ clientURL }: NodeAddress, credentials: AdminCredentials) {
  const connection = { endpoint: clientURL, ...credentials, deadlineMs, responseBytesMax: 65_536 };
  const [admin, keys] = await Promise.all([connectEtcd(connection), connectKeyClient(connection)]);
  try {
    for (const [key, value] of settings) await admin.put(key, value);
    return await keys.deleteRange(prefixRange(Buffer.from(prefix)));
  } finally {
    admin.close();
    keys.close();
  }
}
