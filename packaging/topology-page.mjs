// docs/reference/topology.md, made of the topology's schema. A test compares the two; `npx vitest run --project unit packaging -u` writes the page.

/**
 * @param {object} schema as JSON schema
 * @param {(key: string) => string} later how a key is changed once the cluster runs
 */
export function topologyPage(schema, later) {
  const rows = keysOf(schema, '', true);
  return `${[
    '# The topology: cluster.yaml',
    'This page lists every key in the topology file, which describes one cluster.',
    '    coordinator template 10.0.0.1 10.0.0.2 10.0.0.3 --name prod > cluster.yaml   # without addresses: an annotated example\n    coordinator apply -f cluster.yaml',
    'Unknown keys are rejected. To validate the file in an editor, use the JSON schema from `coordinator template --schema`.',
    'The last column shows whether `apply` can change a value in a running cluster, and whether that takes a rolling *restart* or an *upgrade*. Until the bootstrap has finished, `coordinator apply -f cluster.yaml --no-converge` accepts changes to any key except `name` and most of `pki`.',
    [
      '| Key | Default | Values | Description | Changeable |',
      '|---|---|---|---|---|',
      ...rows.map((row) => tableRow(row, descriptionOf(row, rows), later(row.key))),
    ].join('\n'),
    '## Spellings',
    [
      '| Kind | Examples | Notes |',
      '|---|---|---|',
      '| Size | `8GiB`, `8Gi`, `512 MiB`, `1.5MiB`, `8GB` | `GiB` and `Gi` are powers of 1024, and `GB` is a power of 1000. `8G` is ambiguous and is rejected. A plain number is in bytes |',
      '| Duration | `250ms`, `2.5s`, `1h30m`, `365d`, `6 hours` | The units are `ms`, `s`, `m` (minutes), `h` and `d`. A unit is required unless the table above describes a plain number. A lifetime or retention period whose minutes look like months is refused; write it in seconds |',
      '| Number | `1000`, `"1000"`, `1_000`, `"1,000"`, `50%` | `%` is allowed only for a percentage |',
      '| Boolean | `true`, `"true"`, `yes`, `on`, `false`, `no`, `off` | |',
      '| Key or fixed word | `dataDir`, `data-dir`, `watch`, `Watch` | Letter case, dashes and underscores are ignored |',
      '| Day and time | `sat`, `Saturday`, `04:00`, `4:00`, `4 am` | |',
      '| List | `[a, b]`, `a, b`, `a` | A `signer` with arguments needs the brackets |',
      '| Path | `/mnt/wal`, `/mnt/wal/` | |',
      '| Option name | `max-txn-ops`, `--max-txn-ops`, `ETCD_MAX_TXN_OPS` | Each option can appear only once. Its value is passed to etcd as written, and a list is joined with commas |',
    ].join('\n'),
    'For `apply`, another spelling of the same value is not a change. The coordinator stores the topology in the standard spelling, which is the one that the JSON schema accepts. Only the coordinator checks the range of a value that has a unit and the rules that involve several keys.',
  ].join('\n\n')}\n`;
}

function keysOf(schema, prefix, isRequired) {
  const { properties, items, required = [] } = schema;
  if (properties !== undefined)
    return Object.entries(properties).flatMap(([name, each]) =>
      keysOf(each, prefix === '' ? name : `${prefix}.${name}`, isRequired && required.includes(name)),
    );
  if (items?.properties !== undefined && items.properties.name !== undefined)
    return keysOf(items, `${prefix}[]`, isRequired);
  return [{ key: prefix, isRequired, schema }];
}

/**
 * Refers to the first key with the same description, instead of repeating it.
 * @typedef {{ key: string, schema: { description?: string } }} Row
 * @param {Row} row
 * @param {Row[]} rows
 * @returns {string}
 */
function descriptionOf({ key, schema: { description } }, rows) {
  if (description === undefined) return '';
  const first = rows.find(({ schema }) => schema.description === description);
  return first.key === key ? description : `See \`${first.key}\`.`;
}

function tableRow({ key, isRequired, schema }, description, later) {
  const { default: value = '' } = schema;
  const preset = String(value) === '' ? (isRequired ? 'required' : '') : `\`${value}\``;
  return `| \`${key}\` | ${preset} | ${valuesOf(schema)} | ${description.replaceAll('|', '\\|')} | ${later} |`;
}

function valuesOf(schema) {
  if (schema.range !== undefined) return schema.range;
  if (schema.enum !== undefined) return schema.enum.map((each) => `\`${each}\``).join(', ');
  if (schema.type === 'array') return `list, up to ${schema.maxItems}`;
  if (schema.type !== 'integer') return '';
  const { minimum, maximum } = schema;
  return maximum === Number.MAX_SAFE_INTEGER ? `${minimum} or more` : `${minimum} to ${maximum}`;
}
