/** Reads and validates a topology and the cfssl files it references, reporting all problems together. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { cipherSuiteProblems } from '@etcd-agent/etcd';
import {
  chainToRoot,
  decodeCertificateFile,
  expiryMsMin,
  PkiError,
  parseExpiry,
  readCfsslConfigJson,
  readCsrJson,
  splitCertificates,
} from '@etcd-agent/pki';
import {
  decodeText,
  formatYamlPath,
  readStrictYaml,
  type YamlPath,
  type YamlProblem,
} from '@etcd-agent/strict-yaml';
import { monthsWarning } from '../../base/durations.js';
import { Failure } from '../../base/failure.js';
import { inputBytesMax, tooLargeText } from '../../base/input-file.js';
import { localDisk } from '../../base/local-disk.js';
import { checkTopology, topologyFailure } from './check.js';
import { longDurations } from './hazards.js';
import { withoutImpliedOptions } from './schema/etcd-options.js';
import { type CfsslFiles, type OwnCa, type PkiSettings, pkiSettings } from './schema/pki-settings.js';
import { type TopologyFile, topologySchema } from './schema/schema.js';
import { topologySpellings } from './schema/spellings.js';

/** A topology that has passed schema validation and cross-field checks. */
export interface Topology extends TopologyFile {
  readonly pkiSettings: PkiSettings;
}

export interface ParsedTopology {
  readonly topology: Topology;
  readonly warnings: readonly YamlProblem[];
  /** The topology in its standard spelling and its cfssl files, keyed by name, for saving in the state directory. */
  readonly sources: ReadonlyMap<string, string>;
}

/**
 * Reads and validates a topology file. If the file is invalid, throws a Failure that lists each problem and its line
 * number. `storedCopy` can supply the text of a referenced file that does not exist.
 */
export function readTopology(
  file: string,
  storedCopy?: (name: string) => string | undefined,
): ParsedTopology {
  const parsed = parseTopology(readText(file), file, (name, kind) => {
    const path = resolve(dirname(file), name);
    const copy = existsSync(path) ? undefined : storedCopy?.(name);
    if (copy !== undefined) return copy;
    // A CA file may be in a binary format or include the private key, so decode it and keep only the certificates.
    return kind === 'text' ? readText(path) : decodeCertificateFile(readBytes(path), name).join('');
  });
  rejectShortLifetimes(file, parsed.topology.pkiSettings);
  return parsed;
}

/** This is not part of the schema, because a stored topology with such a lifetime must still open. */
function rejectShortLifetimes(file: string, { leaf, ca }: PkiSettings): void {
  for (const [path, expiry] of Object.entries({ 'pki.expiry': leaf.expiry, 'pki.caExpiry': ca.expiry })) {
    if (parseExpiry(expiry) >= expiryMsMin) continue;
    const message = `is ${expiry}, but the minimum is 6 minutes; for months, use days, such as 90d`;
    throw topologyFailure(file, [{ where: file, path, message }]);
  }
}

type ReadNamed = (name: string, kind: 'text' | 'certificates') => string;

/** Like `readTopology`, but parses a YAML string. `readNamed` is called to load each file that the YAML references. */
export function parseTopology(text: string, label: string, readNamed: ReadNamed): ParsedTopology {
  const reading = readStrictYaml(text, topologySchema, label, {
    concealed: [['snapshots', 's3'], ['webhook'], ['etcd', 'install', 'mirror']],
    spellings: topologySpellings,
  });
  if (reading.kind === 'problems') throw topologyFailure(label, reading.problems);
  const { value, locate } = reading;
  const findings = checkTopology(value).map((finding) => ({
    severity: finding.severity,
    problem: { where: locate(finding.path), path: formatYamlPath(finding.path), message: finding.message },
  }));
  const errors = findings.filter(({ severity }) => severity === 'error').map(({ problem }) => problem);
  const sources = new Map([['cluster.yaml', reading.text]]);
  const named = readCfsslFiles(value, readNamed, locate, errors, sources);
  const settings = pkiSettings(value.pki, named);
  for (const { path, message } of settings.problems)
    errors.push({ where: locate(path), path: formatYamlPath(path), message });
  for (const message of cipherSuiteProblems(value.etcd.options, settings.settings.leaf.key.algo))
    errors.push({ where: locate(['etcd', 'options']), path: 'etcd.options.cipher-suites', message });
  if (errors.length > 0) throw topologyFailure(label, errors);
  const warnings = findings.filter(({ severity }) => severity === 'warning').map(({ problem }) => problem);
  for (const message of settings.warnings(value))
    warnings.push({ where: locate(['pki']), path: 'pki', message });
  for (const [path, duration] of Object.entries(longDurations(value, settings.settings))) {
    const message = monthsWarning(duration);
    if (message !== undefined) warnings.push({ where: locate(path.split('.')), path, message });
  }
  const etcd = withoutImpliedOptions(value.etcd);
  return { topology: { ...value, etcd, pkiSettings: settings.settings }, warnings, sources };
}

