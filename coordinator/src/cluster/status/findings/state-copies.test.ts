import { actionTexts } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { diagnosisOf, everyNode, lost, type Staged } from '../testing/staged.js';

const previous = { counter: 1, digest: 'previous' };
const current = { counter: 2, digest: 'current' };
const holding = (version: object | null) =>
  ({ report: { stateCopy: { version, path: '/copy' } } }) as Staged[string];
const withKey = { hasKey: true, hasAgentCopies: true };

function diagnosed(staged: Staged, copies: object, backup?: object) {
  const stateDir = { copies: { digest: 'current', newer: [], ...copies }, backup };
  const { problems, exit } = diagnosisOf(staged, { stateDir });
  const notes = problems.filter(({ id }) => id === 'stateNotBackedUp');
  return { exit, notes: notes.map((note) => [note.cause, ...actionTexts(note)].join('\n')) };
}

test.each<[string, Staged, object, object | undefined, string]>([
  ['there is no recovery file', {}, {}, undefined, 'backup init'],
  ['the agents were not opted in', {}, { hasKey: true }, undefined, 'with the existing recovery file'],
  ['every copy is outdated', everyNode(holding(previous)), withKey, undefined, 'coordinator backup state'],
  [
    'the agents have lost their copies',
    everyNode(holding(null)),
    withKey,
    undefined,
    'coordinator backup state',
  ],
  ['the agents cannot read their copies', {}, withKey, undefined, 'coordinator state export'],
  ['an upload is pending', everyNode(holding(current)), withKey, { state: 'pending' }, 'the bucket'],
  [
    'an agent has a newer copy',
    { n0: holding(current), n1: holding({ counter: 3, digest: 'next' }) },
    { ...withKey, newer: [{ holder: 'n1', relation: 'behind' }] },
    { state: 'pending' },
    'is behind: a newer copy of the state is on n1\ncoordinator state refresh',
  ],
  [
    'the recovery file was not moved',
    everyNode(holding(current)),
    { ...withKey, recoveryFile: '/root/recovery.txt' },
    undefined,
    'move /root/recovery.txt off this host',
  ],
  [
    'the copies are outdated and the recovery file was not moved',
    everyNode(holding(previous)),
    { ...withKey, recoveryFile: '/root/recovery.txt' },
    undefined,
    'coordinator backup state',
  ],
])('status has one note and exits with 0 if %s', (_, staged, copies, backup, text) => {
  expect(diagnosed(staged, copies, backup)).toEqual({ exit: 'ok', notes: [expect.stringContaining(text)] });
});

test.each<[string, Staged, object, object | undefined]>([
  ['one agent has the current copy', { n0: holding(previous), n1: holding(current) }, withKey, undefined],
  ['the export is current', {}, { isExported: true }, undefined],
  ['the export is current and the bucket has no key', {}, { isExported: true }, { state: 'noKey' }],
  ['the bucket is current', {}, { hasKey: true }, { state: 'current' }],
  ['no agent responds', everyNode(lost), withKey, undefined],
])('status has no note about the state if %s', (_, staged, copies, backup) => {
  expect(diagnosed(staged, copies, backup).notes).toEqual([]);
});
