import { describe, expect, it } from 'vitest';
import { planRestore, type RestoreFacts, type RestoreNodeFacts, requireRestorable } from './plan-restore.js';

const GiB = 1024 ** 3;
const linked = (
  name: string,
  change: Partial<Extract<RestoreNodeFacts, { kind: 'linked' }>> = {},
): RestoreNodeFacts => ({
  name,
  kind: 'linked',
  generation: 3,
  dataDir: '/var/lib/etcd/default.etcd',
  data: { kind: 'ours' },
  fileSystem: 'same',
  freeBytes: 10 * GiB,
  revision: '120',
  ...change,
});
const facts = (change: Partial<RestoreFacts> = {}): RestoreFacts => ({
  nodes: [linked('etcd0'), linked('etcd1'), linked('etcd2', { revision: undefined })],
  without: [],
  leaveOut: '--without',
  removed: [],
  snapshot: { bytes: GiB, seal: 'right', isKubernetes: false, content: { revision: '100', keys: 7 } },
  allowNoChecksum: false,
  bumpRevision: undefined,
  revisions: { highest: '120', raises: [] },
  canBump: true,
  ...change,
});
const replaced = (node: RestoreNodeFacts, change: Partial<RestoreFacts> = {}) =>
  facts({ nodes: [linked('etcd0'), linked('etcd1'), node], ...change });

function restores(of: RestoreFacts) {
  const plan = planRestore(of);
  if (plan.kind === 'refuse') throw new Error(JSON.stringify(plan.refusals));
  return plan;
}
function refuses(of: RestoreFacts): string {
  const plan = planRestore(of);
  expect(plan.kind).toBe('refuse');
  return plan.kind === 'refuse' ? plan.refusals.map(({ what, next }) => `${what} -> ${next}`).join('\n') : '';
}

