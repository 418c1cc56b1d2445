/**
 * Before members of etcd 3.6 or 3.7 get the minor version before theirs: every one has to write its data as that one reads it. And the
 * reverse, where an earlier run has begun that.
 */
import {
  connectDowngrade,
  type DowngradeClient,
  EtcdError,
  type EtcdVersion,
  isAtLeast,
  minorOf,
  parseEtcdVersion,
} from '@etcd-agent/etcd';
import { observeUntil, openGrpc, systemClock } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { Maintenance } from '../../cluster/core/open-maintenance.js';
import type { Operation } from '../../store/audit/operation.js';

const answerMsMax = 10_000;
/** Seen within three seconds; before that, the leader looks at the members' versions every four. */
const writtenMsMax = 60_000;
const againMs = 500;

export interface GoBack {
  readonly maintenance: Maintenance;
  readonly operation: Pick<Operation, 'step'>;
  readonly version: EtcdVersion;
  readonly resume: string;
}

export async function prepareToGoBack(
  { progress }: Pick<CommandContext, 'progress'>,
  { maintenance, operation, version, resume }: GoBack,
): Promise<void> {
  const minor = minorOf(version);
  const title = `Have the members write their data as etcd ${minor}`;
  await operation.step(title, () =>
    progress.phase(title, async () => {
      const patience = {
        clock: systemClock,
        everyMs: againMs,
        untilMs: systemClock.monotonicMs() + writtenMsMax,
      };
      const refusal = await observeUntil(
        () => begin(maintenance, minor),
        (error) => error === undefined,
        patience,
      );
      if (refusal !== undefined) throw refusal;
      const others = await observeUntil(
        () => writtenOtherwise(maintenance, minor),
        (found) => found.length === 0,
        patience,
      );
      if (others.length > 0)
        throw new Failure({
          exit: 'failed',
          what: `members do not write their data as etcd ${minor}`,
          where: others,
          ...refusals.onlyWhenHealthy({ command: resume }),
        });
    }),
  );
}

/** Returns why it is too early for that. */
async function begin(maintenance: Maintenance, minor: string): Promise<EtcdError | undefined> {
  const { members } = await maintenance.observe();
  // The version of a cluster is the lowest of its members': an upgrade that was given up has not raised it.
  if (members.some(({ version }) => version !== undefined && minorOf(parseEtcdVersion(version)!) === minor))
    return undefined;
  try {
    await ask(maintenance, async (member) => {
      const { target } = await member.state();
      if (target === minor) return;
      // etcd ends that by itself, seconds after the last member has arrived there.
      if (target !== undefined) await member.cancel();
      await member.enable(minor);
    });
    return undefined;
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'notReady') return error;
    throw error;
  }
}

/** Cancels a way back. Until then no member of the present version could join. */
export async function stayHere({
  maintenance,
  operation,
}: Pick<GoBack, 'maintenance' | 'operation'>): Promise<void> {
  await operation.step('stay at this version', () =>
    ask(maintenance, async (member) => {
      if ((await member.state()).target !== undefined) await member.cancel();
    }),
  );
}

/** Nodes whose etcd does not write as `minor` yet. One that is of that minor already does not tell. */
async function writtenOtherwise({ observe, credentials }: Maintenance, minor: string): Promise<string[]> {
  const { members } = await observe();
  const waiting = await Promise.all(
    members.map(async ({ node, endpoint }) => {
      const member = connect(endpoint, credentials);
      try {
        const { writtenAs } = await member.state();
        return writtenAs === '' || writtenAs === minor ? [] : [`${node} writes as ${writtenAs}`];
      } finally {
        member.close();
      }
    }),
  );
  return waiting.flat();
}

/** Of a member that knows of it; nothing happens where there is none. */
async function ask(
  { observe, credentials }: Maintenance,
  act: (member: DowngradeClient) => Promise<void>,
): Promise<void> {
  const able = (await observe()).members.find(
    ({ healthy, version = '0.0.0' }) => healthy && isAtLeast(parseEtcdVersion(version)!, '3.6.0'),
  );
  if (able === undefined) return;
  const member = connect(able.endpoint, credentials);
  try {
    await act(member);
  } finally {
    member.close();
  }
}

function connect(endpoint: string, credentials: Maintenance['credentials']): DowngradeClient {
  return connectDowngrade({ endpoint, ...credentials, deadlineMs: answerMsMax }, openGrpc);
}
