import { EtcdError } from '@etcd-agent/etcd';
import { FileError, ServiceError } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { convertHostErrors } from './host-faults.js';

const throwing = (error: unknown) =>
  convertHostErrors({ method: () => Promise.reject(error) } as never) as never as Record<
    string,
    (params: unknown, context: unknown) => Promise<unknown>
  >;
const logCommand = 'tail -n 100 /srv/agent/etcd.log';
const context = { host: { services: { describe: () => ({ manager: 'process', logCommand }) } } };

it('a full disk is reported with the path and a hint', async () => {
  const error = await caught(
    new FileError('write', '/etc/etcd/etcd.conf', 'ENOSPC', 'no space left on device'),
  );
  expect(error).toBeInstanceOf(Fault);
  expect(error).toMatchObject({
    kind: 'failed',
    message: expect.stringContaining('/etc/etcd/etcd.conf'),
    hint: expect.stringContaining('df /etc/etcd'),
  });
});

it('a service manager error is reported with the log command', async () => {
  expect(await caught(new ServiceError('start', 'the unit is masked', false))).toMatchObject({
    kind: 'failed',
    message: expect.stringContaining('masked'),
    hint: `on that host: ${logCommand}`,
  });
});

it('a service manager that cannot write its file advises checking the space and inodes', async () => {
  const cause = new FileError('write', '/srv/agent/process.json', 'ENOSPC', 'no space left on device');
  expect(await caught(new ServiceError('supervise', 'cannot write', true, cause))).toMatchObject({
    hint: expect.stringContaining('df -i'),
  });
});

it("an etcd error is reported with etcd's message", async () => {
  const refusal = new EtcdError('unhealthyCluster', 'https://10.0.0.1:2379', 'unhealthy cluster');
  expect(await caught(refusal)).toMatchObject({
    kind: 'failed',
    message: expect.stringContaining('unhealthy cluster'),
  });
});

it('an unknown error remains an internal error', async () => {
  const inner = new TypeError('secret detail');
  expect(await caught(inner)).toBe(inner);
});

async function caught(error: unknown): Promise<unknown> {
  return throwing(error).method!({}, context).catch((reason: unknown) => reason);
}
