/** Refuses valid topology values that are probably mistakes. The parser only warns, because a stored topology must open. */
import { formatYamlPath } from '@etcd-agent/strict-yaml';
import { monthsWarning } from '../../base/durations.js';
import { harmfulFindings, topologyFailure } from './check.js';
import type { PkiSettings } from './schema/pki-settings.js';
import type { TopologyFile } from './schema/schema.js';

type Topology = TopologyFile & { readonly pkiSettings: PkiSettings };

/**
 * Throws Failure if `topology` introduces a value that is probably a mistake and would cost backups or availability.
 * A value that `stored` already has stays a warning, so that it blocks no other change.
 */
export function refuseNewHazards(file: string, topology: Topology, stored?: Topology): void {
  const known = new Set(stored && hazardsOf(stored).map(({ path, message }) => `${path} ${message}`));
  const added = hazardsOf(topology).filter(({ path, message }) => !known.has(`${path} ${message}`));
  if (added.length > 0)
    throw topologyFailure(
      file,
      added.map((problem) => ({ where: file, ...problem })),
    );
}

function hazardsOf(topology: Topology): { readonly path: string; readonly message: string }[] {
  const findings = harmfulFindings(topology).map(({ path, message }) => ({
    path: formatYamlPath(path),
    message,
  }));
  const months = Object.entries(longDurations(topology, topology.pkiSettings)).flatMap(([path, duration]) => {
    const message = monthsWarning(duration);
    if (message === undefined) return [];
    return [{ path, message: `${message}; for minutes, use ${Number.parseInt(duration!, 10) * 60}s` }];
  });
  return [...findings, ...months];
}

/** The durations that are normally days or more. Minutes are an ordinary value for all others. */
export function longDurations({ snapshots, healing }: TopologyFile, { leaf, ca }: PkiSettings) {
  return {
    'pki.expiry': leaf.expiry,
    'pki.caExpiry': ca.expiry,
    'snapshots.maxAge': snapshots?.maxAge,
    'healing.quarantine': healing.quarantine,
  };
}
