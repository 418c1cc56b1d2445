/** Plans the removal of `pki.adopted` settings, and guards stricter client certificate checks. */

import { suggestedApplyCommand } from '../../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { rerunCommandWithoutDryRun } from '../../../../base/advice/suggested-commands.js';
import { refuseHarm, type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import { disconnectOverride } from '../../../../cluster/patroni/plan/conflicts.js';
import type { Topology } from '../../../../store/topology/read.js';
import type { TopologyFile } from '../../../../store/topology/schema/schema.js';
import type { RestartFacts } from '../../../rolling/plan/check-restarts.js';

export interface PkiHardeningPlan {
  /** The nodes that get new certificates or new CA bundles. */
  readonly nodes: readonly string[];
  readonly replacesCertificates: boolean;
  /** The previous CAs to stop trusting, which requires a restart of every member. */
  readonly drops: readonly ('etcd' | 'peer')[];
}

type Pki = Pick<Topology, 'pki'>;

const switches = ['keepCertificates', 'trustPeerCa', 'trustClientCa'] as const;

interface HardeningRequest {
  readonly file: string;
  /** Whether the same run adds or removes nodes. */
  readonly changesNodes: boolean;
  /** The members that are in the cluster. */
  readonly nodes: readonly string[];
}

/** Returns undefined if no setting is removed. Throws Failure if the change is impossible. */
export function planPkiHardening(
  stored: Pki,
  target: Pki,
  { file, changesNodes, nodes }: HardeningRequest,
  live: Pick<RestartFacts, 'unreachable'>,
): PkiHardeningPlan | undefined {
  const removed = onlyIn(stored, target);
  if (removed.length === 0) return undefined;
  if (target.pki.adopted?.keepCertificates)
    throw new Failure({
      exit: 'refused',
      what: `${file} removes pki.adopted.${removed[0]}, but the nodes keep certificates from that CA`,
      ...refusalAdvice.removeSetting({ setting: 'pki.adopted.keepCertificates' }),
    });
  if (changesNodes) refuseHardeningWithMemberChange(stored, target, file);
  // A node that keeps its certificate or its CAs could no longer talk to the others.
  const unreachable = live.unreachable.find(({ nodeAddress: { name } }) => nodes.includes(name));
  if (unreachable !== undefined) throw unreachable.failure;
  return {
    nodes,
    replacesCertificates: removed.includes('keepCertificates'),
    drops: [
      ...(removed.includes('trustClientCa') ? (['etcd'] as const) : []),
      ...(removed.includes('trustPeerCa') ? (['peer'] as const) : []),
    ],
  };
}

export function describeHardeningSteps(hardening: PkiHardeningPlan | undefined): string[] {
  if (hardening === undefined) return [];
  const { nodes, replacesCertificates, drops } = hardening;
  return [
    ...(replacesCertificates ? [`install certificates with new keys on ${nodes.join(', ')}`] : []),
    ...drops.map((ca) => `stop trusting the previous ${ca === 'etcd' ? 'client' : 'peer'} CA (irreversible)`),
  ];
}

export function refuseAddedPkiSettings(stored: Pki, target: Pki, file: string): void {
  const [added] = onlyIn(target, stored);
  if (added !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `${file} sets pki.adopted.${added}, which only adopt take can set`,
      cause: 'the cluster was not adopted, or this hardening step is already complete',
      ...refusalAdvice.removeSetting({ setting: `pki.adopted.${added}` }),
    });
}

