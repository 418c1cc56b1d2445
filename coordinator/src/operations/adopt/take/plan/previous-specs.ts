/** Recovers the topology keys of a cluster that agents already run for a lost coordinator. */
import { tuningKeyOf } from '@etcd-agent/etcd';
import type { MemberSpec } from '@etcd-agent/protocol';
import { etcdTuningOf } from '../../../../store/topology/schema/etcd-settings.js';
import { healingSettings } from '../../../../store/topology/schema/healing-settings.js';
import {
  snapshotSettings,
  templateSnapshots,
  templateSnapshotsFor,
} from '../../../../store/topology/schema/snapshot-settings.js';
import { webhookSection } from '../../../../store/topology/schema/webhook-settings.js';
import type { StoredTopologyDocument } from './derive-topology.js';
import type { DiscoveredMember } from './refuse-take.js';

/** Adds the settings of the newest spec. Except for `etcd`, the operator's own sections take precedence. */
export function withPreviousSpecs(
  document: StoredTopologyDocument,
  specs: readonly MemberSpec[],
): StoredTopologyDocument {
  const [newest] = specs.toSorted((a, b) => b.generation - a.generation);
  if (newest === undefined) return document;
  // The draft's backups are not the operator's choice. They would end the uploads, and could keep fewer snapshots.
  const isDrafted = [undefined, templateSnapshots, templateSnapshotsFor([])].some(
    (drafted) => JSON.stringify(drafted) === JSON.stringify(document.snapshots),
  );
  const previousSnapshots = newest.snapshots && snapshotSettings(newest.snapshots, newest.s3);
  return {
    ...document,
    etcd: { ...document.etcd, options: undefined, ...etcdTuningOf(newest) },
    healing: document.healing ?? healingSettings(newest.healing),
    snapshots: (isDrafted ? previousSnapshots : undefined) ?? document.snapshots,
    maintenance: document.maintenance ?? newest.maintenance,
    webhook: document.webhook ?? (newest.webhook && webhookSection(newest.webhook)),
  };
}

/** Omits the settings that the agent generates itself, because it generates them again after the takeover. */
export function withoutGeneratedSettings(
  member: DiscoveredMember,
  previous: MemberSpec | undefined,
): DiscoveredMember {
  if (previous === undefined) return member;
  const { options = {} } = previous.etcd;
  const settings = member.etcd.settings.filter(
    ({ name }) => tuningKeyOf(name) !== undefined || name in options,
  );
  return { ...member, etcd: { ...member.etcd, settings } };
}
