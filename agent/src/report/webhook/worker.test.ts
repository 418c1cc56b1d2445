/** Tests the worker's request against misbehaving loopback servers. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { buildWebhookMessage, webhookTestNotice } from './plan/notice.js';
import { postWebhook } from './worker.js';

const sender = { cluster: 'prod', reporter: 'a' };
const message = buildWebhookMessage(webhookTestNotice(sender, 0), sender, new Date(0).toISOString());

interface Job {
  readonly path: string;
  readonly text: string;
  readonly authorization: string;
}

async function postTo(listener: RequestListener, timeoutMs?: number, job: Partial<Job> = {}) {
  const { path = '/s3cret', text = message.text, ...secrets } = job;
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
  return postWebhook(
    {
      config: { settings: { urlFile: '/url', delayMs: 1_000 }, url, ...secrets },
      message: { ...message, text },
    },
    timeoutMs,
  );
}

test.each([
  [307, 'redirected'],
  [400, 'rejected'],
  [403, 'accessDenied'],
  [404, 'notFound'],
  [429, 'serverError'],
  [503, 'serverError'],
])('HTTP %i fails as %s after one request, without quoting the response', async (status, kind) => {
  let requests = 0;
  const result = await postTo((request, response) => {
    requests += 1;
    response.writeHead(status, request.url, { location: request.url }).end(request.url);
  });
  expect([requests, result]).toMatchObject([1, { problem: { kind } }]);
  expect(JSON.stringify(result)).not.toContain('s3cret');
});

test('a response body that never ends is not awaited', async () => {
  expect(await postTo((_request, response) => response.write('ok'))).toEqual({ kind: 'delivered' });
});

test('a request times out if the receiver never responds or sends headers indefinitely', async () => {
  const timedOut = { problem: { kind: 'timeout' } };
  expect(await postTo(() => {}, 200)).toMatchObject(timedOut);
  const dripping = await postTo((_request, response) => {
    const timer = setInterval(() => response.writeProcessing(), 20);
    response.on('close', () => clearInterval(timer));
  }, 200);
  expect(dripping).toMatchObject(timedOut);
});

const dingTalk = '/robot/send?access_token=s3cret-token';
const feishu = '/open-apis/bot/v2/hook/s3cret-token';
const weCom = '/cgi-bin/webhook/send?key=s3cret-token';

async function requestFor(job: Partial<Job>) {
  let received: { url: unknown; authorization: unknown; body: unknown } | undefined;
  const listener: RequestListener = (request, response) =>
    void json(request).then((body) => {
      received = { url: request.url, authorization: request.headers.authorization, body };
      response.end(request.url === feishu ? '{"code":0,"msg":"success"}' : '{"errcode":0,"errmsg":"ok"}');
    });
  expect(await postTo(listener, undefined, job)).toEqual({ kind: 'delivered' });
  return received;
}

test('a receiver that is not a chat bot gets the whole message and the Authorization header', async () => {
  const job = { path: '/dingtalk/ops/send', authorization: 'Bearer token' };
  expect(await requestFor(job)).toEqual({ url: job.path, authorization: job.authorization, body: message });
});

test('each chat bot gets its own envelope, and the signing secret itself is not sent', async () => {
  const now = vi.spyOn(Date, 'now').mockReturnValue(100_000);
  onTestFinished(() => now.mockRestore());
  const job = { text: 'hello', authorization: 'demo' };
  const body = { msgtype: 'text', text: { content: 'hello' } };
  // The signatures were computed with `openssl dgst -sha256 -hmac`.
  expect(await requestFor({ ...job, path: dingTalk })).toEqual({
    url: `${dingTalk}&timestamp=100000&sign=E630T7hSCE9OkfMyFShhl6y7ipBq9XKXb1ji7Gkm%2F5Y%3D`,
    body,
  });
  expect((await requestFor({ ...job, path: feishu }))?.body).toEqual({
    timestamp: '100',
    sign: 'jquNHnVOwmDRfw+vqTIrY5dooJAgi5EcRtLsQE4wfXg=',
    msg_type: 'text',
    content: { text: 'hello' },
  });
  for (const path of [dingTalk, weCom])
    expect(await requestFor({ path, text: 'hello' })).toEqual({ url: path, body });
});

test('the text for a chat bot has no mentions, and is cut to 2,048 bytes between characters', async () => {
  const textOf = (detail: string) =>
    buildWebhookMessage({ ...webhookTestNotice(sender, 0), detail }, sender, '').text;
  const text = textOf('@all <@ops> <at user_id="all">');
  expect(JSON.stringify((await requestFor({ path: feishu, text }))?.body)).not.toMatch(/[@<>`]/);
  expect((await requestFor({ path: weCom, text: '盘'.repeat(700) }))?.body).toMatchObject({
    text: { content: '盘'.repeat(682) },
  });
});

test.each([
  [
    dingTalk,
    200,
    '{"errcode":310000,"errmsg":"keywords not in content"}',
    'accessDenied',
    '310000: keywords not',
  ],
  [dingTalk, 200, '{"errcode":130101,"errmsg":"send too fast"}', 'rateLimited', 'send too fast'],
  [dingTalk, 200, '{"errcode":430101,"errmsg":"unsafe link"}', 'rejected', 'unsafe link'],
  [feishu, 200, '{"code":19001,"msg":"bad\\ntoken s3cret-token"}', 'accessDenied', 'bad token ***'],
  [feishu, 400, '{"code":9499,"msg":"Bad Request"}', 'rejected', '9499: Bad Request'],
  [
    dingTalk,
    200,
    '{"errcode":660026,"errmsg":"sending too many messages per minute"}',
    'rateLimited',
    '660026',
  ],
  [feishu, 400, '{"code":9499,"msg":"too many request"}', 'rateLimited', '9499: too many request'],
  [feishu, 400, '{"code":11232,"msg":"frequency limited"}', 'rateLimited', 'frequency limited'],
  [weCom, 200, '{"errcode":45009,"errmsg":"api freq out of limit, hint: [1]"}', 'rateLimited', /limit$/],
  [weCom, 200, '<html>s3cret-token</html>', 'badResponse', 'no result code'],
  [weCom, 502, '<html>s3cret-token</html>', 'serverError', 'HTTP 502'],
])('a chat bot at %s that answers HTTP %i with %s fails as %s', async (path, status, body, kind, reason) => {
  const result = await postTo((_request, response) => response.writeHead(status).end(body), undefined, {
    path,
  });
  expect(result).toMatchObject({ kind: 'failed', problem: { kind } });
  expect(result.kind === 'failed' && result.problem.message).toMatch(reason);
  expect(JSON.stringify(result)).not.toContain('s3cret');
});
