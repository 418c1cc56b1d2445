import { expect, it } from 'vitest';
import { configurationDigest } from '../state-digest.js';
import { withCertificatesOf } from './merge-certificates.js';

const user = (password: string, day: number) =>
  JSON.stringify({ password, changedAt: `2027-01-0${day}T00:00:00.000Z` });

it("two operators' users do not conflict, and the later change to one user wins", () => {
  const ours = { 'admin/user-a.json': user('old', 1), 'admin/user-b.json': user('b', 1) };
  const theirs = { 'admin/user-a.json': user('new', 2), 'admin/user-c.json': user('c', 1) };
  expect(configurationDigest(ours)).toBe(configurationDigest(theirs));
  const merged = { ...ours, ...theirs };
  expect([withCertificatesOf(ours, theirs, ''), withCertificatesOf(theirs, ours, '')]).toEqual([
    merged,
    merged,
  ]);
});
