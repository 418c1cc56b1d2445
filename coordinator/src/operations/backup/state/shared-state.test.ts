import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { StaleStateFailure } from '../../../cluster/specs/publish-specs.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { stateDigest, stateVersionsFile, unknownSpecDigest } from '../../../store/state/state-digest.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { encryptStateFiles } from '../../../store/state/state-encryption.js';
import { recordStateVersion } from '../../../store/state/state-versions.js';
import { changesIn, type Operator, SharedState } from '../../../testing/shared-state.js';
import { runDespiteOtherDirectories } from './catch-up.js';
import { newerCopyFile } from './refresh-state.js';
import { createStateFromFiles } from './transfer-state.js';

let shared: SharedState;
let first: Operator;
let second: Operator;
beforeEach(async () => {
  shared = await SharedState.create();
  ({ first, second } = shared);
});

const changesOf = async (operator: Operator) => changesIn(await operator.files());
const destinations = () => [...shared.copies.values(), shared.backups];
const signer = JSON.stringify({ program: ['/bin/sign'] });

test('an outdated directory refuses a change, and a dry run only warns', async () => {
  await first.issue();
  const before = [await second.files(), destinations()];
  await expect(second.issue()).rejects.toMatchObject({
    parts: { exit: 'refused', what: expect.stringContaining('is behind'), next: 'coordinator state refresh' },
  });
  await second.change(async () => {}, { dryRun: true });
  expect(second.printed[0]).toContain('is behind');
  expect([await second.files(), destinations()]).toEqual(before);
});

test('a refresh brings a rotated CA, keeps the previous key, and creates no new version', async () => {
  const previous = second.read('ca/peer-ca-key.pem');
  await first.rotateCa();
  const before = destinations();
  expect((await second.refresh({ dryRun: true })).changes).toContain('peer CA: rotated');
  expect(second.read('ca/peer-ca-key.pem')).toBe(previous);
  const { previousFiles } = await second.refresh();
  expect(await second.files()).toEqual(await first.files());
  expect(readFileSync(join(previousFiles!, 'ca/peer-ca-key.pem'), 'utf8')).toBe(previous);
  expect(destinations()).toEqual(before);
});

test("a merge combines one side's configuration with both sides' certificates and revocations", async () => {
  const issued = await first.issue();
  await second.refresh();
  const made = [issued, await first.configure(), await first.issue()];
  made.push(await shared.withoutAgents(() => second.revoke(issued)));
  expect((await second.refresh()).newerCopies).toEqual([]);
  await first.refresh();
  expect([await changesOf(first), await changesOf(second)]).toEqual([made.sort(), made]);
});

test.each<[string, () => Promise<string>, string]>([
  ['a CA rotation', () => first.rotateCa(), 'peer CA: rotated'],
  [
    'an unfinished operation',
    () => first.configure(() => shared.fake.updateRecord({ resetting: true })),
    'an unfinished operation',
  ],
])('a certificate is not merged with %s until the operator chooses', async (_, change, shown) => {
  const setting = await change();
  const issued = await shared.withoutAgents(() => second.issue());
  const before = [await second.files(), destinations()];
  const { conflict } = await second.refresh();
  expect(conflict.join('\n')).toContain(shown);
  expect(conflict.join('\n')).toMatch(/Only in this directory:\n.*issued to app/);
  await expect(second.refresh({ discardLocal: true })).rejects.toThrow('requires confirmation');
  expect([await second.files(), destinations()]).toEqual(before);
  await second.refresh({ discardLocal: true, yes: true });
  expect(await changesOf(second)).toEqual([issued, setting]);
});

test('a copy that was missed while its host was down is merged, even after 101 other changes', async () => {
  const [holder, ...others] = shared.fake.nodes;
  shared.bucket.isReadOnly = true;
  const missed = await shared.withoutAgents(() => first.issue(), others);
  const issued = await shared.withoutAgents(async () => {
    const state = StateDir.unchecked(second.path);
    for (let count = 0; count < 101; count++) {
      await state.write(String(count), 'ca', 'notes');
      await recordStateVersion(state, await second.files());
    }
    return second.issue();
  }, [holder]);
  await expect(second.issue()).rejects.toThrow('has diverged');
  await second.backUp();
  expect(changesIn(await shared.decrypt(shared.copies.get('etcd0')!.text))).toEqual([missed]);
  await second.refresh();
  await first.refresh();
  expect(first.read('ca/notes')).toBe('100');
  expect(await changesOf(first)).toEqual([missed, issued].sort());
});

