import {
  chmodSync,
  chownSync,
  linkSync,
  mkdirSync,
  readdirSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../testing/scratch.js';
import { grantPathAccess } from './grant-path-access.js';

const caller = { uid: process.getuid!(), gid: process.getgid!() };
/** Only root can give a file away. For other users, these tests check only the modes. */
const user = { name: 'etcd', owner: caller.uid === 0 ? { uid: 1234, gid: 2345 } : caller };

function setUp() {
  const root = temporaryDirectory();
  const directory = join(root, 'work');
  const input = join(root, 'snapshot');
  mkdirSync(directory);
  writeFileSync(input, '', { mode: 0o600 });
  return { directory, input, inside: join(directory, 'file') };
}

function accessOf(path: string) {
  const { uid, gid, mode } = statSync(path);
  return { uid, gid, mode: mode & 0o7777 };
}

test('the working directory is private to the program, and to the caller afterward', async () => {
  const { directory, inside } = setUp();
  writeFileSync(inside, '');
  const grant = await grantPathAccess({ directory }, user);
  expect(grant.user).toEqual(user);
  expect(accessOf(directory)).toEqual({ ...user.owner, mode: 0o700 });
  expect(accessOf(inside)).toEqual({ ...user.owner, mode: 0o600 });
  chmodSync(inside, 0o666);
  await grant.revoke();
  expect(accessOf(directory)).toEqual({ ...caller, mode: 0o700 });
  expect(accessOf(inside)).toEqual({ ...caller, mode: 0o600 });
});

test('an input is readable until its last reader has finished', async () => {
  const paths = setUp();
  const first = await grantPathAccess(paths, user);
  const second = await grantPathAccess({ ...setUp(), input: paths.input }, user);
  await first.revoke();
  expect(accessOf(paths.input)).toEqual({ uid: caller.uid, gid: user.owner.gid, mode: 0o640 });
  await second.revoke();
  expect(accessOf(paths.input)).toEqual({ ...caller, mode: 0o600 });
});

test('a link in the working directory gives no access to a file outside it', async () => {
  const { directory, input, inside } = setUp();
  chmodSync(input, 0o400);
  linkSync(input, inside);
  const grant = await grantPathAccess({ directory }, user);
  symlinkSync(input, join(directory, 'link'));
  await expect(grant.revoke()).rejects.toThrow('not a regular file');
  expect(accessOf(input)).toEqual({ ...caller, mode: 0o400 });
});

test.runIf(caller.uid === 0).each([
  ['600', true],
  ['640', true],
  ['644', false],
])("another program's input keeps its owner and its mode %s", async (mode, isCopied) => {
  const { directory, input } = setUp();
  chownSync(input, 77, 77);
  chmodSync(input, mode);
  const before = accessOf(input);
  const { inputCopy, revoke } = await grantPathAccess({ directory, input }, user, directory);
  expect(accessOf(input)).toEqual(before);
  expect(inputCopy && accessOf(inputCopy)).toEqual(isCopied ? { ...user.owner, mode: 0o600 } : undefined);
  await revoke();
  expect([accessOf(input), readdirSync(directory)]).toEqual([before, []]);
});
