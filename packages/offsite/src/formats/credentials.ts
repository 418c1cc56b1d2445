/** Reads the AWS shared credentials format and environment files. Errors name lines and keys, never values. */

import * as z from 'zod';
import { OffsiteError } from './offsite-error.js';
import { splitCommandLine } from './split-command-line.js';
import { trimmedLines } from './text-lines.js';

const token = z.string().regex(/^[!-~]{1,8192}$/);

export const credentialsSchema = z.strictObject({
  accessKeyId: token,
  secretAccessKey: token,
  sessionToken: token.optional(),
  /** `USER:PASSWORD` for the HTTP proxy. */
  proxyAuth: z
    .string()
    .max(1024)
    .regex(/^[^:]+:.*$/)
    .optional(),
});

export type Credentials = z.infer<typeof credentialsSchema>;

const programSchema = z.object({
  command: z.string().refine((command) => splitCommandLine(command) !== undefined),
  proxyAuth: credentialsSchema.shape.proxyAuth,
});

/** As in the AWS CLI, keys take precedence over a program. */
export type CredentialsFile = Credentials | z.infer<typeof programSchema>;

const keys: Readonly<Record<keyof Credentials | 'command', string>> = {
  command: 'credential_process',
  accessKeyId: 'aws_access_key_id',
  secretAccessKey: 'aws_secret_access_key',
  sessionToken: 'aws_session_token',
  proxyAuth: 'proxy_auth',
};

const expectedFormat =
  'The file needs the lines "aws_access_key_id = ID" and "aws_secret_access_key = SECRET", or "credential_process = COMMAND". ' +
  'It can also have "aws_session_token = TOKEN" and "proxy_auth = USER:PASSWORD".';

/** Uses the profile `default`, or the only profile. @throws {OffsiteError} `invalidFile` */
export function parseCredentials(text: string, fileName: string): CredentialsFile {
  const invalid = (problem: string, remedy = expectedFormat) =>
    new OffsiteError('invalidFile', `the credentials file ${fileName} ${problem}`, remedy);
  const profiles = readProfiles(text, invalid);
  if (profiles.size > 1 && !profiles.has('default'))
    throw invalid(
      `has ${profiles.size} profiles, but none is named "default"`,
      'Rename the profile for backups to [default], or copy it to a separate file.',
    );
  const values = profiles.get('default') ?? [...profiles.values()][0];
  const fields = Object.entries(keys).flatMap(([field, key]) =>
    values?.get(key) ? [[field, values.get(key)]] : [],
  );
  const { command, ...given } = Object.fromEntries(fields);
  const result =
    command && !given.accessKeyId
      ? programSchema.safeParse({ ...given, command })
      : credentialsSchema.safeParse(given);
  if (result.success) return result.data;
  const key = keys[result.error.issues[0]?.path[0] as keyof typeof keys];
  throw invalid(values?.get(key) ? `has an invalid value for ${key}` : `has no ${key}`);
}

function readProfiles(
  text: string,
  invalid: (problem: string, remedy?: string) => Error,
): Map<string, Map<string, string>> {
  const profiles = new Map<string, Map<string, string>>();
  let profile = 'default';
  for (const [index, line] of trimmedLines(text).entries()) {
    if (/^($|[#;])/.test(line)) continue;
    const heading = /^\[(?:profile )?([^\]]+)\]/.exec(line)?.[1];
    if (heading !== undefined) {
      profile = heading.trim();
      continue;
    }
    const [, name, value] = /^(?:export\s+)?([\w.-]+)\s*=(.*)$/.exec(line) ?? [];
    if (name === undefined || value === undefined) throw invalid(`has no KEY = VALUE on line ${index + 1}`);
    const key = name.toLowerCase();
    if (!Object.values(keys).includes(key)) continue;
    if (value.includes('\ufffd') && [keys.command, keys.proxyAuth].includes(key))
      throw invalid(`has invalid UTF-8 on line ${index + 1}`, 'Save the file with the UTF-8 encoding.');
    const values = profiles.getOrInsert(profile, new Map());
    if (values.has(key)) throw invalid(`repeats ${key} on line ${index + 1}`);
    values.set(key, key === keys.command ? value.trim() : unquote(value.trim()));
  }
  return profiles;
}

/** Removes quotes and a trailing comment. */
function unquote(value: string): string {
  return /^(["'])(.*?)\1\s*(?:[#;].*)?$/.exec(value)?.[2] ?? value.replace(/\s[#;].*$/, '').trim();
}
