/** `coordinator data list` and `data get`. */
import type { KeyMetadata } from '@etcd-agent/etcd';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView, OutputFormat } from '../../../base/view.js';
import { readEarlierKey } from '../../../operations/data/history/read-earlier-key.js';
import { decodeUtf8, formatKey, parseEscapedKey } from '../../../operations/data/keys/key-text.js';
import { countKeys, type KeyListing, listKeys, readKey } from '../../../operations/data/keys/list-keys.js';
import type { KeyGroupCounter } from '../../../operations/data/keys/plan/group-counts.js';
import type { CliOptions } from '../../definitions/index.js';
import { stdoutDrained, writeStdout } from '../../output/streams.js';
import { renderTable } from '../../output/table.js';

export async function dataListHandler(
  context: CommandContext,
  { prefix = '', depth, keys, format }: CliOptions<'data list'>,
): Promise<CommandView> {
  if (!keys) {
    const counted = await countKeys(context, parseEscapedKey(prefix), depth);
    return countsView(prefix, counted.groups, counted, compactionNotes(counted));
  }
  const request = { prefix: parseEscapedKey(prefix), withLeases: format !== 'table' };
  const listing = await listKeys(context, request, (page) => print(page, format));
  return { document: undefined, table: undefined, notes: compactionNotes(listing) };
}

function compactionNotes({ changed }: KeyListing): string[] {
  return changed
    ? ['history was compacted during the listing, so later keys were read at a newer revision']
    : [];
}

function countsView(
  prefix: string,
  groups: KeyGroupCounter,
  listing: KeyListing,
  notes: readonly string[],
): CommandView {
  const { total, revision } = listing;
  const rows = groups.groups.map(({ group, keys }) => ({ group: formatKey(group), keys }));
  const prefixes = groups.prefixes.map(({ group, keys }) => ({ prefix: formatKey(group), keys }));
  const beyond = groups.beyondGroups;
  return {
    document: {
      kind: 'KeyCounts',
      prefix,
      revision,
      total,
      groups: rows,
      prefixes,
      keysBeyondGroups: beyond,
    },
    table: renderTable(
      ['KEYS', 'PREFIX'],
      [...prefixes.map((row) => [String(row.keys), row.prefix]), [String(total), '(all)']],
    ),
    notes: [
      `revision ${revision}`,
      ...notes,
      ...(beyond === 0
        ? []
        : [
            `${beyond} more keys are not shown because the output is limited to ${rows.length} groups; lower --depth to get fewer groups`,
          ]),
    ],
  };
}

/** Prints one key per line, respecting backpressure on stdout. */
async function print(keys: readonly KeyMetadata[], format: OutputFormat): Promise<void> {
  const lines = keys.map((facts) => {
    if (format === 'table') return formatKey(facts.key);
    return JSON.stringify(keyMetadataView(facts));
  });
  const head = format === 'yaml' ? '- ' : '';
  const text = lines.map((line) => `${head}${line}\n`).join('');
  if (!writeStdout(text)) await stdoutDrained();
}

/** Prints a key's raw value. JSON and YAML output also include the key's revisions. */
export async function dataGetHandler(
  context: CommandContext,
  { key, format, ...source }: CliOptions<'data get'>,
): Promise<CommandView> {
  const isCurrent = (source.revision ?? source.until ?? source.from) === undefined;
  const { value, revision, ...facts } = isCurrent
    ? await readKey(context, key)
    : await readEarlierKey(context, key, source);
  if (format === 'table') {
    if (!process.stdout.write(value)) await stdoutDrained();
    return { document: undefined, table: undefined };
  }
  const readable = decodeUtf8(value);
  return {
    document: {
      kind: 'KeyValue',
      ...keyMetadataView(facts),
      revision,
      bytes: value.length,
      valueBase64: Buffer.from(value).toString('base64'),
      ...(readable === undefined ? {} : { value: readable }),
    },
    table: undefined,
  };
}

function keyMetadataView({
  key,
  createRevision,
  modRevision,
  version,
  lease,
}: Pick<KeyMetadata, 'key'> & Partial<KeyMetadata>) {
  return { key: formatKey(key), createRevision, modRevision, version, lease };
}