/** Call this if the run also changes the cluster's membership. */
export function refuseHardeningWithMemberChange(stored: Pki, target: Pki, file: string): void {
  if (onlyIn(stored, target).length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${file} changes pki.adopted while nodes are added, removed or readdressed`,
      next: `apply the pki.adopted change separately: ${suggestedApplyCommand()}`,
    });
}

function onlyIn(one: Pki, other: Pki) {
  return switches.filter((key) => one.pki.adopted?.[key] && !other.pki.adopted?.[key]);
}

/** Describes the applications that the removed settings lock out. `lacksKey` means that the previous CA cannot sign. */
export function rejectionsOf({ replacesCertificates, drops }: PkiHardeningPlan, lacksKey: boolean): string[] {
  return [
    ...(replacesCertificates && lacksKey
      ? ['applications that trust only the previous CA will reject the new server certificates']
      : []),
    ...(drops.includes('etcd')
      ? ['applications with a certificate from the previous client CA will be rejected']
      : []),
  ];
}

type Mode = TopologyFile['etcd']['clientCertificates'];

export interface ClientTrustFacts {
  readonly before: Mode;
  readonly after: Mode;
  /** The result of `rejectionsOf`. */
  readonly rejections: readonly string[];
  readonly isAuthEnabled: boolean;
  /** The addresses from which clients are connected now. */
  readonly clientHosts: readonly string[];
  /** The application certificates that are not revoked. */
  readonly issued: readonly { readonly name: string; readonly program?: string | undefined }[];
}

/** Refuses a change that is known to lock an application out. etcd does not report which certificate a client uses. */
export function guardClientTrust(facts: ClientTrustFacts, disconnectClients: boolean): Warning[] {
  const { before, after, rejections, clientHosts, issued } = facts;
  const override = disconnectOverride(disconnectClients, 'locks them out');
  const warnings = clientCertificateWarnings(before, after, clientHosts);
  const apiServers = issued.filter(({ program }) => program === 'kube-apiserver');
  if (before === undefined && after !== undefined && facts.isAuthEnabled && apiServers.length > 0) {
    const harm = {
      what: `with etcd.clientCertificates: ${after}, etcd denies kube-apiserver, which cannot send a password`,
      where: [...new Set(apiServers.map(({ name }) => `the certificate ${name} is for kube-apiserver`))],
      ...refusalAdvice.removeSetting({ setting: 'etcd.clientCertificates' }),
    };
    warnings.push(refuseHarm(harm, override));
  }
  if (rejections.length === 0) return warnings;
  const connected = `clients are connected from: ${clientHosts.join(', ') || 'none'}`;
  const { next } = refusalAdvice.newClientFiles();
  if (clientHosts.length > 0 && issued.length === 0) {
    const harm = {
      what: 'no application has been issued files from the new CA',
      where: [...rejections, connected],
      next: `${next}\nthen: ${rerunCommandWithoutDryRun()}`,
    };
    return [...warnings, refuseHarm(harm, override)];
  }
  const names = [...new Set(issued.map(({ name }) => name))].join(', ') || 'none';
  return [
    ...warnings,
    ...rejections.map((text) => warning('unknown', text)),
    warning('unknown', `${connected}; new files were issued for: ${names}\nfirst: ${next}`),
  ];
}

/** Describes which clients a change of `etcd.clientCertificates` may disconnect. */
export function clientCertificateWarnings(
  before: Mode,
  after: Mode,
  clientHosts: readonly string[],
): Warning[] {
  if (before === after) return [];
  const effects = [
    before === 'ignore' && 'clients without a certificate from a trusted CA will be rejected',
    after === 'ignore' && 'clients will no longer need a certificate, and revocation will have no effect',
    after === undefined &&
      'while authentication is enabled, JSON gateway clients such as Patroni will get HTTP 400 if their certificate has a common name; first deploy one from "certs client NAME --no-cn"',
    after === undefined &&
      'while authentication is enabled, a trusted certificate whose common name is an etcd user, such as root, will act as that user without a password',
    before === undefined &&
      'while authentication is enabled, clients that send no password, such as kube-apiserver, will be denied',
    clientHosts.length > 0 && `check the clients that are connected from ${clientHosts.join(', ')}`,
  ];
  return effects.flatMap((effect) =>
    effect === false ? [] : [warning('requested', `etcd.clientCertificates: ${effect}`)],
  );
}
