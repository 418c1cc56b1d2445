import { expect, test } from 'vitest';
import { dataVersion, type Findings, type FoundDatabase, type FoundWal, sourcesOf } from './findings.js';

function wal(owner: string, memberId: string, clusterId = 'c1'): FoundWal {
  const runs = [{ after: 0, last: 9, committed: 9, terms: [{ index: 9, term: 2 }], checksums: [] }];
  return {
    owner,
    name: `${owner}/wal`,
    memberId,
    survey: {
      kind: 'wal',
      clusterIds: [clusterId],
      runs,
      damage: [],
      knownIndex: 9,
      hasDamagedEnd: false,
      startsEmpty: false,
    },
    async *read() {},
  };
}

function database(owner: string, memberIds: string[], clusterVersion = '3.5.0'): FoundDatabase {
  const name = `${owner}/db`;
  const base = { kind: 'database', index: 20, term: 2, revision: 7 } as const;
  const survey = { base, damage: null, warnings: [], zeroed: [], newest: null, clusterVersion };
  return { ...survey, owner, name, file: name, bytes: 1, unreadableBytes: 0, memberIds, appliedIndex: 20 };
}

function found(wals: FoundWal[], ...databases: FoundDatabase[]): Findings {
  const directories = databases.map(({ owner }) => ({ path: owner, snapIndex: 30, isEmpty: false }));
  return { wals, databases, directories, snapshot: undefined };
}

test.each([
  ['is next to the WAL', found([wal('a', 'm1')], database('a', []))],
  ['lists the member that wrote the WAL', found([wal('a', 'm1')], database('b', ['m1', 'm2']))],
  ['is the only input', found([], database('a', []))],
])('a database that %s is of this history', (_, findings) => {
  expect(sourcesOf(findings)).toMatchObject({ databases: findings.databases, bases: [], knownIndex: 30 });
});

test('any other database must match the log, and is no evidence of lost entries', () => {
  expect(sourcesOf(found([wal('a', 'm1')], database('b', ['m2'])))).toMatchObject({
    databases: [],
    bases: [{ name: 'b/db', isOfHistory: false }],
    knownIndex: 0,
  });
});

test.each([
  ['WALs with different cluster IDs', found([wal('a', 'm1'), wal('b', 'm2', 'c2')])],
  ['databases without a common member', found([], database('a', ['m1']), database('b', ['m2']))],
  ['a member and a foreign database', found([wal('a', 'm1')], database('a', ['m1']), database('b', ['m2']))],
])('%s are refused', (_, findings) => {
  expect(() => sourcesOf(findings)).toThrow('different clusters');
});

test('the data has the newest version that the members agreed on', () => {
  expect(dataVersion(found([], database('a', [], '3.6.0'), database('b', [])))?.text).toBe('3.6.0');
  expect(dataVersion(found([], database('a', [], '3.0.0')))).toBeUndefined();
});
