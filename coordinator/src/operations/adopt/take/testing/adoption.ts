/** A cluster whose agents can take over their members and give them back. n0 is the leader. */
import type { AdoptionStatus } from '@etcd-agent/protocol';
import { readClusterRecord } from '../../../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { readStateFiles } from '../../../../store/state/state-files.js';
import { certifiedCluster } from '../../../../testing/certified-cluster.js';
import { threeNodeTopology } from '../../../../testing/topologies.js';
import { ForeignMember, serveForeignMembers } from '../../testing/foreign-member.js';
import { AdoptionState } from '../adoption-state.js';
import { OriginalClusterAccess } from '../original-cluster-access.js';

export type AdoptionWorld = Awaited<ReturnType<typeof adoptionWorld>>;

export const allNodes = ['n0', 'n1', 'n2'];

/** The adoption has begun if any node is `taken`. */
export async function adoptionWorld(taken: string[] = []) {
  const world = await certifiedCluster();
  const { cluster, state, nodes, links } = world;
  const stages: Record<string, AdoptionStatus['stage']> = {};
  const members = nodes.map((node, at) => {
    const { name, clientURL } = node.address;
    stages[name] = taken.includes(name) ? 'taken' : 'none';
    node.handlers['adopt.status'] = () => ({ stage: stages[name], isBusy: false, undoProblem: null });
    node.handlers['adopt.prepare'] = () => ({});
    node.handlers['node.dependents'] = () => ({ units: [] });
    node.handlers['adopt.take'] = ({ spec, certificates }) => {
      stages[name] = 'taken';
      Object.assign(node, { spec, certificates });
    };
    node.handlers['adopt.undo'] = () => {
      stages[name] = 'none';
      node.spec = null;
    };
    node.handlers['adopt.finish'] = () => {
      stages[name] = 'finished';
      return { backups: '/backups' };
    };
    const member = new ForeignMember(clientURL);
    member.status.memberId = world.record.members[at]!.memberId;
    member.status.leader = world.record.members[0]!.memberId;
    return member;
  }) as [ForeignMember, ForeignMember, ForeignMember];
  serveForeignMembers(members);

  await state.remove('bootstrap.json');
  const originalFiles = await readStateFiles(state);
  const endpoints = nodes.map(({ address }) => ({ node: address.name, url: address.clientURL }));
  const record: ClusterRecord = {
    ...world.record,
    adoption: { stage: taken.length === 3 ? 'taken' : 'taking', taken, endpoints },
  };
  const adoption = new AdoptionState(cluster, record, links);
  if (taken.length > 0) await adoption.begin(`# derived\n${threeNodeTopology}`);
  const connection = { endpoints: endpoints.map(({ url }) => url), tls: {} };
  return {
    ...world,
    record,
    stages,
    members,
    adoption,
    originalFiles,
    connection,
    access: new OriginalClusterAccess(connection, endpoints),
    takenNodes: () => allNodes.filter((name) => stages[name] === 'taken'),
    recorded: async () => (await readClusterRecord(state))?.adoption,
  };
}
