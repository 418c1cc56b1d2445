/** Decides whether a source cluster can be migrated into this one, and lists what the migration does not carry over. */

import {
  type AuthSettings,
  authFixedIn,
  divergesWithAuth,
  type EtcdVersion,
  isOlderMinor,
  minorOf,
  type PatroniSearch,
} from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { unmanagedEtcdctlCommand } from '../../../../base/advice/adoption/unmanaged-etcdctl.js';
import { unmanagedNoSpaceAdvice } from '../../../../base/advice/adoption/unmanaged-no-space.js';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../../base/advice/retry.js';
import {
  coordinator,
  rerunCommand,
  rerunCommandWithFlag,
} from '../../../../base/advice/suggested-commands.js';
import { refuseHarm, type Warning, warning } from '../../../../base/advice/warning.js';
import type { Remedy } from '../../../../base/failure.js';
import { Failure } from '../../../../base/failure.js';
import { authDivergenceWarning } from '../../../../cluster/auth/plan/authentication.js';
import {
  patronictlCommands,
  summarizeClusters,
  withPatronictlHint,
} from '../../../../cluster/patroni/plan/patronictl.js';
import { pauseBeforeStopAdvice, stopPatroniSteps } from './move-patroni.js';

export interface MigrationSourceFacts {
  readonly endpoint: string;
  readonly clusterId: string;
  readonly version: EtcdVersion;
  readonly revision: string;
  readonly bytes: number;
  readonly alarms: readonly string[];
  readonly etcdctlVariables?: readonly string[] | undefined;
  /** The number of keys that each endpoint has at `revision`. */
  readonly counts: readonly { readonly endpoint: string; readonly keys: number }[];
  readonly v2Keys: number | 'unknown';
}

type SourceAccess = Pick<MigrationSourceFacts, 'endpoint' | 'etcdctlVariables'>;

export interface MigrationTargetFacts {
  readonly name: string;
  readonly version: EtcdVersion;
  readonly quotaBytes: number;
  readonly keys: number;
}

export type MigrationSourceChanges =
  /** `expiredKeys` counts the keys that were deleted with their leases. */
  | { readonly kind: 'stopped'; readonly expiredKeys: number }
  | { readonly kind: 'writing'; readonly evidence: string };

/** Whether the TLS files for the source also work on the target. `none` means that the source is used without them. */
export type CertificateReuse = 'accepted' | 'rejected' | 'none';

/** Throws Failure with every reason that is known before the snapshot is taken. */
export function requireMigratable(
  source: MigrationSourceFacts,
  target: MigrationTargetFacts,
  replace: boolean,
  isDryRun = false,
): void {
  const { alarms, counts, bytes, version, revision } = source;
  const problems: { readonly what: string; readonly next: string }[] = [];
  if (alarms.length > 0)
    problems.push({
      what: `the source has an active alarm: ${alarms.join(', ')}`,
      next: alarms.every((type) => type === 'NOSPACE')
        ? unmanagedNoSpaceAdvice({
            endpoints: [source.endpoint],
            isEveryMemberListed: false,
            variables: source.etcdctlVariables,
            revision,
          })
        : `fix the cause of the alarm, then run: ${sourceCommand(source, 'alarm disarm')}`,
    });
  if (new Set(counts.map(({ keys }) => keys)).size > 1)
    problems.push({
      what: `the source's members disagree at revision ${revision}: ${counts.map(({ endpoint, keys }) => `${endpoint} has ${keys} keys`).join(', ')}`,
      next: 'decide which member has the correct data, and list only that member in --endpoints',
    });
  if (isOlderMinor(target.version, version))
    problems.push({
      what: `the source runs etcd ${version.text}, but ${target.name} runs the older ${target.version.text}`,
      ...refusalAdvice.snapshotTooNew({ theirs: minorOf(version), ours: minorOf(target.version) }),
    });
  if (bytes >= target.quotaBytes)
    problems.push({
      what: `the source's database (${formatBytes(bytes)}) exceeds the quota of ${target.name} (${formatBytes(target.quotaBytes)})`,
      ...refusalAdvice.snapshotOverQuota({ bytes }),
    });
  if (target.keys > 0 && !replace)
    problems.push({
      what: `${target.name} already has ${keyCountText(target.keys)}; a migration replaces all keys and cannot merge them`,
      ...targetNotEmptyAdvice(isDryRun),
    });
  if (problems.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'cannot start the migration',
    where: problems.map(({ what }) => what),
    next: problems.map(({ next }) => next).join('\n'),
  });
}

/**
 * An idle Patroni only renews its lease, which is not a write. It must be paused all the same, or a replica that moves to
 * the target before its primary can promote itself.
 */
