/**
 * The values that a careless operator types, derived from the topology schema and from `etcd --help`. Only numbers, durations, booleans
 * and known enumerations are generated, so that no value can name a host or a path.
 */
import type { SimChance } from '../simulated/chance.js';

type Value = string | number | boolean | readonly string[];

export interface TopologySetting {
  /** The key's path in the topology. */
  readonly path: readonly string[];
  readonly plausible: readonly Value[];
  /** Extremes, wrong units and typos. Some of them are valid. */
  readonly careless: readonly Value[];
}

export interface JsonSchema {
  readonly type?: string;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly enum?: readonly string[];
  readonly default?: Value;
  readonly minimum?: number;
  readonly maximum?: number;
  /** The range of a duration or size, such as `0s to 1d`. */
  readonly range?: string;
  /** Set if the value is either a plain number or text with a unit. */
  readonly anyOf?: readonly JsonSchema[];
}

type Values = Omit<TopologySetting, 'path'>;

/** Valid values that ask for a slow failover or for no healing are left out: the invariants would only time out on them. */
const schemaOverrides: Readonly<Record<string, Partial<Values>>> = {
  heartbeatInterval: { plausible: [50, '120ms', '0.2s'], careless: [0, 0.1, 1000, 10_000, '100s', '100MS'] },
  electionTimeout: { plausible: [1100, '1200ms', '1.5s'], careless: [1, 50, 1_000_000, '1m', '1,5s'] },
  quotaBackendBytes: { plausible: [2 ** 26, '512 MiB', '1Gi', '4GB'] },
  snapshotCount: { plausible: [100, 5000, 50_000] },
  maxRequestBytes: { plausible: [2 ** 20, '1.5MiB', '10MB'] },
  autoCompactionRetention: {
    plausible: ['1h', '1h30m', '7d', 1000],
    careless: [0, 1, '1s', '1w', '99999999999h'],
  },
  mode: { plausible: ['heal'] },
  repairsPerDayMax: { plausible: [99], careless: [0, 101] },
  hold: { plausible: ['1s'] },
};

export function settingsFromSchema(schema: JsonSchema, section: string): TopologySetting[] {
  return Object.entries(schema.properties![section]!.properties!).flatMap(([key, leaf]) => {
    const { plausible, careless } = { ...schemaValues(leaf), ...schemaOverrides[key] };
    // Ports have their own edits, which use only ports that belong to the test.
    return plausible && careless && !key.endsWith('Port')
      ? [{ path: [section, key], plausible, careless }]
      : [];
  });
}

function schemaValues({
  type,
  enum: words,
  range,
  anyOf,
  minimum = 0,
  maximum = 0,
  default: defaultValue = 1,
}: JsonSchema): Values | undefined {
  if (words !== undefined) return wordValues(words);
  if (range !== undefined && anyOf !== undefined) {
    const { careless } = schemaValues(anyOf[0]!)!;
    return { plausible: [defaultValue], careless: [...careless, '8G', '8KiB', '8 gigs', '1,5GiB'] };
  }
  if (range !== undefined)
    return { plausible: ['10s', '12.5s', '0m11s'], careless: [10, '10 sec', '-1s', '99999d'] };
  if (type !== 'integer') return undefined;
  return {
    plausible: [defaultValue],
    careless: [minimum - 1, minimum, 8, 32, 256, 8192, maximum, maximum + 1, '8GiB'],
  };
}

/** Even the switches of these features make etcd connect to a default address or write a file. */
const reachesOutside = /tracing|discovery|proxy|rotation|auto-tls/;

const enumerations: Readonly<Record<string, readonly string[]>> = {
  'log-level': ['warn', 'error', 'info', 'fatal'],
  'log-format': ['json', 'console'],
  metrics: ['basic', 'extensive'],
  'auth-token': ['simple', 'jwt'],
  'backend-bbolt-freelist-type': ['map', 'array'],
  'tls-min-version': ['TLS1.2', 'TLS1.3'],
  'feature-gates': [
    'StopGRPCServiceOnDefrag=true',
    'LeaseCheckpointPersist=true',
    'AllAlpha=true',
    'AllBeta=false',
  ],
};

const suite = (key: string, cipher: string) => `TLS_ECDHE_${key}_WITH_${cipher}`;
const aes128 = 'AES_128_GCM_SHA256';
const aes256 = 'AES_256_GCM_SHA384';

/** The test clusters have ECDSA keys. */
export const cipherSuites: TopologySetting = {
  path: ['etcd', 'options', 'ETCD_CIPHER_SUITES'],
  plausible: [
    [suite('ECDSA', aes128)],
    `${suite('ECDSA', aes128)}, ${suite('ECDSA', aes256)}`,
    [suite('RSA', aes128), suite('ECDSA', aes256)],
  ],
  careless: [
    [suite('RSA', aes128)],
    [suite('ECDSA', aes256)],
    [suite('ECDSA', 'AES_128_CBC_SHA')],
    `TLS_${aes128}`,
    'ECDHE-ECDSA-AES128-GCM-SHA256',
    '',
  ],
};

export function optionsFromHelp(help: string): TopologySetting[] {
  return [...help.matchAll(/^ {2}--([a-z0-9-]+)(?: '?(.*?)'?)?$/gm)].flatMap(
    ([, flag = '', defaultValue = '']) => {
      const values = reachesOutside.test(flag)
        ? undefined
        : optionValues(flag.replace('experimental-', ''), defaultValue);
      const variable = `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;
      return values === undefined ? [] : [{ path: ['etcd', 'options', variable], ...values }];
    },
  );
}

function optionValues(flag: string, defaultValue: string): Values | undefined {
  if (enumerations[flag] !== undefined) return wordValues(enumerations[flag]);
  if (/^(true|false)$/.test(defaultValue) || /(mlock|gateway|on-defrag)$/.test(flag))
    return { plausible: [true, false], careless: ['yes', 'ture', 1, ''] };
  // The largest valid number stays small enough to be the size of a buffer.
  if (/^\d+$/.test(defaultValue) || /(entries|megabytes|streams)$/.test(flag))
    return {
      plausible: [2 * Number(defaultValue) || 1000],
      careless: [-1, 0, 1, 2, 1_000_000, '9'.repeat(20), '10k'],
    };
  if (/^\d+(ms|s|m|h)$/.test(defaultValue) || /(interval|time)$/.test(flag))
    return { plausible: ['5s', '1m'], careless: [30, '0s', '-1s', '10ms', '1d', '9999h'] };
  return undefined;
}

function wordValues(words: readonly string[]): Values {
  return { plausible: words, careless: [`${words[0]}s`, words[0]!.slice(0, -1), 'verbose', ''] };
}

/** Doubles one character. */
export function addTypo(chance: SimChance, word: string): string {
  const at = chance.int(0, word.length - 1);
  return word.slice(0, at + 1) + word.slice(at);
}

/** Draws a row of a table by its weight. */
export function pickWeighted<Row extends { readonly weight: number }>(
  chance: SimChance,
  table: Readonly<Record<string, Row>>,
): [string, Row] {
  return chance.pick(
    Object.entries(table).flatMap((entry) => Array<[string, Row]>(entry[1].weight).fill(entry)),
  );
}