test.each<[string, string[], string]>([
  ['a CA key', ['ca', 'peer-ca-key.pem'], signer],
  ['a credentials file', ['cfssl', 'credentials'], 'credential_process = /bin/sign\n'],
])('a new program in place of %s needs a confirmation', async (_, path, text) => {
  await first.configure(async ({ state }) => {
    await state.makeDirectory(path[0]!);
    await state.write(text, ...path);
  });
  const before = await second.files();
  await expect(second.refresh()).rejects.toThrow('requires confirmation');
  await second.refresh({ copies: 'unattended' });
  expect(await second.files()).toEqual(before);
  expect((await second.refresh({ yes: true })).changes.at(-1)).toMatch(/^new program: .*\/bin\/sign/);
});

test('a copy is judged by its content, so an old one under a new label is only replaced', async () => {
  const old = shared.copies.get('etcd1')!.text;
  const issued = await first.issue();
  shared.copies.set('etcd1', { text: old, version: { counter: 99, digest: 'f'.repeat(64) } });
  expect(await first.refresh()).toMatchObject({ newer: false, newerCopies: [] });
  expect(changesIn(await shared.decrypt(shared.copies.get('etcd1')!.text))).toEqual([issued]);
});

test('a copy cannot write outside the exported files, and cannot replace the backup key', async () => {
  const files = { ...(await first.files()), 'commit.json': '[]', 'ca/notes': 'new' };
  const send = async (content: typeof files, counter: number) => {
    const text = await encryptStateFiles(content, 'c1', shared.passphrases[0]!);
    shared.copies.set('etcd0', { text, version: { counter, digest: stateDigest(content) } });
  };
  const key = (await readBackupKey(StateDir.unchecked(first.path)))!;
  await send({ ...files, ...{ 'backup-key.json': JSON.stringify({ ...key, passphrase: 'known' }) } }, 8);
  expect((await second.refresh()).newerCopies).toMatchObject([{ relation: 'unknown' }]);
  await send(files, 9);
  expect((await second.refresh()).changes).toEqual(['ca/notes: added']);
  expect(existsSync(join(second.path, 'commit.json'))).toBe(false);
});

test("after a colleague's key rotation, no destination is written until the downloaded copy is imported", async () => {
  const issued = await shared.withoutAgents(() => {
    second.isInterrupted = true;
    return second.issue();
  });
  second.isInterrupted = false;
  await shared.withoutAgents(() => first.rotateKey(), [shared.fake.nodes[2]]);
  const before = destinations();
  await second.backUp();
  expect((await second.refresh()).newerCopies.map(({ relation }) => relation)).toContain('unknown');
  expect(destinations()).toEqual(before);
  await second.import(second.read(newerCopyFile));
  await first.refresh();
  expect(second.read('backup-key.json')).toBe(first.read('backup-key.json'));
  expect(await changesOf(first)).toEqual([issued]);
});

test('a key rotation in an outdated directory merges certificates, but takes no configuration unasked', async () => {
  const issued = await first.issue();
  expect((await second.rotateKey()).unmerged).toBeUndefined();
  await first.import(shared.copies.get('etcd0')!.text);
  const setting = await first.configure();
  const before = destinations();
  const { unmerged } = await second.rotateKey();
  expect(await changesOf(second)).toEqual([issued]);
  expect([...shared.copies.values()]).toEqual(before.slice(0, 3));
  const key = second.read('backup-key.json');
  expect(await second.refresh()).toMatchObject({ needsRecoveryFile: false });
  await second.import(readFileSync(unmerged!, 'utf8'));
  expect(await shared.decrypt(shared.copies.get('etcd0')!.text)).toMatchObject({ 'backup-key.json': key });
  expect(await changesOf(second)).toEqual([issued, setting]);
  expect(existsSync(unmerged!)).toBe(false);
});

