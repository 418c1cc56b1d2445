/**
 * Parses cfssl's native JSON files: CSR definitions (`cfssl gencert ... csr.json`) and signing configuration
 * (`-config`). Unlike cfssl, this parser rejects unknown fields, because a misspelled "hosts" would produce a
 * certificate without SANs. It also rejects cfssl fields that etcd-agent does not support.
 */
import * as z from 'zod';
import type { KeyRequest } from '../fields/key.js';
import type { Subject } from '../fields/subject.js';
import type { KeyUsage } from '../fields/usages.js';
import { PkiError, type PkiProblem, throwIfProblems } from '../pki-error.js';
import {
  commonNameSchema,
  expirySchema,
  hostSchema,
  keyRequestSchema,
  subjectNameSchema,
  usageSchema,
} from './cfssl-schemas.js';

/** The contents of a cfssl `csr.json` file. `CN` and `names` form the subject. */
export interface CsrJson extends Subject {
  readonly hosts: readonly string[];
  readonly key: KeyRequest;
  readonly ca: {
    /** The CA's lifetime as a Go duration. Undefined if not set, in which case cfssl defaults to five years. */
    readonly expiry: string | undefined;
    /** Maximum depth of intermediate CAs, derived from `pathlen` and `pathlenzero`. Undefined means unlimited. */
    readonly pathLength: number | undefined;
  };
}

/**
 * A cfssl signing profile. Only the `default` profile may omit `usages`. A profile without usages cannot be used to
 * issue certificates.
 */
export interface SigningProfile {
  readonly usages: readonly KeyUsage[];
  readonly expiry: string;
  /** How far to backdate NotBefore, as a Go duration. Defaults to five minutes, as in cfssl. */
  readonly backdate: string | undefined;
}

/** A cfssl signing configuration. */
export interface CfsslConfigJson {
  readonly default: SigningProfile;
  /** False if the file has no `default` profile and cfssl's built-in one is used instead. */
  readonly hasDefault: boolean;
  readonly profiles: ReadonlyMap<string, SigningProfile>;
}

/** cfssl's defaults for omitted fields. */
const defaultKey: KeyRequest = { algo: 'ecdsa', size: 256 };
const defaultProfile: SigningProfile = {
  usages: ['signing', 'key encipherment', 'server auth', 'client auth'],
  expiry: '8760h',
  backdate: undefined,
};

const jsonBytesMax = 1024 * 1024;
/** State directories of format 1 store these files without decoding them first. */
const oldFormatByteOrderMark = /^\uFEFF/;

/**
 * Parses a `csr.json` file. `label` is the file name to show in error messages. Throws PkiError `badJson` with a list
 * of all problems.
 */
export function readCsrJson(text: string, label: string): CsrJson {
  const { ca, ...rest } = read(csrSchema, text, label);
  const pathLength = ca.pathlen === 0 && !ca.pathlenzero ? undefined : ca.pathlen;
  return { ...rest, ca: { expiry: ca.expiry || undefined, pathLength } };
}

/** Parses a cfssl signing configuration. Throws the same errors as `readCsrJson`. */
export function readCfsslConfigJson(text: string, label: string): CfsslConfigJson {
  const { signing } = read(configSchema, text, label);
  return {
    default: signing.default ?? defaultProfile,
    hasDefault: signing.default !== undefined,
    profiles: new Map(Object.entries(signing.profiles)),
  };
}

const csrSchema = z.strictObject({
  CN: commonNameSchema,
  names: z.array(subjectNameSchema).default([]),
  hosts: z.array(hostSchema).default([]),
  key: keyRequestSchema.default(defaultKey),
  ca: z
    .strictObject({
      expiry: z.union([z.literal(''), expirySchema]).default(''),
      pathlen: z.int().min(0).max(127).default(0),
      pathlenzero: z.boolean().default(false),
    })
    .refine((ca) => !(ca.pathlenzero && ca.pathlen > 0), {
      message: 'pathlen and pathlenzero contradict each other',
    })
    .prefault({}),
});

