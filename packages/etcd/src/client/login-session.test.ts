import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { clearAuthTokens, formatLogin, LoginSession, operatorSession, parseLogin } from './login-session.js';

const reply = (text: string) => new Error(`3 INVALID_ARGUMENT: etcdserver: ${text}`);

/** A cluster that accepts the tokens in `valid`. The member named `learner` serves no logins. */
function cluster() {
  const user = randomUUID();
  const etcd = { logins: 0, valid: new Set<string>(), loginError: undefined as string | undefined };
  const session = (endpoint = 'voter') =>
    new LoginSession(endpoint, user, async (at) => {
      if (at === 'learner') throw reply('rpc not supported for learner');
      etcd.logins += 1;
      if (etcd.loginError !== undefined) throw reply(etcd.loginError);
      etcd.valid.add(`token${etcd.logins}`);
      return `token${etcd.logins}`;
    });
  const read = async (token: string | undefined) => {
    if (token === undefined) throw reply('user name is empty');
    if (!etcd.valid.has(token)) throw reply('invalid auth token');
    return token;
  };
  return { etcd, session, read };
}

test('a call that needs no token causes no login', async () => {
  const { etcd, session } = cluster();
  expect(await session().call(async (token) => token)).toBeUndefined();
  expect(etcd.logins).toBe(0);
});

test('concurrent calls and later clients share one login until the token becomes invalid', async () => {
  const { etcd, session, read } = cluster();
  const first = session();
  await Promise.all([first.call(read), first.call(read)]);
  expect(await session().call(read)).toBe('token1');
  etcd.valid.clear();
  expect(await first.call(read)).toBe('token2');
  clearAuthTokens();
  expect(await first.call(read)).toBe('token3');
});

test('a learner is called with a token from a voter', async () => {
  const { session, read } = cluster();
  session('voter');
  expect(await session('learner').call(read)).toBe('token1');
});

test('a rejected password is reported as denied access and is not sent with every poll', async () => {
  const { etcd, session, read } = cluster();
  etcd.loginError = 'authentication failed, invalid user ID or password';
  for (let poll = 0; poll < 3; poll += 1)
    await expect(session().call(read)).rejects.toMatchObject({ kind: 'permissionDenied' });
  expect(etcd.logins).toBe(1);
});

test('after a request times out, the session gets a new auth token, or keeps the old one if the cluster has no leader', async () => {
  const { etcd, session, read } = cluster();
  const client = session();
  const timeOut = async () => {
    await expect(client.call(() => Promise.reject(reply('request timed out')))).rejects.toThrow();
    await new Promise(setImmediate);
  };
  await client.call(read);
  await timeOut();
  expect(await client.call(read)).toBe('token2');
  etcd.loginError = 'no leader';
  await timeOut();
  expect(await client.call(read)).toBe('token2');
});

test("an operator's password is sent only after a denial, and its rejection is reported as etcd words it", async () => {
  const { etcd, read } = cluster();
  const session = operatorSession('voter', async () => {
    if (etcd.loginError !== undefined) throw reply(etcd.loginError);
    etcd.valid.add(`token${++etcd.logins}`);
    return `token${etcd.logins}`;
  });
  expect(await session.call(async (token) => token)).toBeUndefined();
  expect([await session.call(read), await session.call(read)]).toEqual(['token1', 'token1']);
  etcd.valid.clear();
  expect(await session.call(read)).toBe('token2');
  etcd.valid.clear();
  etcd.loginError = 'authentication failed, invalid user ID or password';
  await expect(session.call(read)).rejects.toThrow('invalid user ID or password');
});

test('a user name and password round-trip through their file format, but their JSON form omits the password', () => {
  const text = 'user:0123456789abcdef\n';
  expect(formatLogin(parseLogin(text)!)).toBe(text);
  expect(JSON.stringify(parseLogin(text))).toBe('{"name":"user"}');
  expect(['', 'user', 'user:\n', undefined].map(parseLogin)).toEqual(Array(4).fill(undefined));
});
