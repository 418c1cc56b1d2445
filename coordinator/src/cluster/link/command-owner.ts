/** Makes this process the owner of the working copies that its calls create on a host, and releases them at its end. */
import { randomUUID } from 'node:crypto';
import { fallBackTo } from '@etcd-agent/platform';
import { usesWorkingCopies } from '@etcd-agent/protocol';
import { onCommandEnd, unlessInterrupted } from '../../base/command-end.js';
import { debugLog } from '../../base/debug-log.js';
import type { AgentConnection } from './reconnect.js';

const command = randomUUID();

/** Wraps one connection. `dial` opens another, in case this one is closed by then. */
export function withCommandOwner<Connection extends AgentConnection>(
  node: string,
  connection: Connection,
  dial: () => Promise<AgentConnection>,
): Connection {
  // `isOpen` stays true until the agent has confirmed a close.
  let isClosed = false;
  const close = () => {
    isClosed = true;
    connection.close();
  };
  const end = async () => {
    const open = connection.isOpen() && !isClosed ? connection : await dial();
    await open.call('work.end', { command }).finally(() => open.close());
  };
  const begin = async () => {
    await connection.call('work.begin', { command });
    onCommandEnd(`working copies on ${node}`, () =>
      end().catch(fallBackTo(undefined, debugLog, `cannot release the working copies on ${node}`)),
    );
  };
  let begun: Promise<void> | undefined;
  const call: AgentConnection['call'] = async (method, params, timeoutMs) => {
    if (usesWorkingCopies(method)) {
      begun ??= begin();
      await begun.catch((error: unknown) => {
        begun = undefined;
        throw error;
      });
    }
    return unlessInterrupted(() => connection.call(method, params, timeoutMs));
  };
  return { ...connection, call, close };
}
