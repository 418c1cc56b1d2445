/** Tests that DNS failures are detected and never cause a restart or a repair. */
import { describe, expect, it } from 'vitest';
import { activeConditions } from '../conditions.js';
import { planHeal } from '../plan-heal.js';
import { observed } from '../testdata/observed-states.js';
import { localNode } from '../testdata/plan-assertions.js';
import { dnsFacts } from './dns-rules.js';

const local = ['10.0.0.2'];
const found = (node: string, ...addresses: string[]) => ({ node, name: `${node}.test`, addresses });
const missing = (node: string) => ({ ...found(node), error: 'no such name' });

describe('the DNS check of node names', () => {
  it.each([
    ['all names resolve', [found('a', '10.0.0.1'), found('b', '10.0.0.2')], false, false],
    ['the local name resolves to loopback', [found('b', '127.0.1.1')], false, false],
    ['the name of a running peer does not resolve', [found('b', '10.0.0.2'), missing('a')], true, false],
    ['the local name does not resolve', [missing('b')], true, false],
    ['the local name resolves to another host', [found('b', '10.0.0.9')], true, true],
  ])(
    'determines whether DNS is failing and whether the local name points to another host if %s',
    (_, lookups, hasProblem, pointsElsewhere) => {
      const facts = dnsFacts(lookups, 'b', local);
      expect([facts.problem !== undefined, facts.pointsElsewhere]).toEqual([hasProblem, pointsElsewhere]);
    },
  );
});

describe('during a DNS failure', () => {
  const failing = localNode({ dnsProblem: 'cannot resolve b.test' });
  const rules = (state: Parameters<typeof planHeal>[0]) => planHeal(state).waiting.map(({ rule }) => rule);

  it('a member replacement that an operator requested does not begin', () => {
    const order = { by: 'operator' };
    expect(planHeal(observed({ order })).decision?.step.kind).toBe('beginRepair');
    expect(planHeal(observed({ order, localNode: failing })).decision).toBeUndefined();
    expect(rules(observed({ order, localNode: failing }))).toEqual(['dnsFailure', 'replaceMember']);
  });

  it('the time without an answer from etcd does not count as a hang', () => {
    const own = { kind: 'silent', why: 'no connection' } as const;
    expect(activeConditions(observed({ own }))).toContain('silent');
    expect(activeConditions(observed({ own, localNode: failing }))).not.toContain('silent');
  });

  it('failed reads are not reported as quorum loss', () => {
    const cluster = { kind: 'unknown', why: 'no connection', responding: 0 } as const;
    expect(rules(observed({ cluster }))).toEqual(['quorumLost']);
    expect(rules(observed({ cluster, localNode: failing }))).toEqual(['dnsFailure']);
  });
});
