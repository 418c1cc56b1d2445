/**
 * Pure functions that evaluate the preflight checks for etcd's binary, version, systemd unit, user account and data
 * directory.
 */

import {
  checkVersionSupport,
  cipherSuitesOption,
  compareVersions,
  isOlderMinor,
  leaseRevocationFixedIn,
  minorOf,
  offersTripleDes,
  parseEtcdVersion,
  skipsMinor,
} from '@etcd-agent/etcd';
import { moveDataAsideCommand } from '@etcd-agent/protocol';
import type { AdviceContext } from '../../base/advice/advice.js';
import {
  changeThenApplyAdvice,
  editTopologyAdvice,
  keepClusterAdvice,
  refusalAdvice,
  stopOtherEtcdAdvice,
} from '../../base/advice/refusals.js';
import { coordinator, formatStoredCommand } from '../../base/advice/suggested-commands.js';
import type { Remedy } from '../../base/failure.js';
import type { Topology } from '../../store/topology/read.js';
import { newestVersion } from '../agents/plan/versions.js';
import { dataDirUnreadableAdvice, directoryInaccessibleAdvice } from './advice.js';
import {
  type PreflightExpectation,
  type PreflightFinding,
  type PreflightReport,
  preflightFinding,
} from './findings.js';

export function checkEtcdBinary({ nodeAddress, facts: { etcd } }: PreflightReport): PreflightFinding {
  switch (etcd.kind) {
    case 'found':
      return preflightFinding(nodeAddress, 'etcd', 'ok', `${etcd.path} ${etcd.version}`);
    case 'missing':
      return preflightFinding(
        nodeAddress,
        'etcd',
        'fail',
        `${etcd.path} does not exist`,
        refusalAdvice.noEtcd(),
      );
    case 'broken':
      return preflightFinding(
        nodeAddress,
        'etcd',
        'fail',
        etcd.why,
        refusalAdvice.etcdBroken({ node: nodeAddress.name, path: etcd.path }),
      );
  }
}

// A new cluster needs the same etcd version on every node. Otherwise, the cluster would silently run at the oldest
// member's version. An existing cluster may have mixed versions during a rolling upgrade.
export function checkEtcdVersion(
  { nodeAddress, facts }: PreflightReport,
  reports: readonly PreflightReport[],
  expected: PreflightExpectation | undefined,
): PreflightFinding {
  const check = 'etcd-version';
  if (facts.etcd.kind !== 'found')
    return preflightFinding(
      nodeAddress,
      check,
      'fail',
      'cannot determine the version without a working etcd binary',
      {
        next: 'see the result of the "etcd" check',
      },
    );
  const version = parseEtcdVersion(facts.etcd.version)!;
  const verdict = checkVersionSupport(version);
  if (verdict.kind === 'refuse')
    return preflightFinding(nodeAddress, check, 'fail', verdict.why, refusalAdvice.etcdVersionsDiffer());
  const recorded = expected === undefined ? undefined : parseEtcdVersion(expected.etcdVersion);
  if (recorded !== undefined && isOlderMinor(version, recorded))
    return preflightFinding(
      nodeAddress,
      check,
      'fail',
      `${version.text}, but the members of this cluster run ${minorOf(recorded)} or newer`,
      { next: `install etcd ${minorOf(recorded)} or newer` },
    );
  if (recorded !== undefined && expected?.completedAt !== undefined && skipsMinor(recorded, version))
    return preflightFinding(
      nodeAddress,
      check,
      'fail',
      `${version.text} is installed, but the members run ${recorded.text}; the agent will not start etcd because this upgrade skips a minor version`,
      {
        next: `before the host reboots or etcd restarts, install etcd ${recorded.major}.${recorded.minor + 1}, and keep the package manager from upgrading it (apt-mark hold, dnf versionlock)`,
      },
    );
  const others = reports.flatMap(({ facts: { etcd }, nodeAddress: other }) => {
    const found = etcd.kind === 'found' ? parseEtcdVersion(etcd.version)! : version;
    return compareVersions(found, version) === 0 ? [] : [{ name: other.name, found }];
  });
  const newest = newestVersion([version, ...others.map(({ found }) => found)])!;
  const differs = `${version.text}, but ${others.map(({ name, found }) => `${name} has ${found.text}`).join(', ')}`;
  if (others.length > 0 && expected?.completedAt === undefined)
    return preflightFinding(nodeAddress, check, 'fail', differs, refusalAdvice.etcdVersionsDiffer());
  if (compareVersions(version, newest) < 0)
    return preflightFinding(nodeAddress, check, 'warn', differs, {
      next: `an etcd upgrade is in progress: once all members are healthy, upgrade this node to ${newest.text} too`,
    });
  return verdict.kind === 'warn'
    ? preflightFinding(
        nodeAddress,
        check,
        'warn',
        verdict.why,
        expected?.completedAt === undefined
          ? { next: 'try this etcd version on a test cluster, or install a tested version' }
          : { next: `keep a verified snapshot: ${coordinator()} snapshot save --verify` },
      )
    : preflightFinding(nodeAddress, check, 'ok', version.text);
}