function readCfsslFiles(
  { pki }: TopologyFile,
  readNamed: ReadNamed,
  locate: (path: YamlPath) => string,
  errors: YamlProblem[],
  sources: Map<string, string>,
): CfsslFiles {
  const read = <T>(
    key: 'caCsr' | 'csr' | 'config' | 'etcdCa' | 'peerCa',
    parse: (text: string, label: string) => T,
  ): T | undefined => {
    const named = pki[key];
    const name = typeof named === 'object' ? named.cert : named;
    if (name === undefined) return undefined;
    try {
      const text = readNamed(name, typeof named === 'object' ? 'certificates' : 'text');
      sources.set(name, text);
      return parse(text, name);
    } catch (error) {
      if (!(error instanceof PkiError || error instanceof Failure)) throw error;
      errors.push({ where: locate(['pki', key]), path: `pki.${key}`, message: error.message });
      return undefined;
    }
  };
  const caCsr = read('caCsr', readCsrJson);
  const csr = read('csr', readCsrJson);
  const config = read('config', readCfsslConfigJson);
  const own: { etcd?: OwnCa; peer?: OwnCa } = {};
  for (const name of ['etcd', 'peer'] as const) {
    const given = pki[`${name}Ca`];
    const certificates = read(`${name}Ca`, ownChain);
    if (given !== undefined && certificates !== undefined) own[name] = { certificates, key: keyOf(given) };
  }
  return {
    ...(Object.keys(own).length === 0 ? {} : { own }),
    ...(caCsr === undefined ? {} : { caCsr }),
    ...(csr === undefined ? {} : { csr }),
    ...(config === undefined ? {} : { config }),
  };
}

function ownChain(text: string): string {
  const path = chainToRoot(text);
  if (splitCertificates(text).length > path.length)
    throw new PkiError(
      'badCertificate',
      'contains certificates outside the issuer chain: the file must begin with the signing CA and end with the root',
    );
  return path.join('');
}

function keyOf({ key, signer, requests }: NonNullable<TopologyFile['pki']['etcdCa']>): OwnCa['key'] {
  if (signer !== undefined) return { program: signer };
  return requests === undefined ? { file: key! } : { requests };
}

function readText(path: string): string {
  const decoded = decodeText(readBytes(path));
  if (decoded.kind === 'text') return decoded.text;
  throw new Failure({
    exit: 'usage',
    what: `${path}${decoded.line === undefined ? '' : `:${decoded.line}`} ${decoded.message}`,
    next: `save ${path} as UTF-8 in your editor`,
  });
}

function readBytes(path: string): Buffer {
  try {
    const { size = 0 } = localDisk.statSync(path, { throwIfNoEntry: false }) ?? {};
    if (size > inputBytesMax) throw new RangeError(tooLargeText(inputBytesMax));
    return localDisk.readFileSync(path);
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
    throw new Failure(
      {
        exit: 'usage',
        what: `cannot read ${path}: ${code === 'ENOENT' ? 'no such file' : code}`,
        next: 'check the file name; to print an example file: coordinator template',
      },
      { cause: error },
    );
  }
}
