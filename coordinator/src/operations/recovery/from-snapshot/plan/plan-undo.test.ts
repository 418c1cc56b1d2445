import { describe, expect, it } from 'vitest';
import {
  planRestoreUndo,
  type RestoreUndoFacts,
  type RestoreUndoNode,
  requireUndoable,
} from './plan-undo.js';

const previousId = 'f000000000000000';
const restored = 'c000000000000000';
const node = (
  name: string,
  change: Partial<Extract<RestoreUndoNode, { kind: 'linked' }>> = {},
): RestoreUndoNode => ({
  name,
  kind: 'linked',
  quarantined: previousId,
  data: restored,
  repairing: false,
  fileSystem: 'same',
  revision: '12',
  ...change,
});
const names = ['etcd0', 'etcd1', 'etcd2'];
const facts = (
  nodes: readonly RestoreUndoNode[],
  change: Partial<RestoreUndoFacts> = {},
): RestoreUndoFacts => ({
  nodes,
  without: [],
  previous: { clusterId: previousId, members: names, unwanted: [] },
  unfinished: false,
  started: false,
  canBump: true,
  ...change,
});
const allNodes = names.map((name) => node(name));

describe('undoing a restore', () => {
  it('restores the previous data on every node and reports the writes that will be lost', () => {
    const plan = planRestoreUndo(facts(allNodes));
    expect(plan).toMatchObject({ kind: 'undo', nodes: names, dataNodes: names });
    expect(plan.kind === 'undo' && plan.losses).toHaveLength(3);
  });

  it('also uses a node that missed the restore and still has the previous data', () => {
    const missedRestore = node('etcd2', { quarantined: null, data: previousId });
    expect(planRestoreUndo(facts([...allNodes.slice(0, 2), missedRestore]))).toMatchObject({
      dataNodes: names,
    });
  });

  it('is refused for immovable data, unless that is the previous data', () => {
    const kindWith = (data: string) =>
      planRestoreUndo(facts([...allNodes.slice(0, 2), node('etcd2', { data, moveBlocker: 'immutable' })]))
        .kind;
    expect(kindWith(restored)).not.toBe('undo');
    expect(kindWith(previousId)).toBe('undo');
  });

  it('leaves a node without previous data to rejoin by a normal repair', () => {
    const later = node('etcd2', { quarantined: null });
    expect(planRestoreUndo(facts([...allNodes.slice(0, 2), later]))).toMatchObject({
      nodes: names,
      dataNodes: names.slice(0, 2),
    });
  });

  it('is refused if too few nodes have the quarantined data to form a quorum', () => {
    const gone = [node('etcd1', { quarantined: null }), node('etcd2', { quarantined: null })];
    const plan = planRestoreUndo(facts([allNodes[0]!, ...gone]));
    expect(plan.kind === 'refuse' && plan.refusals[0]!.what).toMatch(
      /on 1 of its 3 nodes, but a quorum requires 2/,
    );
  });

  it('advises resuming an interrupted recovery that cannot be rolled back, because a snapshot would lose writes', () => {
    const gone = [node('etcd1', { quarantined: null }), node('etcd2', { quarantined: null })];
    const plan = planRestoreUndo({ ...facts([allNodes[0]!, ...gone]), unfinished: true });
    expect(plan.kind === 'refuse' && plan.refusals[0]!.next).toMatch(/restore --resume$/);
  });

  it("does not count data from an unfinished repair toward the quorum, because it may be a learner's", () => {
    const started = node('etcd0', { repairing: true });
    expect(planRestoreUndo(facts([started, ...allNodes.slice(1)]))).toMatchObject({
      kind: 'undo',
      dataNodes: names,
    });
    const plan = planRestoreUndo(facts([started, allNodes[1]!, node('etcd2', { quarantined: null })]));
    expect(plan.kind === 'refuse' && plan.refusals[0]!.what).toMatch(
      /on 1 of its 3 nodes \(excluding etcd0, .*unfinished repair\), but a quorum requires 2/,
    );
  });

  it('is refused for an unreachable agent not named in --without, or an unmounted volume', () => {
    const unreachable: RestoreUndoNode = { name: 'etcd2', kind: 'silent', why: 'no route' };
    expect(planRestoreUndo(facts([...allNodes.slice(0, 2), unreachable])).kind).toBe('refuse');
    expect(planRestoreUndo(facts([...allNodes.slice(0, 2), unreachable], { without: ['etcd2'] })).kind).toBe(
      'undo',
    );
    expect(
      planRestoreUndo(facts([...allNodes.slice(0, 2), node('etcd2', { fileSystem: 'other' })])).kind,
    ).toBe('refuse');
  });

  describe('keeping revisions monotonic', () => {
    const logged = ['7', '9', '8'].map((index, at) => node(names[at]!, { log: { term: '2', index } }));

    it('restores from the pre-restore data with the most recent raft log, and raises its revision', () => {
      const plan = planRestoreUndo(facts(logged));
      expect(plan).toMatchObject({ source: 'etcd1', goesBack: false });
      expect(plan.kind === 'undo' && plan.steps.join()).toMatch(/raise the revision/);
    });

    it.each<[string, readonly RestoreUndoNode[], Partial<RestoreUndoFacts>]>([
      ['etcd cannot bump the revision', logged, { canBump: false }],
      ['the restore returned to an older etcd', logged, { switchesTo: '3.5.30' }],
      ['no log is readable', allNodes, {}],
      ['the logs of a majority are not known', [logged[0]!, ...allNodes.slice(1)], {}],
      ['an undo has already started', logged, { unfinished: true, started: true }],
    ])('reports that the revision goes back if %s', (_, nodes, change) => {
      expect(planRestoreUndo(facts(nodes, change))).toMatchObject({ source: undefined, goesBack: true });
    });

    it('does not use the log of a member that was being repaired', () => {
      const repairing = node('etcd1', { repairing: true, log: { term: '2', index: '9' } });
      expect(requireUndoable(facts(logged.with(1, repairing))).source).toBe('etcd2');
    });

    it('restores from a snapshot without a revision bump if the data must be edited', () => {
      expect(requireUndoable(facts(logged, { canBump: false, editsData: true })).source).toBe('etcd1');
    });

    it('after an address change, restores from the previous data instead of moving it back, because it lists the old addresses', () => {
      expect(planRestoreUndo(facts(logged, { moved: true, canBump: false }))).toMatchObject({
        source: 'etcd1',
        goesBack: true,
      });
      expect(() => requireUndoable(facts(allNodes, { moved: true }))).toThrow('cannot undo');
    });

    it('moves the previous data back without a revision bump if the restored cluster has never served requests', () => {
      const half = [...logged.slice(0, 2), node('etcd2', { quarantined: null, data: previousId })];
      expect(planRestoreUndo(facts(half, { unfinished: true }))).toMatchObject({
        source: undefined,
        goesBack: false,
      });
      expect(planRestoreUndo(facts(logged, { unfinished: true }))).toMatchObject({ source: 'etcd1' });
    });
  });
});
