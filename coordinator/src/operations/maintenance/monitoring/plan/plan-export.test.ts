import { describe, expect, it } from 'vitest';
import { Failure } from '../../../../base/failure.js';
import { planExportFiles, previousExportManifest, resolveExportOptions } from './plan-export.js';

describe('exporting monitoring files to an existing directory', () => {
  const plan = (onDisk: string, known: readonly string[], isLink = false) =>
    planExportFiles([{ name: 'f', text: '', digest: 'new', existing: { digest: onDisk, isLink } }], {
      f: known,
    });

  it('still updates a file if the previous run was interrupted after writing the manifest', () => {
    const interrupted = plan('old', ['old']);
    expect(plan('old', interrupted.digests.f!).files[0]?.action).toBe('updated');
  });

  it('never overwrites a file that the operator has edited, even on later runs', () => {
    const first = plan('mine', ['old']);
    expect(first.files[0]?.action).toBe('edited');
    expect(plan('mine', first.digests.f!).files[0]?.action).toBe('edited');
  });

  it('does not replace a symbolic link', () => {
    expect(plan('old', ['old'], true).files[0]?.action).toBe('edited');
  });
});

it("refuses the directory of another cluster's export", () => {
  const state = { kind: 'exported', manifest: { cluster: 'test', options: {}, digests: {} } } as const;
  expect(previousExportManifest('out', state, 'test')).toBe(state.manifest);
  expect(() => previousExportManifest('out', state, 'prod')).toThrow(Failure);
});

it.each([
  { name: 'a/b' },
  { path: '' },
  { path: '~/etcd' },
  { path: '/etc/prometheus/*' },
  { path: '/etc/a\nb' },
  { docsUrl: 'wiki.example/etcd' },
  { docsUrl: 'https://wiki.example/#etcd' },
  { docsUrl: 'https://wiki.example/{{ $value }}' },
])('rejects the invalid export option %j', (options) => {
  expect(() => resolveExportOptions(options)).toThrow(Failure);
});