describe('a restore', () => {
  it('offers no undo if most members have lost their data', () => {
    const wiped = (name: string) => linked(name, { data: { kind: 'none' }, revision: undefined });
    expect(restores(replaced(wiped('etcd2'))).isReversible).toBe(true);
    expect(restores(facts({ nodes: [linked('etcd0'), wiped('etcd1'), wiped('etcd2')] })).isReversible).toBe(
      false,
    );
  });

  it('of a snapshot larger than the quota is refused if the quota can be raised first, and otherwise only warns', () => {
    expect(refuses(replaced(linked('etcd2'), { quotaBytes: GiB }))).toContain('quota set 2GiB');
    expect(restores(facts({ quotaBytes: GiB })).warnings.join()).toContain('quota set 2GiB');
  });

  it('reports the revisions that each member will lose, and members whose revision is unknown', () => {
    expect(restores(facts()).losses).toEqual([
      'the snapshot has 7 keys at revision 100',
      'etcd0 is at revision 120: the 20 newest revisions will be lost',
      'etcd1 is at revision 120: the 20 newest revisions will be lost',
      'etcd is not responding on etcd2: any changes there that are newer than the snapshot will be lost',
    ]);
  });

  it("does not compare the revision of another cluster's snapshot", () => {
    const { losses } = restores(replaced(linked('etcd2', { revision: '5' }), { isSnapshotForeign: true }));
    expect(losses.slice(1)).toEqual(
      Array(3).fill(expect.stringContaining('all of its data will be replaced')),
    );
  });

  it('suggests the recover command instead if a majority still has data but too few members respond', () => {
    const down = linked('etcd1', { revision: undefined });
    const warns = (...nodes: RestoreNodeFacts[]) => restores(facts({ nodes })).warnings.join();
    const wiped = linked('etcd2', { revision: undefined, data: { kind: 'none' } });
    expect(warns(linked('etcd0'), down, wiped)).toMatch(
      /^warning: etcd1: .*data still exists.*recover --dry-run/,
    );
    expect(warns(linked('etcd0', { revision: undefined, data: { kind: 'none' } }), down, wiped)).toBe('');
    expect(warns(linked('etcd0'), down, linked('etcd2'))).toBe('');
  });

  it('requires --without for an unreachable node, which rejoins later', () => {
    const unreachable: RestoreNodeFacts = { name: 'etcd2', kind: 'silent', why: 'no route to etcd2' };
    expect(refuses(replaced(unreachable))).toMatch(/^no route to etcd2 -> .*--without etcd2/);
    const plan = restores(replaced(unreachable, { without: ['etcd2'] }));
    expect(plan.nodes).toEqual(['etcd0', 'etcd1']);
    expect(plan.steps.at(-1)).toBe('etcd2 rejoins once it is back online and you run restore --resume');
    expect(plan.warnings.join()).toMatch(/2-member cluster cannot tolerate/);
  });

  it('warns that nodes excluded with --without may keep acknowledging writes if they form a majority', () => {
    const plan = restores(facts({ without: ['etcd1', 'etcd2'] }));
    expect(plan.warnings.join()).toMatch(/form a majority: .*may keep acknowledging writes/);
    expect(refuses(facts({ without: ['etcd0', 'etcd1', 'etcd2'] }))).toContain(
      'exclude fewer nodes with --without',
    );
  });

  it('is refused if --without has a mistyped name, which would replace the data on the intended node', () => {
    expect(() => requireRestorable(facts({ without: ['ectd2'] }), 'refused')).toThrow('refused');
    expect(requireRestorable(facts(), 'refused').nodes).toHaveLength(3);
  });

  it('warns if it only reaches the highest revision that clients have seen', () => {
    expect([20, 21].map((bumpRevision) => restores(facts({ bumpRevision })).goesBack)).toEqual([true, false]);
  });

  it('excludes nodes that an operator removed', () => {
    expect(restores(facts({ removed: ['etcd1'] })).nodes).toEqual(['etcd0', 'etcd2']);
  });

  it.each<[string, RestoreNodeFacts, RegExp]>([
    [
      'foreign data',
      linked('etcd2', { data: { kind: 'foreign', why: 'it holds photos' } }),
      /it holds photos -> .*mv /,
    ],
    [
      'another file system',
      linked('etcd2', { fileSystem: 'other' }),
      /unmounted volume -> .*accept-disk etcd2/s,
    ],
    ['data that cannot be moved', linked('etcd2', { moveBlocker: 'immutable' }), /immutable -> .*lsattr/s],
    ['an unreadable data directory', linked('etcd2', { data: { kind: 'unknown', why: 'EIO' } }), /EIO/],
    ['too little disk space', linked('etcd2', { freeBytes: GiB }), /1\.00 GiB free .* needs 1\.22 GiB/],
    [
      'an agent that was never configured',
      linked('etcd2', { generation: 0 }),
      /never configured -> coordinator bootstrap/,
    ],
  ])('is refused if a node has %s', (_what, node, pattern) => {
    expect(refuses(replaced(node))).toMatch(pattern);
  });

  it('of a database copy without a checksum requires --skip-hash-check', () => {
    const snapshot = { ...facts().snapshot, seal: 'none' as const };
    expect(refuses(facts({ snapshot }))).toMatch(/no SHA-256 checksum.*--skip-hash-check/);
    expect(restores(facts({ snapshot, allowNoChecksum: true })).nodes).toHaveLength(3);
  });

  it('does not say that an unchanged revision goes back', () => {
    expect(restores(facts({ bumpRevision: 20 })).warnings).toEqual([
      expect.stringContaining('the revision stays at 120'),
    ]);
  });

  it("raises the revision above every member's or, if the revision will decrease, warns which clients to stop", () => {
    const snapshot = { ...facts().snapshot, isKubernetes: true };
    const raised = restores(facts());
    expect(raised).toMatchObject({ bumpRevision: 1_000_000_020, goesBack: false });
    expect(raised.warnings.join()).not.toMatch(/goes back|kube/);
    expect(restores(facts({ snapshot, bumpRevision: 0 }))).toMatchObject({
      goesBack: true,
      warnings: [expect.stringMatching(/goes back from 120 to 100 \(omit --bump-revision.*Kubernetes data/)],
    });
    expect(restores(facts({ canBump: false }))).toMatchObject({
      bumpRevision: 0,
      goesBack: true,
      warnings: [
        expect.stringMatching(/raising the revision requires etcd.*stop Kubernetes API servers, Patroni/),
      ],
    });
    expect(refuses(facts({ bumpRevision: 5, canBump: false }))).toMatch(/omit --bump-revision/);
  });

  it("does not count an earlier restore's revision bump as lost revisions", () => {
    const billion = 1_000_000_000;
    const now = String(billion + 670);
    const revisions = { highest: now, raises: [{ from: '100', to: String(billion + 100) }] };
    const repeated = restores(replaced(linked('etcd2', { revision: now }), { revisions }));
    expect(repeated.losses.at(-1)).toBe(`etcd2 is at revision ${now}: the 570 newest revisions will be lost`);
    expect(100 + repeated.bumpRevision).toBeGreaterThan(Number(now));
  });
});