/** Only `check` reports this, because it is no reason to reconsider a change. A single member has no successor. */
export function checkLeaseRevocation(
  { nodeAddress, facts: { etcd } }: PreflightReport,
  nodeCount: number,
): PreflightFinding[] {
  const version = etcd.kind === 'found' ? parseEtcdVersion(etcd.version) : undefined;
  if (version === undefined || nodeCount === 1) return [];
  const fixed = leaseRevocationFixedIn(version);
  if (fixed === undefined) return [];
  const message = `etcd ${version.text} can revoke renewed leases if the leader's disk stalls`;
  return [
    preflightFinding(nodeAddress, 'etcd-leases', 'warn', message, {
      next: `if applications use leases for locks or elections, use etcd ${fixed} or a later patch release`,
    }),
  ];
}

/** Judges by version, because etcd would log a probe that it rejects, and `status` would report that. */
export function checkCipherSuites(
  { nodeAddress, facts: { etcd } }: PreflightReport,
  { etcd: { options }, pkiSettings }: Topology,
): PreflightFinding[] {
  const version = etcd.kind === 'found' ? parseEtcdVersion(etcd.version) : undefined;
  const isRestricted =
    options?.[cipherSuitesOption] !== undefined || options?.ETCD_TLS_MIN_VERSION === 'TLS1.3';
  if (version === undefined || !offersTripleDes(version) || isRestricted) return [];
  if (pkiSettings.leaf.key.algo !== 'rsa') return [];
  const suites = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384';
  return [
    preflightFinding(
      nodeAddress,
      'ciphers',
      'warn',
      `etcd ${version.text} accepts 3DES, which security scanners report`,
      {
        next: editTopologyAdvice(`set cipher-suites: [${suites}] in etcd.options`),
      },
    ),
  ];
}

/** Returns a failed check for each problem that etcd found in `etcd.options`. */
export function checkEtcdOptions({ nodeAddress, optionProblems = [] }: PreflightReport): PreflightFinding[] {
  return optionProblems.map((problem) =>
    preflightFinding(nodeAddress, 'etcd-options', 'fail', problem, {
      next: 'correct etcd.options; run etcd --help on a host to list the supported options',
    }),
  );
}

function runsOtherEtcd({ manager, unit: { style }, state }: PreflightReport['facts']['service']): boolean {
  return (
    manager === 'systemd' && style !== 'ours' && ['active', 'activating', 'restarting'].includes(state.kind)
  );
}

export function checkSystemdUnit(
  { nodeAddress, facts: { service } }: PreflightReport,
  expected: PreflightExpectation | undefined,
): PreflightFinding {
  const { unit: found } = service;
  const message = found.detail === '' ? found.style : `${service.manager}: ${found.detail}`;
  // Fail if an unmanaged etcd is already running (the Debian package, for example, starts one on installation). That
  // instance would continue to occupy etcd.service with its own data and configuration, so our member would never
  // start.
  if (runsOtherEtcd(service)) {
    const advice = expected === undefined ? otherEtcdRunsBeforeBootstrapAdvice : refusalAdvice.otherEtcdRuns;
    return preflightFinding(
      nodeAddress,
      'unit',
      'fail',
      `etcd.service is already running but does not belong to this cluster (${found.detail})`,
      advice({ node: nodeAddress.name }),
    );
  }
  switch (found.style) {
    case 'none':
    case 'environment':
    case 'ours':
      return preflightFinding(nodeAddress, 'unit', 'ok', message);
    case 'flags':
      return preflightFinding(
        nodeAddress,
        'unit',
        'warn',
        `${message}; the etcd-agent drop-in replaces the unit's command line`,
        settingsIgnoredAdvice(),
      );
    case 'configFile':
      return preflightFinding(
        nodeAddress,
        'unit',
        'warn',
        `${message}; the etcd-agent drop-in replaces the unit's command line, and etcd will no longer read that file`,
        settingsIgnoredAdvice(),
      );
    case 'unknown':
      return preflightFinding(nodeAddress, 'unit', 'fail', message, {
        next: `on ${nodeAddress.name}: systemctl status etcd; systemctl unmask etcd`,
      });
  }
}

