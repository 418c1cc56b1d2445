/** Works out which options are in effect for an etcd, following etcd's precedence. This module does no I/O. */
import { envVariableOf, knownOptions } from '@etcd-agent/etcd';
import type { RunningEtcd } from '@etcd-agent/protocol';
import { readLenientYaml } from '@etcd-agent/strict-yaml';

/** Option values, keyed by environment variable name. */
export type EtcdOptionMap = ReadonlyMap<string, string>;

type Source = RunningEtcd['settings'][number]['source'];

/**
 * With a configuration file, etcd ignores every flag and variable, even for options that the file omits. Otherwise a
 * flag overrides its variable (etcd 3.4 and later refuse to start with both).
 */
export function resolveSettings(
  flags: EtcdOptionMap,
  environment: EtcdOptionMap,
  file: EtcdOptionMap | undefined,
): Pick<RunningEtcd, 'settings' | 'ignored'> {
  const variables = new Map(
    [...environment].filter(([name, value]) => name.startsWith('ETCD_') && value !== ''),
  );
  const layers: readonly (readonly [Source, EtcdOptionMap])[] = [
    ['file', file ?? new Map()],
    ['flag', flags],
    ['environment', variables],
  ];
  const settings: RunningEtcd['settings'] = [];
  const ignored: RunningEtcd['ignored'] = [];
  for (const [source, options] of layers)
    for (const [name, value] of options) {
      const isReplaced = file !== undefined && source !== 'file' && !readWithFile.includes(name);
      const winner = settings.find((each) => each.name === name);
      // etcd rejects an unknown flag, so a running etcd knows all of its flags.
      const isKnown = knownOptions.has(name);
      if (!isKnown && source !== 'flag') ignored.push({ name, source, why: 'unknown' });
      else if (!isReplaced && winner === undefined)
        settings.push({ name, value: isKnown ? reportable(name, value) : null, source });
      // CentOS's unit repeats three variables as flags, which is harmless.
      else if (winner?.value !== reportable(name, value)) ignored.push({ name, source, why: 'overridden' });
    }
  return { settings, ignored };
}

const readWithFile = ['ETCD_CONFIG_FILE', 'ETCD_UNSUPPORTED_ARCH'];

function reportable(name: string, value: string): string | null {
  return /^ETCD_(DISCOVERY|INITIAL_CLUSTER_TOKEN)/.test(name) ? null : value.replace(/:\/\/[^/,]*@/g, '://');
}

/** Parses the arguments of a running etcd. It accepts no positional arguments, so a word after a flag is its value. */
export function parseFlags(args: readonly string[]): EtcdOptionMap {
  const flags = new Map<string, string>();
  const isFlag = (word: string) => /^--?[a-z]/.test(word);
  for (const [at, word] of args.entries()) {
    const [, name, inline] = /^--?([a-z][a-z0-9-]*)(?:=(.*))?$/s.exec(word) ?? [];
    const next = args[at + 1];
    if (name !== undefined)
      flags.set(envVariableOf(name), inline ?? (next === undefined || isFlag(next) ? 'true' : next));
  }
  return flags;
}

/**
 * Parses the file given to `--config-file`, which is YAML whatever its name. Returns undefined if it is not a mapping.
 * Keys that etcd does not read keep their spelling, so that `resolveSettings` reports them as unknown.
 */
export function parseConfigFile(text: string): EtcdOptionMap | undefined {
  const document = readLenientYaml(text);
  if (!isMapping(document)) return undefined;
  const options = new Map<string, string>();
  const add = (name: string, value: unknown) => {
    const joined = isMapping(value) ? JSON.stringify(value) : [value ?? []].flat().join(',');
    if (joined !== '') options.set(name, joined);
  };
  for (const [key, value] of Object.entries(document)) {
    const prefix =
      key === 'client-transport-security' ? '' : key === 'peer-transport-security' ? 'peer-' : undefined;
    if (prefix === undefined) {
      const isRead =
        /^[a-z0-9-]+$/.test(key) &&
        !tlsKey.test(key.replace(/^peer-/, '')) &&
        knownOptions.has(envVariableOf(key));
      add(isRead ? envVariableOf(key) : `key ${key}`, value);
    } else if (isMapping(value))
      for (const [inner, each] of Object.entries(value)) {
        const flag = inner.startsWith('allowed-') ? `${prefix || 'client-'}cert-${inner}` : prefix + inner;
        add(tlsKey.test(inner) ? envVariableOf(flag) : `key ${key}.${inner}`, each);
      }
  }
  return options;
}

/** The keys that etcd reads only inside a `*-transport-security` section. */
const tlsKey =
  /^((client-)?(cert|key)-file|(trusted-)?ca-file|client-cert-auth|auto-tls|allowed-(cn|hostname))$/;

function isMapping(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
