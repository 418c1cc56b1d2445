/** Compares this release's RPC methods with those of the previous release, which rejects whatever it does not know. */
import { addedResultFields, agentMethods, enrolmentMethods, membershipMethods } from '@etcd-agent/protocol';
import { beforeAll, describe, expect, test } from 'vitest';
import { previousRelease, releasedProtocol } from '../support/releases.js';
import { needs } from '../tools/needs.js';

const current = { ...agentMethods, ...enrolmentMethods, ...membershipMethods };
type Table = Record<string, (typeof current)[keyof typeof current]>;
type Side = 'params' | 'result';

describe.runIf(needs(`release ${previousRelease}`))('compared with 0.6.0', () => {
  let previous: Table;
  beforeAll(async () => {
    const protocol = await import(await releasedProtocol(previousRelease));
    previous = { ...protocol.agentMethods, ...protocol.enrolmentMethods, ...protocol.membershipMethods };
  });

  /** Lists the fields and enum values that `table` has and `other` lacks, for each method that both have. */
  function differences(table: Table, other: Table, side: Side) {
    const entries = Object.keys(table)
      .filter((method) => method in other)
      .map(
        (method) =>
          [method, [...pathsOf(table, method, side).difference(pathsOf(other, method, side))]] as const,
      )
      // A field stands for everything below it.
      .map(
        ([method, paths]) =>
          [method, paths.filter((path) => !paths.some((top) => isBelow(path, top)))] as const,
      );
    return Object.fromEntries(entries.filter(([, paths]) => paths.length > 0));
  }

  test('every new result field is withheld from that release', () => {
    // Only the command of the agent's own package calls this method.
    const local = { 'peer.requestDrain': ['primaries'] };
    expect(differences(current, previous, 'result')).toEqual({ ...addedResultFields, ...local });
  });

  test('no method or request field is new, unless its callers check the version', () => {
    expect(Object.keys(current).filter((method) => !(method in previous))).toEqual([]);
    expect(differences(current, previous, 'params')).toEqual({});
  });

  test('the only methods and request fields that are gone served earlier agents', () => {
    expect(Object.keys(previous).filter((method) => !(method in current))).toMatchInlineSnapshot(`
      [
        "pki.install",
        "pki.revoked",
        "etcd.clients",
        "peer.lastQuorum",
        "history.log",
        "history.replay",
        "history.replayKeys",
        "install.begin",
        "install.piece",
        "snapshot.begin",
        "snapshot.piece",
        "snapshot.read",
      ]
    `);
    expect(differences(previous, current, 'params')).toMatchInlineSnapshot(`{}`);
  });
});

function isBelow(path: string, top: string): boolean {
  return path.startsWith(`${top}.`) || path.startsWith(`${top}=`);
}

function pathsOf(table: Table, method: string, side: Side): Set<string> {
  return new Set(walk(table[method]![side].toJSONSchema({ io: 'input', unrepresentable: 'any' }), ''));
}

/** Yields `a.b` for a field and `a.b=VALUE` for a fixed value. Arrays, records and unions add nothing to the path. */
function* walk(schema: unknown, path: string): Generator<string> {
  if (typeof schema !== 'object' || schema === null) return;
  const { properties = {}, enum: values = [], const: value, ...nested } = schema as Record<string, never>;
  for (const each of [...values, ...(value === undefined ? [] : [value])]) yield `${path}=${each}`;
  for (const [name, field] of Object.entries(properties)) {
    const below = path === '' ? name : `${path}.${name}`;
    yield below;
    yield* walk(field, below);
  }
  for (const each of Object.values(nested)) yield* walk(each, path);
}
