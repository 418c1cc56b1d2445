import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { bootstrapMemberId, clusterId, clusterIdOf, memberId, memberIdFromUint64 } from './ids.js';

describe('etcd IDs', () => {
  it('hex text is normalized to 16 lowercase digits', () => {
    expect(memberId('2DA38978BC038BA1')).toBe('2da38978bc038ba1');
    expect(memberId('a1')).toBe('00000000000000a1');
    for (const bad of ['', 'xyz', '0x1', '12345678901234567', ' a'])
      expect(() => clusterId(bad)).toThrow(RangeError);
  });

  it('a uint64 above the safe integer range keeps every digit', () => {
    expect(memberIdFromUint64('10276657743932975437')).toBe('8e9e05c52164694d');
    expect(memberIdFromUint64(0xffff_ffff_ffff_ffffn)).toBe('ffffffffffffffff');
    for (const bad of ['-1', '1.5', '', '18446744073709551616', -1n]) {
      expect(() => memberIdFromUint64(bad)).toThrow(RangeError);
    }
  });

  it('a uint64 and its hex text give the same ID', async () => {
    await fc.assert(
      fc.property(fc.bigInt({ min: 0n, max: 0xffff_ffff_ffff_ffffn }), (value) => {
        const bytes = Buffer.alloc(8);
        bytes.writeBigUInt64BE(value);
        const expected = bytes.toString('hex');
        expect(memberId(value.toString(16))).toBe(expected);
        expect(memberIdFromUint64(value)).toBe(expected);
        expect(memberIdFromUint64(value.toString())).toBe(expected);
      }),
    );
  });

  it("etcd's default configuration gives the well-known member and cluster IDs", () => {
    const id = bootstrapMemberId(['http://localhost:2380'], 'etcd-cluster');
    expect(id).toBe('8e9e05c52164694d');
    expect(clusterIdOf([id])).toBe('cdf818194e3a8c32');
  });

  it('IDs depend on the token but not on the order of URLs or members', () => {
    const a = 'https://10.0.0.1:2380';
    const b = 'https://10.0.1.1:2380';
    expect(bootstrapMemberId([a, b], 't')).toBe(bootstrapMemberId([b, a], 't'));
    expect(bootstrapMemberId([a, b], 't')).not.toBe(bootstrapMemberId([a, b], 'u'));
    const one = bootstrapMemberId([a], 't');
    const two = bootstrapMemberId([b], 't');
    expect(clusterIdOf([one, two])).toBe(clusterIdOf([two, one]));
    expect(clusterIdOf([one])).not.toBe(clusterIdOf([one, two]));
  });

  it('a member without URLs, an empty cluster and a duplicate ID are rejected', () => {
    const id = memberId('1');
    expect(() => bootstrapMemberId([], 't')).toThrow(RangeError);
    expect(() => clusterIdOf([])).toThrow(RangeError);
    expect(() => clusterIdOf([id, id])).toThrow(RangeError);
  });
});
