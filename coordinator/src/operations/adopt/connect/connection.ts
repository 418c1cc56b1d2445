/** Resolves etcdctl's connection options and ETCDCTL_* variables for a cluster that this coordinator does not manage. */

import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { Login } from '@etcd-agent/etcd';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { Failure } from '../../../base/failure.js';
import { readInputText } from '../../../base/input-file.js';

/** The command-line options. Each one takes precedence over its ETCDCTL_* variable. */
export interface ForeignClusterOptions {
  readonly endpoints?: string | undefined;
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly user?: string | undefined;
  readonly passwordFile?: string | undefined;
  /** Accepted by the parser only so that it can be rejected without printing the value. */
  readonly password?: string | undefined;
}

export interface ForeignConnection {
  /** At least one URL, each in the form `scheme://host:port`. */
  readonly endpoints: readonly string[];
  /** PEM text. Contains a private key, so never log it. */
  readonly tls: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  readonly login?: Login;
  /** Shell assignments that give etcdctl the same credentials. They contain no secret. */
  readonly etcdctlVariables?: readonly string[];
}

/** Throws a usage Failure for invalid input. `promptPassword` is undefined if there is no terminal. */
export async function resolveForeignConnection(
  options: ForeignClusterOptions,
  env: Readonly<Record<string, string | undefined>>,
  promptPassword: ((prompt: string) => Promise<string>) | undefined,
): Promise<ForeignConnection> {
  if (options.password !== undefined || options.user?.includes(':'))
    throw usage(`a password on the command line is visible to other users; ${passwordSources}`);
  const setting = (name: 'endpoints' | 'cacert' | 'cert' | 'key' | 'user') =>
    options[name] ?? (env[`ETCDCTL_${name.toUpperCase()}`] || undefined);
  const listed = (setting('endpoints') ?? '')
    .split(',')
    .map((each) => each.trim())
    .filter((each) => each !== '');
  if (listed.length === 0)
    throw usage('no etcd endpoint was given; use --endpoints URL or set ETCDCTL_ENDPOINTS');
  const tls = await readTls(setting('cacert'), setting('cert'), setting('key'));
  const scheme = Object.keys(tls).length > 0 ? 'https' : 'http';
  const endpoints = listed.map((text) => {
    const endpoint = normalizeEndpoint(text.includes('://') ? text : `${scheme}://${text}`);
    if (endpoint !== undefined) return endpoint;
    const shown = text.includes('@') ? 'an endpoint with a user name' : JSON.stringify(text);
    throw usage(`${shown} is not a valid endpoint; expected http://HOST:PORT or https://HOST:PORT`);
  });
  const etcdctlVariables = (['cacert', 'cert', 'key'] as const).flatMap((name) => {
    const file = setting(name);
    return file === undefined ? [] : `ETCDCTL_${name.toUpperCase()}=${shellQuote(file)}`;
  });
  const connection = { endpoints: [...new Set(endpoints)], tls, etcdctlVariables };
  const user = setting('user');
  if (user === undefined) {
    if (options.passwordFile !== undefined) throw usage('--password-file requires --user');
    return connection;
  }
  const [name = '', ...rest] = user.split(':');
  if (name === '') throw usage('the user name is empty');
  const password =
    options.passwordFile === undefined
      ? env.ETCDCTL_PASSWORD || rest.join(':') || (await promptPassword?.(`Password for ${name}: `))
      : (await readOption('--password-file', options.passwordFile)).split(/\r?\n/, 1)[0];
  if (!password) throw usage(`no password was given for user ${name}; ${passwordSources}`);
  // etcdctl 3.3 does not read ETCDCTL_PASSWORD, and later versions split the user name only if that is empty.
  const withPassword = (source: string) => `ETCDCTL_USER=${shellQuote(name)}:"${source}" ETCDCTL_PASSWORD=`;
  if (options.passwordFile !== undefined)
    etcdctlVariables.push(withPassword(`$(head -n 1 ${shellQuote(options.passwordFile)} | tr -d '\\r')`));
  else if (env.ETCDCTL_PASSWORD) etcdctlVariables.push(withPassword('$ETCDCTL_PASSWORD'));
  else if (rest.length === 0) etcdctlVariables.push(`ETCDCTL_USER=${shellQuote(name)}`);
  return { ...connection, login: { name, password: () => password } };
}

/** Normalizes an http or https URL to `scheme://host:port`. Returns undefined for anything else, or without a port. */
export function normalizeEndpoint(text: string): string | undefined {
  const port = Number(/^https?:\/\/[^/?#@\s]+:(\d+)\/?$/i.exec(text)?.[1] ?? 0);
  if (port === 0 || !URL.canParse(text)) return undefined;
  const { protocol, hostname } = new URL(text);
  return `${protocol}//${hostname}:${port}`;
}

const passwordSources = 'use --password-file FILE, set ETCDCTL_PASSWORD, or enter it at the prompt';

async function readTls(cacert?: string, cert?: string, key?: string): Promise<ForeignConnection['tls']> {
  if ((cert === undefined) !== (key === undefined)) throw usage('--cert and --key must be given together');
  const trust = cacert === undefined ? {} : { ca: await readCertificates('--cacert', cacert) };
  if (cert === undefined || key === undefined) return trust;
  const identity = { cert: await readCertificates('--cert', cert), key: await readOption('--key', key) };
  try {
    if (identity.key === '') throw new RangeError('the file is empty');
    createSecureContext(identity);
  } catch (cause) {
    throw usage(`--key ${key} is not the unencrypted PEM key of the certificate ${cert}`, cause);
  }
  return { ...trust, ...identity };
}

async function readCertificates(option: string, file: string): Promise<string> {
  const text = await readOption(option, file);
  try {
    new X509Certificate(text);
  } catch (cause) {
    throw usage(`${option} ${file} does not contain a PEM certificate`, cause);
  }
  return text;
}

function readOption(option: string, file: string): Promise<string> {
  return readInputText(file, (why) => usage(`cannot read ${option} ${file} (${why})`));
}

function usage(what: string, cause?: unknown): Failure {
  return new Failure({ exit: 'usage', what }, { cause });
}
