import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type CertificateIdentity,
  callerRole,
  identityFromUris,
  identityRoles,
  identityUri,
  nameSchema,
} from './identity.js';

const names = fc.stringMatching(/^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/);
const identities: fc.Arbitrary<CertificateIdentity> = fc.record({
  cluster: names,
  role: fc.constantFrom(...identityRoles),
  name: names,
});
const agent = 'etcd-agent://prod/agent/etcd0';
const coordinator = 'etcd-agent://prod/coordinator/main';

describe('the identity in a certificate', () => {
  it('round-trips alongside URIs of other schemes', async () => {
    await fc.assert(
      fc.property(
        identities,
        fc.array(fc.constantFrom('https://example.org/', 'urn:uuid:1', 'spiffe://prod/agent')),
        (identity, others) => {
          expect(identityFromUris([...others, identityUri(identity)])).toEqual(identity);
        },
      ),
    );
  });

  it('is rejected as ambiguous if there are two etcd-agent URIs', () => {
    expect(identityFromUris([agent, coordinator])).toBeUndefined();
    expect(identityFromUris([agent, agent])).toBeUndefined();
    expect(identityFromUris([agent, 'ETCD-AGENT://prod/coordinator/main'])).toBeUndefined();
    expect(identityFromUris([agent, 'etcd-agent://nonsense'])).toBeUndefined();
  });

  it('is parsed only from its exact canonical URI', async () => {
    await fc.assert(
      fc.property(
        fc.oneof(
          fc.string(),
          fc.string().map((rest) => `etcd-agent://${rest}`),
        ),
        (uri) => {
          const identity = identityFromUris([uri]);
          if (identity !== undefined) expect(identityUri(identity)).toBe(uri);
        },
      ),
    );
    expect(identityFromUris([])).toBeUndefined();
  });

  it.each([
    'ETCD-AGENT://prod/agent/etcd0',
    'etcd-agent://prod/admin/etcd0',
    'etcd-agent://prod/Agent/etcd0',
    'etcd-agent://prod/peer/etcd0',
    'etcd-agent://prod/__proto__/etcd0',
    'etcd-agent://prod/constructor/etcd0',
    'etcd-agent://prod/agent',
    'etcd-agent://prod/agent/',
    'etcd-agent://prod/agent/etcd0/',
    'etcd-agent://prod/agent/etcd0/coordinator',
    'etcd-agent://prod//etcd0',
    'etcd-agent:///agent/etcd0',
    'etcd-agent://prod/agent/etcd0?x',
    'etcd-agent://prod/agent/etcd0#x',
    'etcd-agent://prod/agent/etcd0\n',
    'etcd-agent://prod/agent/et%63d0',
    'etcd-agent://user@prod/agent/etcd0',
    'etcd-agent://prod:1/agent/etcd0',
    'etcd-agent://prod/agent/étcd0',
    ' etcd-agent://prod/agent/etcd0',
  ])('%j is rejected', (uri) => {
    expect(identityFromUris([uri])).toBeUndefined();
  });

  it('cannot be created with an invalid cluster or node name', () => {
    for (const name of [
      '',
      '..',
      '.',
      '-a',
      'a-',
      'a/b',
      'a b',
      'a\n',
      'a'.repeat(64),
      '__proto__',
      'é',
      '"',
    ]) {
      expect(nameSchema.safeParse(name).success, name).toBe(false);
      expect(() => identityUri({ cluster: 'prod', role: 'agent', name })).toThrow(RangeError);
      expect(() => identityUri({ cluster: name, role: 'agent', name: 'etcd0' })).toThrow(RangeError);
    }
    for (const name of ['a', '0', 'etcd0.51know.info', 'a'.repeat(63), 'constructor', 'A_b-c.d']) {
      expect(nameSchema.safeParse(name).success, name).toBe(true);
    }
  });
});

describe("the caller's role", () => {
  it('comes from its certificate, and only within the same cluster', () => {
    expect(callerRole(identityFromUris([coordinator]), 'prod')).toBe('coordinator');
    expect(callerRole(identityFromUris([agent]), 'prod')).toBe('peer');
    expect(callerRole(identityFromUris([coordinator]), 'test')).toBeUndefined();
    expect(callerRole(identityFromUris([coordinator]), 'PROD')).toBeUndefined();
    expect(callerRole(undefined, 'prod')).toBeUndefined();
    expect(callerRole(identityFromUris(['etcd-agent://prod/monitor/etcd0']), 'prod')).toBeUndefined();
  });

  it('is peer, not coordinator, for an agent whose node name is coordinator', () => {
    expect(callerRole(identityFromUris(['etcd-agent://prod/agent/coordinator']), 'prod')).toBe('peer');
  });
});