export function requireWritesStopped(changes: MigrationSourceChanges, patroni: PatroniSearch): void {
  const unpaused = patroni.clusters.filter(({ isPaused }) => !isPaused);
  if (changes.kind === 'stopped' && unpaused.length === 0) return;
  const where = changes.kind === 'writing' ? [changes.evidence] : [];
  if (unpaused.length > 0) {
    const names = summarizeClusters(unpaused.map(({ prefix }) => prefix));
    const ttl = Math.max(...unpaused.map(({ ttlSeconds }) => ttlSeconds));
    where.push(
      `Patroni is not paused in ${names}; if it has already exited, its lease expires within ${ttl} s`,
    );
  }
  throw new Failure({
    exit: 'refused',
    what:
      changes.kind === 'writing'
        ? 'clients are still writing to the source'
        : 'Patroni still uses the source',
    where,
    next: [
      ...withPatronictlHint(stopPatroniSteps(patroni)),
      ...(patroni.problem === null ? [] : [pauseBeforeStopAdvice]),
      `stop every application that writes to the source, then ${rerunAdvice}`,
    ].join('\n'),
  });
}

/**
 * Throws Failure if the source's authentication settings would lock out the operator or the agents.
 * `withoutCertificate` lists the nodes whose agents have no etcd client certificate, and so no user name.
 */
export function requireNoAuthLockout(
  { enabled, users }: AuthSettings,
  version: EtcdVersion,
  withoutCertificate: readonly string[],
  source: SourceAccess,
): void {
  if (!enabled) return;
  const refuse = (why: string, advice: Remedy) =>
    new Failure({ exit: 'refused', what: `the source has authentication enabled, but ${why}`, ...advice });
  if (!users.some(({ name, roles }) => name === 'root' && roles.includes('root')))
    throw refuse('no user root with the role root, which the operator and the agents need', {
      next: sourceCommand(source, 'user grant-role root root'),
    });
  if (withoutCertificate.length > 0)
    throw refuse(
      `the agents on ${withoutCertificate.join(', ')} have no client certificate`,
      refusalAdvice.agentsNameless(),
    );
  if (divergesWithAuth(version))
    throw refuse(
      authDivergenceWarning(version),
      refusalAdvice.upgradeForAuth({ version: authFixedIn(version)! }),
    );
}

/** A dry run refuses too, so that the operator finds out before the applications are stopped. */
export function checkV2Keys({ v2Keys }: Pick<MigrationSourceFacts, 'v2Keys'>, discardV2: boolean): Warning[] {
  if (v2Keys === 0) return [];
  const effect = 'v2 keys are not migrated, so applications that use the v2 API must switch to the v3 API';
  if (v2Keys === 'unknown')
    return [
      warning(
        'unknown',
        `the source's v2 store could not be read (check that the first endpoint is a client URL, not a peer URL); ${effect}`,
      ),
    ];
  const harm = {
    what: `the source has ${keyCountText(v2Keys)} in the v2 store; ${effect}`,
    next: `move those applications and delete their v2 keys (see docs/guides/harden.md#the-v2-api), then: ${rerunCommand()}`,
  };
  return [
    refuseHarm(harm, { flag: '--discard-v2', isGiven: discardV2, effect: 'leaves them on the source' }),
  ];
}

/** @param prefixes the Patroni clusters whose leader key on the target the migration replaces */
export function checkReplacedPatroni(prefixes: readonly string[], isAccepted: boolean): Warning[] {
  if (prefixes.length === 0) return [];
  const harm = {
    what: `Patroni cluster ${summarizeClusters(prefixes)} uses the target and loses its leader key, which can promote a replica`,
    next: withPatronictlHint([
      ...patronictlCommands('pause --wait', prefixes),
      'on every database host: systemctl stop patroni   # PostgreSQL keeps running while Patroni is paused',
      `when its leases have expired: ${rerunCommand()}`,
    ]).join('\n'),
  };
  return [
    refuseHarm(harm, { flag: '--force', isGiven: isAccepted, effect: 'replaces its keys while it runs' }),
  ];
}

export function keyCountText(keys: number): string {
  return `${keys} ${keys === 1 ? 'key' : 'keys'}`;
}

function targetNotEmptyAdvice(isDryRun = false): Remedy {
  return {
    next: [
      `to see these keys: ${coordinator()} data list`,
      isDryRun
        ? `to test a migration that replaces them: ${rerunCommandWithFlag('--replace', '--dry-run')}`
        : `if no application uses them, move them aside and replace them: ${rerunCommandWithFlag('--replace')}`,
    ].join('\n'),
  };
}

function sourceCommand({ endpoint, etcdctlVariables }: SourceAccess, args: string): string {
  return unmanagedEtcdctlCommand({ endpoints: [endpoint], etcdctlVariables }, args);
}
