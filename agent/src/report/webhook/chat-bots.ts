/**
 * The group bots of DingTalk, Feishu (Lark) and WeCom. Each needs its own envelope, and reports errors in the body of
 * an HTTP 200 response. They are recognized by the URL's path, which a reverse proxy preserves.
 */
import { createHmac } from 'node:crypto';
import type { WebhookDeliveryProblem } from '@etcd-agent/protocol';
import * as z from 'zod';

export interface ChatBot {
  readonly name: string;
  readonly path: RegExp;
  /** Whether `webhook.authorizationFile` contains a signing secret instead of a header. */
  readonly signs: boolean;
  request(url: URL, text: string, secret: string | undefined, wallMs: number): { url: URL; document: object };
  /** The error codes for a rate limit. */
  readonly throttled: readonly number[];
  /** The error codes for a message that the service will never accept. All other errors are retried. */
  readonly rejected: readonly number[];
}

/** WeCom's limit. DingTalk and Feishu accept about 20 KB. */
const textBytesMax = 2_048;
const reasonLengthMax = 200;
/** Shorter parts of a URL are not tokens. */
const tokenLengthMin = 8;

const bots: readonly ChatBot[] = [
  {
    name: 'DingTalk',
    path: /\/robot\/send$/,
    signs: true,
    request(url, content, secret, wallMs) {
      const signed = new URL(url);
      if (secret !== undefined) {
        signed.searchParams.set('timestamp', String(wallMs));
        signed.searchParams.set('sign', hmac(secret, `${wallMs}\n${secret}`));
      }
      return { url: signed, document: { msgtype: 'text', text: { content } } };
    },
    throttled: [130101, 410100, 660026],
    rejected: [430101, 430102, 430104],
  },
  {
    name: 'Feishu',
    path: /\/open-apis\/bot\/v2\/hook\/[^/]+$/,
    signs: true,
    request(url, text, secret, wallMs) {
      const timestamp = String(Math.floor(wallMs / 1_000));
      const signature = secret && { timestamp, sign: hmac(`${timestamp}\n${secret}`, '') };
      return { url, document: { ...signature, msg_type: 'text', content: { text } } };
    },
    throttled: [11232],
    rejected: [],
  },
  {
    name: 'WeCom',
    path: /\/cgi-bin\/webhook\/send$/,
    signs: false,
    request: (url, content) => ({ url, document: { msgtype: 'text', text: { content } } }),
    throttled: [45009],
    rejected: [],
  },
];

export function chatBotForUrl(url: URL): ChatBot | undefined {
  return bots.find(({ path }) => path.test(url.pathname));
}

/** Adapts a message's `text`, whose details already have no angle brackets. Bots do not render code spans. */
export function formatChatBotText(text: string): string {
  const plain = text.replaceAll('`', '').replaceAll('@', '(at)');
  const { read } = new TextEncoder().encodeInto(plain, new Uint8Array(textBytesMax));
  return plain.slice(0, read);
}

const responseSchema = z.union([
  z.object({ code: z.int(), msg: z.string().catch('') }),
  z
    .object({ errcode: z.int(), errmsg: z.string().catch('') })
    .transform(({ errcode, errmsg }) => ({ code: errcode, msg: errmsg })),
]);

/** Interprets the body of the response to a request for `url`. Returns undefined if it is not a bot's answer. */
export function parseChatBotResponse(
  bot: ChatBot,
  body: string,
  url: URL,
  secret: string | undefined,
): 'accepted' | WebhookDeliveryProblem | undefined {
  const response = responseSchema.safeParse(parseJson(body)).data;
  if (response === undefined) return undefined;
  if (response.code === 0) return 'accepted';
  const tokens = [...url.searchParams.values(), ...url.pathname.split('/'), secret ?? ''];
  const reason = tokens
    .filter((token) => token.length >= tokenLengthMin)
    .flatMap((token) => [token, encodeURIComponent(token)])
    .reduce((text, token) => text.replaceAll(token, '***'), response.msg)
    // WeCom appends a request ID, which would record a new event for every retry.
    .replace(/, hint: .*/s, '')
    .replace(/[\p{C}\s]+/gu, ' ')
    .slice(0, reasonLengthMax);
  return {
    ...classify(bot, response.code, reason),
    message: `${bot.name} answered error ${response.code}: ${reason}`,
  };
}

function classify(
  { throttled, rejected, signs }: ChatBot,
  code: number,
  botReply: string,
): Omit<WebhookDeliveryProblem, 'message'> {
  // Feishu uses code 9499 both for throttling and for a malformed request.
  if (throttled.includes(code) || /too many request/i.test(botReply))
    return { kind: 'rateLimited', likelyCause: 'The bot has received too many messages.' };
  if (rejected.includes(code))
    return { kind: 'rejected', likelyCause: 'The content filter of the service blocked the message.' };
  const security =
    ', and the security settings of the bot: the keyword must be "etcd", the signing secret must be in webhook.authorizationFile, and the address of this host must be allowed. A signature also needs a correct clock';
  return { kind: 'accessDenied', likelyCause: `Check webhook.urlFile${signs ? security : ''}.` };
}

function hmac(key: string, text: string): string {
  return createHmac('sha256', key).update(text).digest('base64');
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
