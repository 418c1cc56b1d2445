import { expect, test } from 'vitest';
import { signInTokenTtlMs, UiAccessControl } from './access.js';

function setUp() {
  const clock = { nowMs: 0 };
  const access = new UiAccessControl(() => clock.nowMs);
  const get = (url: string, headers: Record<string, string | undefined> = {}, method = 'GET') =>
    access.decide({ method, url, headers: { host: '127.0.0.1:8400', ...headers } });
  const signIn = () => {
    const link = access.newLink();
    const decision = get(link);
    if (decision.kind !== 'signIn') throw new Error('the link was refused');
    return {
      link,
      base: decision.location,
      attributes: decision.cookie,
      cookie: decision.cookie.split(';')[0]!,
    };
  };
  return { clock, access, get, signIn };
}

test('a dashboard sign-in link works once, and after that only in the browser that used it', () => {
  const { get, signIn } = setUp();
  const { link, base, cookie, attributes } = signIn();
  expect(attributes).toBe(`${cookie}; Path=${base}; HttpOnly; SameSite=Strict`);
  expect(get(link)).toMatchObject({ status: 401 });
  expect(get(link, { cookie }).kind).toBe('signIn');
  expect(get(base, { cookie: `other=1; ${cookie}` })).toEqual({ kind: 'serve', file: 'index.html' });
});

test('a sign-in link fits on one line of an 80-column terminal, so that it can be copied intact', () => {
  expect(`http://127.0.0.1:65535${new UiAccessControl().newLink()}`.length).toBeLessThan(80);
});

test('a new sign-in link invalidates an unused one and later expires, while existing sessions stay valid', () => {
  const { clock, access, get, signIn } = setUp();
  const { base, cookie } = signIn();
  const replaced = access.newLink();
  const newest = access.newLink();
  expect(get(replaced)).toMatchObject({ status: 401 });
  clock.nowMs += signInTokenTtlMs + 1;
  expect(get(newest)).toMatchObject({ status: 401 });
  expect(get(`${base}events`, { cookie })).toEqual({ kind: 'serve', file: 'events' });
});

test("a request without this server's cookie is refused and does not reveal the cookie's path", () => {
  const { get, signIn } = setUp();
  const own = signIn();
  const other = setUp().signIn();
  expect(other.base).not.toBe(own.base);
  for (const url of ['/', own.base, `${own.base}events`, `${own.base}?token=`, other.link, '/%', '*'])
    for (const cookie of [undefined, other.cookie, `${own.cookie}0`, 'é']) {
      expect(get(url, { cookie })).toMatchObject({ status: 401 });
      expect(JSON.stringify(get(url, { cookie }))).not.toContain(own.base);
    }
});

test.each(['localhost:9000', '127.0.0.1:9000', '[::1]:9000', 'localhost'])(
  'a sign-in through a forwarded local port, with the Host header %s, is accepted',
  (host) => {
    const { access, get } = setUp();
    expect(
      get(access.newLink(), { host, origin: `http://${host}`, 'sec-fetch-site': 'same-origin' }).kind,
    ).toBe('signIn');
  },
);

test.each([
  [403, { host: 'example.org:8400' }, 'GET'],
  [403, { host: 'localhost.example.org' }, 'GET'],
  [403, { host: '127.0.0.1:8400@example.org' }, 'GET'],
  [403, { host: undefined }, 'GET'],
  [403, { origin: 'http://127.0.0.1:9000' }, 'GET'],
  [403, { origin: 'null' }, 'GET'],
  [403, { 'sec-fetch-site': 'cross-site' }, 'GET'],
  [403, { 'sec-fetch-site': 'same-site' }, 'GET'],
  [405, {}, 'POST'],
  [405, {}, 'HEAD'],
])(
  'returns %i for headers %j and method %s without consuming the sign-in link',
  (status, headers, method) => {
    const { access, get, signIn } = setUp();
    const { cookie } = signIn();
    const link = access.newLink();
    expect(get(link, { ...headers, cookie }, method)).toMatchObject({ status });
    expect(get(link).kind).toBe('signIn');
  },
);

test('a valid cookie is refused outside its secret path', () => {
  const { get, signIn } = setUp();
  expect(get(`/${'0'.repeat(16)}/events`, { cookie: signIn().cookie })).toMatchObject({ status: 401 });
});

test('a new link is also consumed by a browser that is already signed in', () => {
  const { access, get, signIn } = setUp();
  const { cookie } = signIn();
  const link = access.newLink();
  expect(get(link, { cookie }).kind).toBe('signIn');
  expect(get(link)).toMatchObject({ status: 401 });
});
