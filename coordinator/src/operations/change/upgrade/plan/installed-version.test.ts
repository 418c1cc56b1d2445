/** Tests how `upgrade` chooses its target from the binaries that the package manager has installed. */
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { describe, expect, it } from 'vitest';
import { commonInstalledVersion } from './installed-version.js';

function target(versions: Record<string, string>) {
  const installed = new Map(Object.entries(versions).map(([node, text]) => [node, parseEtcdVersion(text)!]));
  return commonInstalledVersion(['n1', 'n2', 'n3'], installed);
}

describe('an upgrade to the installed etcd', () => {
  it('targets the version that every node has', () => {
    expect(target({ n1: '3.5.30', n2: '3.5.30', n3: '3.5.30' }).text).toBe('3.5.30');
  });

  it('is refused if the versions differ', () => {
    expect(() => target({ n1: '3.5.30', n2: '3.5.30', n3: '3.5.16' })).toThrow(
      'the hosts have different versions of etcd',
    );
  });

  it.each([
    [{ n1: '3.5.30', n3: '3.5.30' }, 'n2'],
    [{}, 'n1, n2, n3'],
  ])('names the nodes without a working binary: %j', (versions, nodes) => {
    expect(() => target(versions)).toThrow(`cannot determine the installed etcd version on ${nodes}`);
  });
});
