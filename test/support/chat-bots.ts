/** Imitates the group bots of DingTalk, Feishu and WeCom, as their documentation describes them. */
import { createHmac } from 'node:crypto';

export const chatBotPaths = (token: string) => ({
  DingTalk: `/robot/send?access_token=${token}`,
  Feishu: `/open-apis/bot/v2/hook/${token}`,
  WeCom: `/cgi-bin/webhook/send?key=${token}`,
});

export interface BotRequest {
  readonly msgtype?: string;
  readonly text?: { readonly content?: string };
  readonly msg_type?: string;
  readonly content?: { readonly text?: string };
  readonly timestamp?: string;
  readonly sign?: string;
}

/** Returns the body of the HTTP 200 response, and the text that the group sees. The bots require the keyword `etcd`. */
export function mockChatBotResponse(
  path: string,
  body: BotRequest,
  secret: string,
): { answer: object; shown?: string } {
  const { pathname, searchParams } = new URL(path, 'http://localhost');
  const isRecent = (ms: number) => Math.abs(Date.now() - ms) < 3_600_000;
  if (pathname.startsWith('/open-apis/')) {
    const shown = body.msg_type === 'text' ? body.content?.text : undefined;
    const sign = createHmac('sha256', `${body.timestamp}\n${secret}`).digest('base64');
    if (shown === undefined) return { answer: { code: 9499, msg: 'Bad Request' } };
    if (body.sign !== sign || !isRecent(Number(body.timestamp) * 1_000))
      return { answer: { code: 19021, msg: 'sign match fail' } };
    if (!shown.includes('etcd')) return { answer: { code: 19024, msg: 'Key Words Not Found' } };
    return { answer: { code: 0, msg: 'success', data: {} }, shown };
  }
  const shown = body.msgtype === 'text' ? body.text?.content : undefined;
  if (shown === undefined) return { answer: { errcode: 40008, errmsg: 'invalid message type' } };
  if (pathname === '/robot/send') {
    const timestamp = searchParams.get('timestamp');
    const sign = createHmac('sha256', secret).update(`${timestamp}\n${secret}`).digest('base64');
    if (searchParams.get('sign') !== sign || !isRecent(Number(timestamp)))
      return { answer: { errcode: 310000, errmsg: `sign not match: ${path}` } };
    if (!shown.includes('etcd')) return { answer: { errcode: 310000, errmsg: 'keywords not in content' } };
  }
  return { answer: { errcode: 0, errmsg: 'ok' }, shown };
}
