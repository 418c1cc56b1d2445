/**
 * Patroni and Stolon act on their keys at once, and an outdated one can lose committed rows. Like a restore of the whole
 * cluster, `data restore` keeps their current values, omits Patroni's election keys and pauses a restored configuration.
 */
import { controlsPostgres, decodeLatin1, formatKey, isStolonKey, patroniPrefix } from '@etcd-agent/etcd';
import { electionKeys, pausedConfig } from '../../recovery/locks/plan/patroni.js';
import { isWritten, type SourceAndLiveKey } from './plan/restore-plan.js';

/** Returns the values of a key in the cluster and in the source. */
type ReadValues = (key: Uint8Array) => Promise<readonly Uint8Array[]>;

export class PostgresKeys {
  /** The printable prefixes of the Patroni clusters whose configuration was missing, and is written with a pause. */
  readonly paused = new Set<string>();
  private readonly confirmed = new Map<string, boolean>();

  constructor(private readonly readValues: ReadValues) {}

  async protect(pair: SourceAndLiveKey): Promise<SourceAndLiveKey> {
    const { source, live } = pair;
    if (source === undefined || !isWritten(pair, true)) return pair;
    const key = decodeLatin1(source.key);
    if (![source, live].some((each) => each && controlsPostgres(key, each.value))) return pair;
    const kept = { ...pair, controlsPostgres: true } as const;
    if (isStolonKey(key)) return live === undefined ? pair : kept;
    const prefix = key.slice(0, key.lastIndexOf('/') + 1);
    if (!(await this.isPatroni(prefix))) return pair;
    const name = key.slice(prefix.length);
    if (live !== undefined || electionKeys.includes(name)) return kept;
    const config = name === 'config' ? pausedConfig(decodeLatin1(source.value)) : undefined;
    if (config === undefined) return pair;
    this.paused.add(formatKey(Buffer.from(prefix, 'latin1')));
    return { ...pair, source: { ...source, value: Buffer.from(config, 'latin1') } };
  }

  /** Other applications have a `config` with the same fields, but no PostgreSQL system identifier next to it. */
  private async isPatroni(prefix: string): Promise<boolean> {
    const known = this.confirmed.get(prefix);
    if (known !== undefined) return known;
    const key = `${prefix}initialize`;
    const values = await this.readValues(Buffer.from(key, 'latin1'));
    const isPatroni = values.some((value) => patroniPrefix(key, decodeLatin1(value)) !== undefined);
    this.confirmed.set(prefix, isPatroni);
    return isPatroni;
  }
}
