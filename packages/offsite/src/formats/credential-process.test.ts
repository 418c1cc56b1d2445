import { inspect } from 'node:util';
import { expect, test, vi } from 'vitest';
import {
  CredentialProcess,
  type CredentialProcessOptions,
  type CredentialRenewal,
} from './credential-process.js';
import { parseCredentials } from './credentials.js';

type Exit = Awaited<ReturnType<CredentialProcessOptions['run']>>;
const minute = 60_000;
const printing = (fields: object): Exit => ({
  kind: 'exited',
  code: 0,
  stdout: JSON.stringify({ Version: 1, AccessKeyId: 'first', SecretAccessKey: 'SECRET', ...fields }),
});

function setUp(exit = printing({ Expiration: new Date(60 * minute) })) {
  const world = { nowMs: 0, exit, cached: undefined as CredentialRenewal | undefined };
  const run = vi.fn(async () => world.exit);
  const warn = vi.fn();
  const save = async (renewal: CredentialRenewal) => {
    world.cached = renewal;
  };
  const cache = { read: async () => world.cached, save };
  const open = (command = `"/opt/my tool" --role='a b' $HOME`) =>
    new CredentialProcess({ command, run, warn, cache, nowMs: () => world.nowMs });
  const keyAt = async (minutes: number) => {
    world.nowMs = minutes * minute;
    return (await open().current()).accessKeyId;
  };
  return { world, run, warn, open, keyAt };
}

test('concurrent requests and later processes share one bounded run, until half of the lifetime has passed', async () => {
  const { world, run, open, keyAt } = setUp();
  const source = open();
  await Promise.all([source.current(), source.current()]);
  world.exit = printing({ AccessKeyId: 'second' });
  expect(await keyAt(29)).toBe('first');
  expect(run.mock.calls).toEqual([
    ['/opt/my tool', ['--role=a b', '$HOME'], { timeoutMs: 20_000, maxBytes: 65_536 }],
  ]);
  expect(await keyAt(30)).toBe('second');
});

test('after a failed renewal, the credentials stay in use until they expire', async () => {
  const { world, warn, keyAt } = setUp();
  await keyAt(0);
  world.exit = { kind: 'timedOut', stdout: '' };
  expect([await keyAt(31), await keyAt(59)]).toEqual(['first', 'first']);
  expect(warn).toHaveBeenCalledOnce();
  expect(world.cached?.failure?.sinceMs).toBe(31 * minute);
  await expect(keyAt(60)).rejects.toThrow('/opt/my tool did not finish within 20 s');
  world.exit = printing({ AccessKeyId: 'second' });
  expect(await keyAt(60)).toBe('second');
  expect(world.cached?.failure).toBeUndefined();
});

test('processes that are denied share one renewal and its rate limit', async () => {
  const { world, run, open } = setUp();
  const worker = open();
  const revoked = await worker.current();
  world.exit = printing({ AccessKeyId: 'second' });
  world.nowMs = minute;
  expect(await open().replaceDenied(revoked)).toMatchObject({ accessKeyId: 'second' });
  expect(await worker.replaceDenied(revoked)).toMatchObject({ accessKeyId: 'second' });
  expect(await open().replaceDenied(await worker.current())).toBeUndefined();
  expect(run).toHaveBeenCalledTimes(2);
});

test('a changed command or a clock that was set back causes a renewal', async () => {
  const { run, open, keyAt } = setUp();
  await keyAt(10);
  await keyAt(5);
  await open('/other').current();
  expect(run).toHaveBeenCalledTimes(3);
});

test.for<[Exit, string]>([
  [{ ...printing({}), code: 1 }, 'exited with code 1'],
  [{ ...printing({}), kind: 'tooMuchOutput' }, 'more than 64 KiB'],
  [{ ...printing({}), stdout: 'SECRET' }, 'did not print JSON'],
  [{ ...printing({}), stdout: '"SECRET"' }, 'no valid JSON object'],
  [printing({ Version: 2 }), 'no valid Version'],
  [printing({ SessionToken: 'SECRET\r\nx: y' }), 'no valid SessionToken'],
  [printing({ Expiration: 'SECRET' }), 'no valid Expiration'],
  [printing({ Expiration: '1970-01-01T01:00:00+01:00' }), 'have expired'],
])('unusable output is rejected without being quoted (%#)', async ([exit, reason]) => {
  const error = await setUp(exit)
    .keyAt(0)
    .catch((thrown) => thrown);
  expect(error.message).toContain(reason);
  expect(inspect(error)).not.toContain('SECRET');
});

test('a credentials file can name a program instead of keys', () => {
  expect(parseCredentials('credential_process = "/a b" "c"', 'f')).toEqual({ command: '"/a b" "c"' });
  expect(() => parseCredentials('credential_process = "/a b', 'f')).toThrow(
    'invalid value for credential_process',
  );
});
