import type { AdoptionStatus } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { adoptedNodes } from './adopted-nodes.js';
import { type AdoptionUndoFacts, planAdoptionUndo } from './plan-undo.js';

const nodes = ['n0', 'n1', 'n2'];
const all = { node: undefined, allowDowntime: false };
const refusal = expect.objectContaining({ parts: expect.objectContaining({ exit: 'refused' }) });
const status = (stage: AdoptionStatus['stage'], undoProblem: string | null = null) => ({
  stage,
  isBusy: false,
  undoProblem,
});

function facts(healthy = nodes, serving = healthy): AdoptionUndoFacts {
  const members = nodes.map((node) => ({
    ...{ node, endpoint: node, memberId: node, responds: true, why: '' },
    healthy: healthy.includes(node),
    isLeader: node === 'n0',
  }));
  return { taken: nodes, statuses: new Map(), state: { members, listed: [], alarms: [] }, serving };
}

test('adopt undo first returns a member that is down to its original setup, then the others one at a time', () => {
  expect(planAdoptionUndo(all, facts(['n0', 'n1']))).toEqual({
    unchecked: ['n2'],
    rolling: ['n0', 'n1'],
    completes: true,
  });
});

test('adopt undo does not stop a healthy member while another is down, unless --allow-downtime is given', () => {
  expect(() => planAdoptionUndo({ ...all, node: 'n1' }, facts(['n0', 'n1']))).toThrow(refusal);
  expect(planAdoptionUndo({ node: 'n1', allowDowntime: true }, facts(['n0', 'n1'])).unchecked).toEqual([
    'n1',
  ]);
});

test('with wrong credentials, adopt undo is refused instead of treating the running members as down', () => {
  expect(() => planAdoptionUndo(all, facts([], nodes))).toThrow(refusal);
});

test('a refused adopt undo suggests --allow-downtime if a member is down, but not if the credentials are wrong', () => {
  const advising = (next: unknown) => expect.objectContaining({ parts: expect.objectContaining({ next }) });
  expect(() => planAdoptionUndo(all, facts([], nodes))).toThrow(
    advising(expect.not.stringContaining('--allow-downtime')),
  );
  expect(() => planAdoptionUndo({ ...all, node: 'n1' }, facts(['n0', 'n1']))).toThrow(
    advising(expect.stringContaining('--allow-downtime')),
  );
});

test('a node under repair blocks adopt undo for the whole cluster, but not for another single node', () => {
  const repairing = {
    ...facts(),
    statuses: new Map([['n2', status('taken', 'its member is being repaired')]]),
  };
  expect(() => planAdoptionUndo(all, repairing)).toThrow(refusal);
  expect(planAdoptionUndo({ ...all, node: 'n1' }, repairing)).toMatchObject({
    rolling: ['n1'],
    completes: false,
  });
});

test('adopt undo trusts the agents over the stored list of adopted nodes, and is refused once adopt finish has run on any node', () => {
  const record = (stage: string) =>
    ({ members: nodes.map((name) => ({ name })), adoption: { stage, taken: nodes } }) as ClusterRecord;
  expect(
    adoptedNodes(
      record('taking'),
      new Map([
        ['n0', status('taken')],
        ['n1', status('none')],
      ]),
    ),
  ).toEqual(['n0', 'n2']);
  expect(() => adoptedNodes(record('taken'), new Map([['n0', status('finished')]]))).toThrow(refusal);
});

test('adopt undo of a two-member cluster requires --allow-downtime, unless both members are down', () => {
  const ofTwo = ({ state, ...rest }: AdoptionUndoFacts) => ({
    ...rest,
    taken: ['n0', 'n1'],
    state: { ...state, members: state.members.slice(0, 2) },
  });
  expect(() => planAdoptionUndo(all, ofTwo(facts()))).toThrow(refusal);
  expect(planAdoptionUndo(all, ofTwo(facts([]))).unchecked).toEqual(['n0', 'n1']);
});

test("members that reject only the coordinator's credentials are still restored one at a time", () => {
  expect(planAdoptionUndo(all, facts(nodes, []))).toMatchObject({ unchecked: [], rolling: nodes });
});
