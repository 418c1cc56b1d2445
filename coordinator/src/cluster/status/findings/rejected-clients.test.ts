import { actionTexts, nameSchema, type RejectedClient } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import type { StagedNode } from '../../../testing/status-facts.js';
import { diagnosisOf, listOf } from '../testing/staged.js';

const client = (address: string, reason: string, count = 5): RejectedClient => ({ address, reason, count });
const rejecting = (...clients: RejectedClient[]): StagedNode => ({ report: { rejected: { clients } } });
const noteOf = (...args: Parameters<typeof diagnosisOf>) =>
  diagnosisOf(...args).problems.find(({ id }) => id === 'clientsRejected');

test('one note has a line and a fix for each reason, with the most frequent addresses', () => {
  const staged = {
    n0: rejecting(...[1, 2, 3, 4].map((host) => client(`10.0.1.${host}`, 'plaintext', 2 + host))),
    n2: rejecting({ ...client('10.0.1.4', 'plaintext'), ageMs: 4_000 }, client('10.0.1.9', 'unknownCa')),
  };
  expect(listOf(staged)).toEqual(['clientsRejected n0 n2']);
  expect(noteOf(staged)?.detail?.split('\n')).toEqual([
    'a client at 10.0.1.4, 10.0.1.3, 10.0.1.2 and 1 more does not use TLS (23 times, last 4s ago)',
    'a client at 10.0.1.9 has a certificate from another CA (5 times)',
  ]);
  expect(actionTexts(noteOf(staged)!)).toEqual([
    expect.stringContaining('https://'),
    expect.stringContaining('certs client client-10-0-1-9 '),
  ]);
});

test('the note changes neither the verdict nor the exit code', () => {
  const diagnosis = diagnosisOf({ n0: rejecting(client('10.0.1.1', 'expired')) });
  expect(diagnosis).toMatchObject({ verdict: 'serving', exit: 'ok', problems: [{ severity: 'note' }] });
});

test('a stray connection, or a reason that only a newer agent knows, causes no note', () => {
  expect(listOf({ n0: rejecting(client('10.0.1.1', 'plaintext', 2), client('10.0.1.1', 'new')) })).toEqual(
    [],
  );
});

test.each(['fe80::', '::1', '$(id); x'])(
  'the certificate for the address %s gets a valid name',
  (address) => {
    const command = noteOf({ n0: rejecting(client(address, 'noCertificate')) })?.action.command;
    expect(nameSchema.safeParse(command?.split('certs client ')[1]).error).toBeUndefined();
  },
);

test("the fix renews an application's certificate if it is known to have expired", () => {
  const certificates = [{ node: 'client', name: 'db', isClient: true, notAfter: '2025-12-31T00:00:00.000Z' }];
  const note = noteOf({ n0: rejecting(client('10.0.1.1', 'expired')) }, { certificates });
  expect(note?.action.command).toMatch(/ certs client db$/);
});
