/**
 * Evaluates the preflight checks against the host information collected by the agents. Every check runs for every node,
 * so the operator sees all problems at once. This module has no side effects.
 */

import {
  checkDataDir,
  checkEnvironment,
  checkEtcdAccount,
  checkEtcdBinary,
  checkEtcdOptions,
  checkEtcdVersion,
  checkSystemdUnit,
} from './check-etcd.js';
import { checkClockSkew, checkDisk, checkMemory, checkSnapshotSupport } from './check-host.js';
import {
  checkAddress,
  checkDns,
  checkPlaintextPorts,
  checkPort,
  checkReachability,
  checkSourceAddress,
  hasOwnNameProblem,
} from './check-network.js';
import { checkHostSecurity } from './check-security.js';
import {
  type PreflightExpectation,
  type PreflightFinding,
  type PreflightReport,
  preflightFinding,
} from './findings.js';

interface PreflightOptions {
  /** The etcd binary is not checked on these nodes, because bootstrap will install etcd there. */
  readonly toInstall?: ReadonlyMap<string, string>;
  /**
   * True for a cluster that has never served. A problem that would later cost its quorum or its backups is then a
   * failure. Otherwise it is a warning, so that it delays no repair.
   */
  readonly isNewCluster?: boolean;
}

/** Returns the results of all preflight checks. */
export function evaluatePreflight(
  reports: readonly PreflightReport[],
  expected: PreflightExpectation | undefined,
  { toInstall = new Map(), isNewCluster = false }: PreflightOptions = {},
): PreflightFinding[] {
  const stays = reports.filter(({ nodeAddress }) => !toInstall.has(nodeAddress.name));
  return reports.flatMap((report) => [
    checkClockSkew(report),
    ...(stays.includes(report)
      ? [
          checkEtcdBinary(report),
          checkEtcdVersion(report, stays, expected),
          ...checkEtcdOptions(report),
          checkSystemdUnit(report, expected),
          checkEtcdAccount(report),
        ]
      : [
          preflightFinding(
            report.nodeAddress,
            'etcd',
            'ok',
            `bootstrap will ${toInstall.get(report.nodeAddress.name)}`,
          ),
          checkSystemdUnit(report, expected),
        ]),
    ...checkEnvironment(report),
    ...checkDns(report, reports),
    checkAddress(report),
    checkPort(report, 'client'),
    checkPort(report, 'peer'),
    ...checkPlaintextPorts(report),
    checkDataDir(report, expected),
    ...checkDisk(report),
    ...(report.wal ?? []),
    ...checkMemory(report),
    ...checkHostSecurity(report, reports, isNewCluster),
    // Skip the snapshot check if bootstrap has yet to install etcd. The check needs the restore tool that ships with
    // etcd.
    ...(stays.includes(report) ? checkSnapshotSupport(report, isNewCluster) : []),
    ...checkReachability(report, reports),
    ...(hasOwnNameProblem(report, reports) ? [] : [checkSourceAddress(report)]),
  ]);
}