/** Reports host environment variables that the agent overrides, and proxy settings that etcd will not use. */
export function checkEnvironment({ nodeAddress, facts }: PreflightReport): PreflightFinding[] {
  const check = 'environment';
  const { proxies, overridden } = facts.environment;
  if (overridden.length > 0) {
    const files = [...new Set(overridden.map(({ file }) => file))];
    const named = files.map((each) => {
      const names = overridden.filter(({ file }) => file === each).map(({ name }) => name);
      return `${names.join(', ')} in ${each}`;
    });
    return [
      preflightFinding(
        nodeAddress,
        check,
        'warn',
        `the agent's configuration overrides ${named.join('; ')}; other variables still apply`,
        settingsIgnoredAdvice(),
      ),
    ];
  }
  if (proxies.length === 0) return [];
  return [
    preflightFinding(nodeAddress, check, 'ok', `etcd does not use the proxy set by ${proxies.join(', ')}`),
  ];
}

export function checkEtcdAccount({
  nodeAddress,
  facts: { account: found },
}: PreflightReport): PreflightFinding {
  switch (found.kind) {
    case 'present':
      if (found.closed !== undefined)
        return preflightFinding(
          nodeAddress,
          'account',
          'fail',
          `user ${found.name} cannot access ${found.closed}, which etcd requires`,
          directoryInaccessibleAdvice({ node: nodeAddress.name, path: found.closed }),
        );
      return preflightFinding(nodeAddress, 'account', 'ok', `${found.name} (${found.uid})`);
    case 'notUsed':
      return preflightFinding(nodeAddress, 'account', 'ok', "etcd runs as the agent's own user");
    case 'missing':
      return preflightFinding(nodeAddress, 'account', 'fail', `user ${found.name} does not exist`, {
        next: `on ${nodeAddress.name}: useradd --system --user-group etcd; or set etcdUser in agent.yaml`,
      });
  }
}

export function checkDataDir(
  { nodeAddress, facts: { dataDir: found, service } }: PreflightReport,
  expected: PreflightExpectation | undefined,
): PreflightFinding {
  const check = 'data-dir';
  const where = { node: nodeAddress.name, dataDir: nodeAddress.dataDir };
  // A restore assigns the new IDs first, so the live data looks foreign until the restore moves it aside.
  const resume = expected?.underWay && {
    next: `${formatStoredCommand(expected.underWay.command)}   # this operation is unfinished; do not move the data`,
  };
  switch (found.kind) {
    case 'missing':
    case 'empty':
      return preflightFinding(
        nodeAddress,
        check,
        'ok',
        `${nodeAddress.dataDir} ${found.kind === 'missing' ? 'does not exist yet' : 'is empty'}`,
      );
    case 'ours': {
      const same = expected !== undefined && found.bootstrapId === expected.bootstrapId;
      // A node that retired before a restore moves its data aside when it is added again.
      const isJoining = expected?.replaces?.some(({ node }) => node === nodeAddress.name);
      const isPrevious = expected?.previous?.some(({ bootstrapId }) => bootstrapId === found.bootstrapId);
      if (same || (isJoining && isPrevious))
        return preflightFinding(nodeAddress, check, 'ok', `${nodeAddress.dataDir} belongs to this cluster`);
      return preflightFinding(
        nodeAddress,
        check,
        'fail',
        `${nodeAddress.dataDir} contains data from a different bootstrap (${found.bootstrapId ?? 'unknown'})`,
        resume ?? otherBootstrapAdvice(where, expected),
      );
    }
    case 'foreign':
      return preflightFinding(
        nodeAddress,
        check,
        'fail',
        `${nodeAddress.dataDir}: ${found.why}`,
        resume ?? (runsOtherEtcd(service) ? dataInUseAdvice(where) : refusalAdvice.foreignData(where)),
      );
    case 'unknown':
      return preflightFinding(
        nodeAddress,
        check,
        'fail',
        `${nodeAddress.dataDir}: ${found.why}`,
        dataDirUnreadableAdvice(where),
      );
  }
}

function otherBootstrapAdvice(where: AdviceContext, expected: PreflightExpectation | undefined): Remedy {
  if (expected === undefined) return refusalAdvice.otherState();
  if (expected.completedAt !== undefined) return refusalAdvice.memberUnhealthy(where);
  return { next: `${coordinator()} bootstrap --reset   # moves the data aside` };
}

function dataInUseAdvice({ node, dataDir }: AdviceContext): Remedy {
  return {
    next: `only if that etcd is no longer needed, and after you have stopped it, on ${node}: ${moveDataAsideCommand(dataDir ?? 'DATADIR')}`,
  };
}

function otherEtcdRunsBeforeBootstrapAdvice({ node }: AdviceContext): Remedy {
  return { next: `${keepClusterAdvice()}\n${stopOtherEtcdAdvice(node)}` };
}

function settingsIgnoredAdvice(): Remedy {
  return {
    next: changeThenApplyAdvice(
      'before bootstrapping, copy any etcd settings you need into the topology file',
    ),
  };
}