test('a key rotation does not let an outdated directory supersede a backup that it has not merged', async () => {
  const setting = await shared.withoutAgents(() => first.configure());
  const { unmerged } = await second.rotateKey();
  const newest = () => shared.decrypt(shared.backups.at(-1)!);
  expect(changesIn(await newest())).toEqual([setting]);
  await second.import(readFileSync(unmerged!, 'utf8'));
  expect(changesIn(await newest())).toEqual([setting]);
  expect(await newest()).toMatchObject({ 'backup-key.json': second.read('backup-key.json') });
});

test("without the agents' copies, the bucket still gets no state that lacks its changes", async () => {
  for (const { path } of [first, second]) await StateDir.unchecked(path).remove(stateVersionsFile);
  await first.backUp();
  await second.refresh();
  const one = await first.issue();
  const two = await second.issue();
  expect(changesIn(await shared.decrypt(shared.backups.at(-1)!))).toEqual([one]);
  await second.refresh();
  expect(changesIn(await shared.decrypt(shared.backups.at(-1)!))).toEqual([one, two].sort());
});

test("a later command in the same directory is not mistaken for another directory's", async () => {
  const [node] = shared.fake.nodes;
  node.before['stateCopy.write'] = async () => {
    delete node.before['stateCopy.write'];
    await first.issue();
  };
  await first.issue();
  expect(first.printed).toEqual([]);
  for (const { text } of shared.copies.values())
    expect(changesIn(await shared.decrypt(text))).toHaveLength(2);
});

test("changes that a refresh took from the specs yield to the colleague's complete record", async () => {
  for (const node of shared.fake.nodes) node.amend('login.get', { login: 'name:password' });
  expect((await second.refresh()).changes).toEqual(['etcd login: copied from the agents']);
  second.isInterrupted = true;
  const issued = await second.issue();
  const setting = await first.configure();
  expect((await second.refresh()).newerCopies).toEqual([]);
  expect(await changesOf(second)).toEqual([issued, setting]);
});

test('an import refuses the directory of another cluster with the same name', async () => {
  const other = `${first.path}-other`;
  await createStateFromFiles(other, { 'cluster.yaml': first.read('cluster.yaml'), 'ca/notes': '' }, 'file');
  const operator = Object.assign(Object.create(first) as Operator, { path: other });
  await expect(operator.import(shared.backups[0]!)).rejects.toThrow('already contains');
});

test('a recovery is not refused by a newer copy, and repeats after a refresh if the generation is newer', async () => {
  const issued = await first.issue();
  const seen: string[][] = [];
  await runDespiteOtherDirectories(second.context, { copies: 'unattended' }, async (context) => {
    expect(context.ignoresNewerCopies).toBe(true);
    if (seen.push(await changesOf(second)) === 1)
      throw new StaleStateFailure({ exit: 'refused', what: 'stale' });
  });
  expect(seen).toEqual([[], [issued]]);
});

test('if two commands raced for a generation, either choice leaves the specs to be read from the agents', async () => {
  const record = (operator: Operator) => JSON.parse(operator.read('bootstrap.json'));
  const publish = (operator: Operator, letter: string) =>
    operator.configure(({ state }) =>
      state.writeJson(
        { ...record(operator), generation: 9, specsSha256: letter.repeat(64) },
        'bootstrap.json',
      ),
    );
  await publish(first, 'a');
  await shared.withoutAgents(() => publish(second, 'b'));
  await second.refresh({ discardLocal: true, yes: true });
  expect(record(second).specsSha256).toBe(unknownSpecDigest);
});

test('an import with --discard-local brings back the configuration of an earlier copy', async () => {
  const earlier = shared.copies.get('etcd0')!.text;
  await first.configure();
  const issued = await first.issue();
  await first.import(earlier, { discardLocal: true, yes: true });
  await second.refresh();
  expect(await changesOf(second)).toEqual([issued]);
});
