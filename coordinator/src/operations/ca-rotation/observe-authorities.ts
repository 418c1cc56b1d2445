/** Reads the CAs in the state directory and collects the information needed to plan a rotation. */

import { pathToRoot, readCertificate } from '@etcd-agent/pki';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { currentMonitors, exportCommand } from '../../store/ca/monitor.js';
import { haveSameRoot, isOwnCa } from '../../store/ca/own-ca.js';
import type { AuthorityName } from '../../store/ca/plan/renewal.js';
import { readRotation, readStandby } from '../../store/ca/rotation-record.js';
import { keyId, readAuthority } from '../../store/ca/signing-authority.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { OwnCa } from '../../store/topology/pki-settings.js';
import type { CurrentAuthority, RotationFacts } from './plan/plan-rotation.js';

export async function observeAuthorities({
  state,
  topology,
}: Pick<Cluster, 'state' | 'topology'>): Promise<RotationFacts> {
  const { own } = topology.pkiSettings;
  return {
    monitors: (await currentMonitors(state))
      .filter(({ isAccepted }) => isAccepted)
      .map((each) => ({ ...each, exportedBy: exportCommand(each) })),
    startedAt: new Date().toISOString(),
    stored: await readRotation(state),
    restorable: Object.keys(await readStandby(state)),
    authorities: {
      etcd: await observeOne(state, 'etcd', own?.etcd),
      peer: await observeOne(state, 'peer', own?.peer),
      agent: await observeOne(state, 'agent', undefined),
    },
  };
}

async function observeOne(
  state: StateDir,
  name: AuthorityName,
  named: OwnCa | undefined,
): Promise<CurrentAuthority> {
  const { certificate, known, signer } = await readAuthority(state, name, new Date(), true);
  const path = pathToRoot(known);
  return {
    keyId: keyId(certificate),
    isOwn: await isOwnCa(state, certificate),
    isRoot: path.length === 1,
    hasKey: signer === undefined,
    obstacle:
      signer === undefined ? pathLengthObstacle(path, named) : 'its key is held by an external signer',
    target: relation(known, named),
  };
}

function relation(known: string, named: OwnCa | undefined): CurrentAuthority['target'] {
  if (named === undefined) return 'generated';
  if (!haveSameRoot(named.certificates, known)) return 'otherRoot';
  return keyId(named.certificates) === keyId(known) ? 'same' : 'sameRoot';
}

/**
 * Returns an explanation if a path length constraint prevents cross-signing. Cross-signing lengthens the certificate
 * chain by placing the entire new CA hierarchy below the current one.
 */
function pathLengthObstacle(path: readonly string[], named: OwnCa | undefined): string | undefined {
  const added = named === undefined ? 1 : pathToRoot(named.certificates).length;
  for (const [below, pem] of path.entries()) {
    const { subject, pathLength } = readCertificate(pem);
    if (pathLength !== undefined && pathLength < below + added)
      return `${JSON.stringify(subject.CN)} has a path length constraint of ${pathLength}, but ${below + added} is required`;
  }
  return undefined;
}
