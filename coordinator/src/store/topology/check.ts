/** Cross-field topology checks that the schema cannot express. This module has no side effects. */
import type { YamlPath, YamlProblem } from '@etcd-agent/strict-yaml';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { canonicalAddress, isLoopback } from './addresses.js';
import { plaintextProblems } from './plaintext.js';
import type { TopologyFile } from './schema/schema.js';

export interface TopologyFinding {
  readonly severity: 'error' | 'warning';
  readonly path: YamlPath;
  readonly message: string;
}

/** Returns all errors, followed by all warnings. */
export function checkTopology(topology: TopologyFile): TopologyFinding[] {
  const findings = [
    ...duplicateNames(topology),
    ...duplicateListeners(topology),
    ...walDirConflicts(topology).map(({ path, message }) => error(path, message)),
    ...plaintextProblems(topology).map(({ path, message }) => error(path, message)),
    ...snapshotsInMember(topology),
    ...mixedLoopback(topology),
    ...partialPeerNetwork(topology),
    ...timing(topology),
    ...retentionInHours(topology),
    ...clientCertAuth(topology),
    ...pkiSources(topology),
    ...certifiedLoopback(topology),
    ...voterCount(topology),
  ];
  return findings.sort((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'));
}

export function topologyFailure(label: string, problems: readonly YamlProblem[]): Failure {
  const count = problems.length === 1 ? 'a problem' : `${problems.length} problems`;
  return new Failure({
    exit: 'usage',
    what: `${label} has ${count}`,
    where: problems.map(({ where, path, message }) => `${where}: ${path === '' ? '' : `${path} `}${message}`),
    ...refusalAdvice.topologyWrong({ file: label }),
  });
}

/** Returns the warnings that predict lost backups or a full database. */
export function harmfulFindings(topology: TopologyFile): TopologyFinding[] {
  return [...snapshotsInMember(topology), ...retentionInHours(topology)];
}

/** A plain number of four or more digits is probably meant as revisions. */
function retentionInHours({ etcd }: TopologyFile): TopologyFinding[] {
  const { autoCompactionMode, autoCompactionRetention: retention = '' } = etcd;
  if (autoCompactionMode !== 'periodic' || !/^[1-9]\d{3,}$/.test(retention)) return [];
  const message = `in periodic mode, ${retention} means ${retention} hours (${Math.round(Number(retention) / 24)} days) of history; add a unit, as in 8h, or set autoCompactionMode: revision`;
  return [{ severity: 'warning', path: ['etcd', 'autoCompactionRetention'], message }];
}

function duplicateNames({ nodes }: TopologyFile): TopologyFinding[] {
  return nodes.flatMap((node, index) => {
    const first = nodes.findIndex((other) => other.name === node.name);
    if (first === index) return [];
    return [error(['nodes', index, 'name'], `${node.name} is already the name of nodes[${first}]`)];
  });
}

// Reports port and data directory conflicts. Nodes may share an address, as in a local playground cluster, provided
// that they use different ports and data directories.
function duplicateListeners(topology: TopologyFile): TopologyFinding[] {
  const seen = new Map<string, { readonly index: number; readonly key: string }>();
  const findings: TopologyFinding[] = [];
  const dataDirs = new Map<string, string>();
  topology.nodes.forEach((node, index) => {
    const listeners = {
      agentPort: node.agentPort ?? topology.agent.port,
      clientPort: node.clientPort ?? topology.etcd.clientPort,
      peerPort: node.peerPort ?? topology.etcd.peerPort,
    };
    // Normalize the address before comparing it, because the same IPv6 address can be written in several ways.
    const host = canonicalAddress(node.address);
    const sameAddress = topology.nodes
      .slice(0, index)
      .find((other) => canonicalAddress(other.address) === host);
    let clashes = 0;
    for (const [key, port] of Object.entries(listeners)) {
      const isSeparate = key === 'peerPort' && node.peerAddress !== undefined;
      const listener = `${isSeparate ? canonicalAddress(node.peerAddress!) : host} port ${port}`;
      const owner = seen.get(listener);
      if (owner !== undefined) {
        clashes += 1;
        // If a node's default port conflicts with another node, do not report it here. Such conflicts are reported
        // below as a single "duplicate address" error.
        if (
          owner.index === index ||
          node[key as keyof typeof listeners] !== undefined ||
          sameAddress === undefined
        ) {
          const ownerName = topology.nodes[owner.index]!.name;
          const cause = isSeparate ? 'peerAddress' : key;
          findings.push(
            error(['nodes', index, cause], `${listener} is already in use as ${ownerName}'s ${owner.key}`),
          );
        }
      } else {
        seen.set(listener, { index, key });
      }
    }
    if (sameAddress !== undefined && clashes > 0) {
      const message = `${node.address} is already the address of ${sameAddress.name}, with the same ports`;
      findings.push(error(['nodes', index, 'address'], message));
    }
    const dataDir = `${host} ${node.dataDir ?? topology.etcd.dataDir}`;
    const holder = dataDirs.get(dataDir);
    if (holder !== undefined && clashes === 0) {
      findings.push(
        error(
          ['nodes', index],
          `uses the same data directory as ${holder} on the same host: set a different dataDir`,
        ),
      );
    }
    dataDirs.set(dataDir, node.name);
  });
  return findings;
}

function mixedLoopback({ nodes }: TopologyFile): TopologyFinding[] {
  const all = nodes.flatMap((node, index) =>
    (['address', 'peerAddress'] as const).flatMap((key) =>
      node[key] === undefined ? [] : [{ path: ['nodes', index, key], address: node[key] }],
    ),
  );
  const loopback = all.filter(({ address }) => isLoopback(address));
  if (loopback.length === all.length) return [];
  return loopback.map(({ path, address }) =>
    error(path, `${address} is a loopback address: the other hosts cannot reach it`),
  );
}

function partialPeerNetwork({ nodes }: TopologyFile): TopologyFinding[] {
  const without = nodes.filter(({ peerAddress }) => peerAddress === undefined).map(({ name }) => name);
  if (without.length === 0 || without.length === nodes.length) return [];
  const message = `has no peerAddress for ${without.join(', ')}, so some traffic between members uses the client network`;
  return [warning(['nodes'], message)];
}

// etcd refuses to start unless the election timeout is at least five times the heartbeat interval.
function timing({ etcd }: TopologyFile): TopologyFinding[] {
  if (etcd.electionTimeout >= 5 * etcd.heartbeatInterval) return [];
  const message = `${etcd.electionTimeout} ms is less than five heartbeat intervals of ${etcd.heartbeatInterval} ms: etcd would not start`;
  return [error(['etcd', 'electionTimeout'], message)];
}

function clientCertAuth({ etcd: { options, clientCertificates } }: TopologyFile): TopologyFinding[] {
  const written = options?.ETCD_CLIENT_CERT_AUTH;
  if (written === undefined || written === String(clientCertificates === undefined)) return [];
  const message = `sets client-cert-auth to ${written}, which contradicts etcd.clientCertificates: ${clientCertificates ?? 'identify'}`;
  return [error(['etcd', 'options'], message)];
}

function pkiSources({ pki }: TopologyFile): TopologyFinding[] {
  const findings: TopologyFinding[] = [];
  if ((pki.csr ?? pki.caCsr) !== undefined && (pki.key ?? pki.names) !== undefined) {
    const key = pki.key !== undefined ? 'key' : 'names';
    findings.push(error(['pki', key], 'is also set by the referenced cfssl files: use one or the other'));
  }
  if (pki.config !== undefined && pki.expiry !== undefined) {
    findings.push(
      error(['pki', 'expiry'], 'is also set by the cfssl signing policy in pki.config: use one or the other'),
    );
  }
  return findings;
}

function certifiedLoopback({ pki, etcd, nodes }: TopologyFile): TopologyFinding[] {
  const isOmitted = pki.defaultHosts?.includes('127.0.0.1') === false;
  const listens = nodes.some((node) => (node.listenClient ?? etcd.listenClient)?.includes('127.0.0.1'));
  const message =
    'omits 127.0.0.1, but the address is kept in the server certificates because listenClient includes it';
  return isOmitted && listens ? [warning(['pki', 'defaultHosts'], message)] : [];
}

function voterCount({ nodes }: TopologyFile): TopologyFinding[] {
  const n = nodes.length;
  if (n === 1)
    return [
      warning(['nodes'], 'lists a single host, so the cluster is unavailable whenever that host is down'),
    ];
  if (n % 2 === 1) return [];
  const message = `lists ${n} hosts, which survive no more failures than ${n - 1} would: use an odd number`;
  return [warning(['nodes'], message)];
}

function error(path: YamlPath, message: string): TopologyFinding {
  return { severity: 'error', path, message };
}

function warning(path: YamlPath, message: string): TopologyFinding {
  return { severity: 'warning', path, message };
}

/** Finds `walDir` settings that overlap another directory on the same host. */
export function walDirConflicts({ nodes, etcd }: TopologyFile): { path: YamlPath; message: string }[] {
  const resolved = nodes.map((node) => ({
    name: node.name,
    host: canonicalAddress(node.address),
    dataDir: node.dataDir ?? etcd.dataDir,
    walDir: node.walDir ?? etcd.walDir,
  }));
  const conflicts = resolved.flatMap(({ host, walDir }, index) => {
    if (walDir === undefined) return [];
    const path = nodes[index]!.walDir === undefined ? ['etcd', 'walDir'] : ['nodes', index, 'walDir'];
    const owner = resolved.find((other) => other.host === host && overlaps(walDir, other.dataDir));
    if (owner !== undefined)
      return [
        { path, message: `overlaps the data directory ${owner.dataDir}: use a directory on a separate disk` },
      ];
    const sharer = resolved.slice(0, index).find((other) => other.host === host && other.walDir === walDir);
    return sharer === undefined
      ? []
      : [
          {
            path,
            message: `is also the WAL directory of ${sharer.name} on the same host: set a different walDir`,
          },
        ];
  });
  // Report a conflict in the cluster-wide key once, not once for each node.
  return [...new Map(conflicts.map((each) => [each.path.join(), each])).values()];
}

/** This is only a warning, because a stored topology must stay readable. */
function snapshotsInMember({ nodes, etcd, snapshots }: TopologyFile): TopologyFinding[] {
  const member = nodes
    .map((node) => `${node.dataDir ?? etcd.dataDir}/member`)
    .find((path) => `${snapshots?.dir}/`.startsWith(`${path}/`));
  if (member === undefined) return [];
  const message = `is inside ${member}, so every repair or restore moves the backups into a quarantine: use another directory`;
  return [warning(['snapshots', 'dir'], message)];
}

function overlaps(a: string, b: string): boolean {
  return `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);
}