const localProfile = { expiry: expirySchema, backdate: expirySchema.optional() };

const configSchema = z.strictObject({
  signing: z.strictObject({
    default: z
      .strictObject({ ...localProfile, usages: z.array(usageSchema).default([]) })
      .transform(toProfile)
      .optional(),
    profiles: z
      .record(
        z.string(),
        z.strictObject({ ...localProfile, usages: z.array(usageSchema).min(1) }).transform(toProfile),
      )
      .default({}),
  }),
});

function toProfile(value: {
  usages: KeyUsage[];
  expiry: string;
  backdate?: string | undefined;
}): SigningProfile {
  return { usages: value.usages, expiry: value.expiry, backdate: value.backdate };
}

function read<T>(schema: z.ZodType<T>, text: string, label: string): T {
  const result = schema.safeParse(parseJson(text, label));
  if (result.success) return result.data;
  throwIfProblems('badJson', label, result.error.issues.flatMap(toProblems));
  throw new PkiError('badJson', `${label}: cannot be read`);
}

function parseJson(text: string, label: string): unknown {
  if (Buffer.byteLength(text) > jsonBytesMax)
    throw new PkiError('badJson', `${label}: the file is larger than ${jsonBytesMax} bytes`);
  try {
    return JSON.parse(text.replace(oldFormatByteOrderMark, ''));
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    const position = /at position (\d+)/.exec(why)?.[1];
    const before = position === undefined ? undefined : text.slice(0, Number(position)).split('\n');
    const where = before === undefined ? '' : ` line ${before.length}, column ${before.at(-1)!.length + 1}:`;
    throw new PkiError('badJson', `${label}:${where} invalid JSON: ${why}`, { cause });
  }
}

function toProblems(issue: z.core.$ZodIssue): PkiProblem[] {
  const path = jsonPath(issue.path);
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((key) => ({
      path: jsonPath([...issue.path, key]),
      message: unknownKeyMessage(key),
    }));
  }
  if (issue.code === 'invalid_union') {
    const inner = issue.errors.at(-1) ?? [];
    if (inner.length > 0)
      return inner.flatMap((one) => toProblems({ ...one, path: [...issue.path, ...one.path] }));
  }
  if (issue.message.endsWith('received undefined')) return [{ path, message: 'is missing' }];
  return [{ path, message: issue.message }];
}

function jsonPath(path: readonly PropertyKey[]): string {
  return path.reduce<string>((text, part) => {
    if (typeof part === 'number') return `${text}[${part}]`;
    const name = String(part);
    return /^[A-Za-z_]\w*$/.test(name) ? `${text}.${name}` : `${text}[${JSON.stringify(name)}]`;
  }, '$');
}

const knownKeys =
  'CN names C ST L O OU hosts key algo size ca expiry pathlen pathlenzero signing default profiles usages backdate';
const cfsslOnlyKeys =
  'serialnumber SerialNumber extensions auth_keys remotes issuer_urls ocsp_url crl_url policies ocsp_no_check auth_key remote auth_remote ca_constraint is_ca cert_store ct_log_servers name_whitelist csr_whitelist allowed_extensions not_before not_after copy_extensions';

function unknownKeyMessage(key: string): string {
  if (cfsslOnlyKeys.split(' ').includes(key)) {
    return 'etcd-agent does not support this cfssl key; remove it if you do not need it';
  }
  // If a key differs from a known key only in case, suggest the documented spelling. JSON keys are case-insensitive in
  // cfssl but case-sensitive here.
  const meant = knownKeys
    .split(' ')
    .find((known) => known !== key && known.toLowerCase() === key.toLowerCase());
  const hint =
    meant === undefined ? 'cfssl would silently ignore it' : `did you mean ${JSON.stringify(meant)}?`;
  return `unknown or misplaced key; ${hint}`;
}
