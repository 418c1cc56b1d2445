/**
 * Passes host and etcd errors (disk full, permission denied, service manager failure and so on) to the RPC client.
 * These errors contain no secrets, so they are safe to send. All other errors are only logged locally.
 */
import { EtcdConfError, EtcdError } from '@etcd-agent/etcd';
import { PkiError } from '@etcd-agent/pki';
import { DirectoryUnavailableError, FileError, ServiceError } from '@etcd-agent/platform';
import { Fault, type MethodTable, type RpcHandlers } from '@etcd-agent/protocol';
import type { AgentHost } from './agent-host.js';
import { StateError } from './state/state-file.js';

/** Wraps RPC handlers so that an error is sent to the client as a Fault if it is safe to disclose. */
export function convertHostErrors<T extends MethodTable, Context extends { readonly host: Services }>(
  handlers: RpcHandlers<T, Context>,
): RpcHandlers<T, Context> {
  const wrapped = Object.entries(handlers).map(([method, handle]) => [
    method,
    async (params: never, context: Context) => {
      try {
        return await (handle as (params: never, context: Context) => Promise<unknown>)(params, context);
      } catch (error) {
        throw asFault(error, context.host);
      }
    },
  ]);
  return Object.fromEntries(wrapped) as RpcHandlers<T, Context>;
}

type Services = Pick<AgentHost, 'services'>;

/** Converts a file, service, etcd, state or PKI error to a Fault (an RPC error). Returns other errors unchanged. */
export function asFault(error: unknown, { services }: Services): unknown {
  if (error instanceof DirectoryUnavailableError)
    return new Fault('failed', error.message, `on that host: ${error.remedy}`, { cause: error });
  if (error instanceof FileError)
    return new Fault('failed', error.message, fileHint(error), { cause: error });
  if (error instanceof ServiceError) {
    const { manager, logCommand } = services.describe();
    const status = manager === 'systemd' ? 'systemctl status etcd; ' : '';
    const hint = error.cause instanceof FileError ? fileHint(error.cause) : undefined;
    return new Fault('failed', error.message, hint ?? `on that host: ${status}${logCommand}`, {
      cause: error,
    });
  }
  if (error instanceof EtcdError)
    return new Fault('failed', `etcd request failed: ${error.message}`, 'coordinator status', {
      cause: error,
    });
  if (error instanceof StateError)
    return new Fault('failed', error.message, `on that host: ${error.next}`, { cause: error });
  if (error instanceof PkiError || error instanceof EtcdConfError) {
    return new Fault('failed', error.message, undefined, { cause: error });
  }
  return error;
}

function fileHint({ code, path }: FileError): string | undefined {
  switch (code) {
    case 'ENOSPC':
    case 'EDQUOT':
      return `free up disk space on the file system containing ${path} (df ${path}), or inodes (df -i), then run the same command again`;
    case 'EACCES':
    case 'EPERM':
    case 'EROFS':
      return `give etcd-agent write access: check that its unit runs it as root and that ${path} is not read-only`;
    default:
      return undefined;
  }
}
