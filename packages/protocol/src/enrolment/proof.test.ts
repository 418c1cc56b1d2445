import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sampleToken } from '../testing/samples.js';
import { agentProof, coordinatorProof, enrolmentKey, proofsEqual, tlsExporterBytes } from './proof.js';

const context = { cluster: 'prod', node: 'etcd0' };
const caHash = 'ab'.repeat(32);
const publicKeyHash = 'cd'.repeat(32);
const exporter = new Uint8Array(tlsExporterBytes).fill(7);
const key = enrolmentKey(sampleToken.secret, exporter);
const hashes = fc.stringMatching(/^[0-9a-f]{64}$/);
const names = fc.stringMatching(/^[a-z0-9]{1,8}$/);

describe('the enrolment key', () => {
  it('is the same on both sides of a connection and differs between connections', async () => {
    expect(enrolmentKey(sampleToken.secret, exporter)).toEqual(key);
    const bytes = fc.uint8Array({ minLength: tlsExporterBytes, maxLength: tlsExporterBytes });
    await fc.assert(
      fc.property(bytes, bytes, (left, right) => {
        const equal = Buffer.from(left).equals(right);
        const [a, b] = [left, right].map((each) => Buffer.from(enrolmentKey(sampleToken.secret, each)));
        expect(a!.equals(b!)).toBe(equal);
      }),
    );
  });

  it('depends on the secret', () => {
    expect(enrolmentKey('BAECAwQFBgcICQoLDA0ODw', exporter)).not.toEqual(key);
  });

  it('cannot be derived if the TLS exporter value or the join token secret is too short', () => {
    expect(() => enrolmentKey(sampleToken.secret, exporter.slice(1))).toThrow(RangeError);
    expect(() => enrolmentKey(sampleToken.secret, new Uint8Array())).toThrow(RangeError);
    expect(() => enrolmentKey(sampleToken.secret.slice(4), exporter)).toThrow(RangeError);
    expect(() => enrolmentKey('', exporter)).toThrow(RangeError);
  });
});

describe('the HMAC proof that a party knows the join token', () => {
  it("from the coordinator cannot be reflected as the agent's proof, even for the same hash", async () => {
    await fc.assert(
      fc.property(hashes, (hash) => {
        expect(coordinatorProof(key, context, hash)).not.toBe(agentProof(key, context, hash));
      }),
    );
  });

  it('relayed from another connection does not match', () => {
    const relayed = enrolmentKey(sampleToken.secret, new Uint8Array(tlsExporterBytes).fill(8));
    expect(
      proofsEqual(coordinatorProof(relayed, context, caHash), coordinatorProof(key, context, caHash)),
    ).toBe(false);
    expect(
      proofsEqual(agentProof(relayed, context, publicKeyHash), agentProof(key, context, publicKeyHash)),
    ).toBe(false);
  });

  it.each([
    ['coordinator', coordinatorProof],
    ['agent', agentProof],
  ] as const)(
    'from the %s changes with the cluster name, the node name and the hash of the CA or public key',
    async (_role, proof) => {
      const inputs = fc.tuple(names, names, hashes);
      await fc.assert(
        fc.property(inputs, inputs, (left, right) => {
          const [a, b] = [left, right].map(([cluster, node, hash]) => proof(key, { cluster, node }, hash));
          expect(a === b).toBe(left.join(' ') === right.join(' '));
        }),
      );
      const own = proof(key, context, caHash);
      expect(proofsEqual(own, proof(key, { ...context, node: 'etcd1' }, caHash))).toBe(false);
      expect(proofsEqual(own, proof(key, { ...context, cluster: 'test' }, caHash))).toBe(false);
      expect(proofsEqual(own, proof(key, context, publicKeyHash))).toBe(false);
    },
  );

  it('distinguishes cluster and node names that concatenate to the same text', () => {
    const left = coordinatorProof(key, { cluster: 'ab', node: 'c' }, caHash);
    expect(proofsEqual(left, coordinatorProof(key, { cluster: 'a', node: 'bc' }, caHash))).toBe(false);
  });

  it('matches fixed test vectors, so that different versions interoperate', () => {
    expect(coordinatorProof(key, context, caHash)).toMatchInlineSnapshot(
      `"1f071973e6c7a14b33fea38a43e8b25b54e52be6358799d493c418714e8495f2"`,
    );
    expect(agentProof(key, context, publicKeyHash)).toMatchInlineSnapshot(
      `"43fd0d97bf6b57bf0d6327027629b5936317a6e1bcd4860dc8542db170b4e98c"`,
    );
  });
});

describe('comparing proofs', () => {
  it('returns false instead of throwing for a malformed proof', () => {
    const own = coordinatorProof(key, context, caHash);
    for (const other of ['', own.slice(2), `${own}00`, 'zz'.repeat(32), own.replace(/^../, 'zz')]) {
      expect(proofsEqual(own, other)).toBe(false);
      expect(proofsEqual(other, other)).toBe(other.length === 64 && /^[0-9a-f]+$/.test(other));
    }
    expect(proofsEqual(own, own)).toBe(true);
  });
});
