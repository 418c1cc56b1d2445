/**
 * Parses a generated or hand-written /etc/etcd/etcd.conf into settings. The parser accepts values that the agent would
 * never write, such as a non-TLS listener; validation is left to `checkEtcdConfSettings`.
 */
import {
  type EtcdConfSettings,
  type InitialClusterState,
  type InitialMember,
  parseEnvFile,
  type TlsFiles,
} from '@etcd-agent/etcd';

/** The parse result. `others` holds the variables that have no corresponding settings field. */
type ParsedEtcdConf =
  | { readonly kind: 'ok'; readonly settings: EtcdConfSettings; readonly others: ReadonlyMap<string, string> }
  | { readonly kind: 'problems'; readonly problems: readonly string[] };

/** Parses etcd.conf and reports all problems at once: lines that systemd would skip, and missing or invalid variables. */
export function parseEtcdConf(text: string): ParsedEtcdConf {
  const file = parseEnvFile(text);
  const problems = file.problems.map(({ line, message }) => `line ${line}: ${message}`);
  const values = new Variables(file.values, problems);
  const settings: EtcdConfSettings = {
    name: values.required('ETCD_NAME'),
    dataDir: values.required('ETCD_DATA_DIR'),
    ...values.optional('walDir', 'ETCD_WAL_DIR'),
    listenPeerURLs: values.list('ETCD_LISTEN_PEER_URLS'),
    listenClientURLs: values.list('ETCD_LISTEN_CLIENT_URLS'),
    initialAdvertisePeerURLs: values.list('ETCD_INITIAL_ADVERTISE_PEER_URLS'),
    advertiseClientURLs: values.list('ETCD_ADVERTISE_CLIENT_URLS'),
    initialCluster: values.members('ETCD_INITIAL_CLUSTER'),
    initialClusterToken: values.required('ETCD_INITIAL_CLUSTER_TOKEN'),
    initialClusterState: values.state('ETCD_INITIAL_CLUSTER_STATE'),
    heartbeatInterval: values.number('ETCD_HEARTBEAT_INTERVAL'),
    electionTimeout: values.number('ETCD_ELECTION_TIMEOUT'),
    ...values.optionalNumber('quotaBackendBytes', 'ETCD_QUOTA_BACKEND_BYTES'),
    ...values.mode('ETCD_AUTO_COMPACTION_MODE'),
    ...values.optional('autoCompactionRetention', 'ETCD_AUTO_COMPACTION_RETENTION'),
    ...values.optionalNumber('snapshotCount', 'ETCD_SNAPSHOT_COUNT'),
    ...values.optionalNumber('maxRequestBytes', 'ETCD_MAX_REQUEST_BYTES'),
    client: values.tls('ETCD_'),
    peer: values.tls('ETCD_PEER_'),
  };
  if (problems.length > 0) return { kind: 'problems', problems };
  return { kind: 'ok', settings, others: values.rest() };
}

/** Parses "name=url,name=url". Returns undefined if any entry is malformed. */
function parseInitialCluster(text: string): InitialMember[] | undefined {
  const members = new Map<string, string[]>();
  for (const entry of splitList(text)) {
    const at = entry.indexOf('=');
    if (at < 1) return undefined;
    const name = entry.slice(0, at);
    members.set(name, [...(members.get(name) ?? []), entry.slice(at + 1)]);
  }
  return [...members].map(([name, peerURLs]) => ({ name, peerURLs }));
}

function splitList(text: string): string[] {
  return text.split(',').map((each) => each.trim());
}

/**
 * Provides typed access to the variables in etcd.conf. Collects validation errors and tracks which variables have not
 * been read.
 */
class Variables {
  private readonly consumed = new Set<string>();

  constructor(
    private readonly values: ReadonlyMap<string, string>,
    private readonly problems: string[],
  ) {}

  /** Reads a required variable. An empty value counts as missing, as it does in etcd. */
  required(name: string): string {
    const value = this.take(name);
    if (value === undefined) this.problems.push(`${name} is missing`);
    return value ?? '';
  }

  optional<F extends string>(field: F, name: string): { [K in F]?: string } {
    const value = this.take(name);
    return (value === undefined ? {} : { [field]: value }) as { [K in F]?: string };
  }

  number(name: string): number {
    const text = this.required(name);
    return text === '' ? 0 : this.toNumber(name, text);
  }

  optionalNumber<F extends string>(field: F, name: string): { [K in F]?: number } {
    const text = this.take(name);
    return (text === undefined ? {} : { [field]: this.toNumber(name, text) }) as { [K in F]?: number };
  }

  list(name: string): string[] {
    return splitList(this.required(name));
  }

  members(name: string): InitialMember[] {
    const text = this.required(name);
    const members = text === '' ? [] : parseInitialCluster(text);
    if (members === undefined) this.problems.push(`${name} is not a list of name=url pairs`);
    return members ?? [];
  }

  state(name: string): InitialClusterState {
    const text = this.required(name);
    if (text === 'new' || text === 'existing') return text;
    if (text !== '') this.problems.push(`${name} ${JSON.stringify(text)} is neither "new" nor "existing"`);
    return 'new';
  }

  mode(name: string): { autoCompactionMode?: 'periodic' | 'revision' } {
    const text = this.take(name);
    if (text === undefined) return {};
    if (text === 'periodic' || text === 'revision') return { autoCompactionMode: text };
    this.problems.push(`${name} ${JSON.stringify(text)} is neither "periodic" nor "revision"`);
    return {};
  }

  /**
   * Reads a listener's TLS file paths. Reports a problem if client certificate authentication is disabled, because
   * `TlsFiles` cannot represent that configuration.
   */
  tls(prefix: 'ETCD_' | 'ETCD_PEER_'): TlsFiles {
    const auth = this.take(`${prefix}CLIENT_CERT_AUTH`);
    if (!/^(1|t|true)$/i.test(auth ?? '')) this.problems.push(`${prefix}CLIENT_CERT_AUTH is not true`);
    return {
      certFile: this.required(`${prefix}CERT_FILE`),
      keyFile: this.required(`${prefix}KEY_FILE`),
      trustedCaFile: this.required(`${prefix}TRUSTED_CA_FILE`),
      ...this.optional('crlFile', prefix === 'ETCD_' ? 'ETCD_CLIENT_CRL_FILE' : 'ETCD_PEER_CRL_FILE'),
    };
  }

  rest(): Map<string, string> {
    return new Map([...this.values].filter(([name]) => !this.consumed.has(name)));
  }

  private take(name: string): string | undefined {
    this.consumed.add(name);
    return this.values.get(name) || undefined;
  }

  private toNumber(name: string, text: string): number {
    const value = Number(text);
    if (/^\d+$/.test(text) && Number.isSafeInteger(value)) return value;
    this.problems.push(`${name} ${JSON.stringify(text)} is not a whole number`);
    return 0;
  }
}
