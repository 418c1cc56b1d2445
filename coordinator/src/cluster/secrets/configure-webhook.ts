/** Reads the files that the topology's `webhook` section names. No message quotes their contents. */
import {
  serializeWebhookConfig,
  type WebhookConfig,
  type WebhookSettings,
  webhookSecretLengthMax,
} from '@etcd-agent/protocol';
import { Failure } from '../../base/failure.js';
import { webhookSettings } from '../../store/topology/schema/webhook-settings.js';
import type { AgentSecret } from './agent-secrets.js';
import { readCaFile, readSmallFile, referencedFileUnusableAdvice } from './referenced-files.js';

export const webhookSecret: AgentSecret<WebhookConfig> = {
  label: 'webhook configuration',
  settingsOf: ({ webhook }) => webhook && webhookSettings(webhook),
  read: (_state, settings) => readWebhookConfig(settings),
  text: serializeWebhookConfig,
  stored: async (link) => (await link.call('webhook.status', {})).config,
  send: (link, config) => link.call('webhook.configure', { config }),
};

/** Throws Failure if a file is unreadable or invalid. */
export async function readWebhookConfig(settings: WebhookSettings): Promise<WebhookConfig> {
  const { urlFile, authorizationFile, caFile, proxyAuthFile } = settings;
  return {
    settings,
    url: await readLine(urlFile, 'webhook URL file', urlProblem),
    ...(authorizationFile && {
      authorization: await readLine(authorizationFile, 'webhook authorization file', authorizationProblem),
    }),
    ...(proxyAuthFile && {
      proxyAuth: await readLine(proxyAuthFile, 'webhook proxy login file', (line) =>
        line.includes(':') ? undefined : 'it must contain USER:PASSWORD',
      ),
    }),
    ...(caFile && { ca: await readCaFile(caFile, 'webhook CA file') }),
  };
}

async function readLine(
  path: string,
  kind: string,
  problemOf: (line: string) => string | undefined,
): Promise<string> {
  const line = (await readSmallFile(path, kind)).trim();
  const problem =
    /^[ -~]+$/.test(line) && line.length <= webhookSecretLengthMax
      ? problemOf(line)
      : `it must contain exactly one line of at most ${webhookSecretLengthMax} ASCII characters`;
  if (problem === undefined) return line;
  throw new Failure({
    exit: 'usage',
    what: `cannot use the ${kind} ${path}: ${problem}`,
    ...referencedFileUnusableAdvice(),
  });
}

function urlProblem(line: string): string | undefined {
  if (!/^https?:\/\/[^\s/]\S*$/i.test(line) || !URL.canParse(line))
    return 'it must contain only a URL that starts with https:// or http://';
  const { username, password } = new URL(line);
  return username === '' && password === ''
    ? undefined
    : 'the URL must not contain a login; put "Basic BASE64" in the file that webhook.authorizationFile names';
}

function authorizationProblem(line: string): string | undefined {
  return /^authorization\s*:/i.test(line)
    ? 'it must contain only the value of the header, such as "Bearer TOKEN"'
    : undefined;
}
