/** Tests what an operator gets after forgetting sudo, or using it unnecessarily. */
import { type FileStatus, linuxAccounts } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { coordinator, setCommandArgs } from '../../base/advice/suggested-commands.js';
import type { Failure } from '../../base/failure.js';
import { localDisk } from '../../base/local-disk.js';
import { StateDir } from './state-dir.js';

const ann = 1000;
const ofAnn = '/home/ann/.local/state/etcd-coordinator';
const ofRoot = '/var/lib/etcd-coordinator';
const denied: FileStatus = { kind: 'denied', code: 'EACCES' };
const ownedBy = (uid: number) => ({ kind: 'file', uid }) as FileStatus;

beforeEach(() => {
  setCommandArgs(['status']);
  vi.stubEnv('XDG_STATE_HOME', '/home/ann/.local/state');
  vi.stubEnv('SUDO_USER', 'ann');
  vi.spyOn(linuxAccounts, 'lookupAccount').mockResolvedValue({
    kind: 'account',
    uid: ann,
    gid: ann,
    home: '/home/ann',
  });
  vi.spyOn(localDisk.files, 'exists').mockResolvedValue(false);
});

afterEach(() => {
  setCommandArgs([]);
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** `topologies` has the status of `cluster.yaml` in each state directory. */
function open(uid: number, path: string, topologies: Record<string, FileStatus>) {
  vi.spyOn(process as { getuid(): number }, 'getuid').mockReturnValue(uid);
  vi.spyOn(localDisk.files, 'stat').mockImplementation(
    async (file) => topologies[file.replace('/cluster.yaml', '')] ?? { kind: 'missing' },
  );
  return StateDir.open(path).then(
    () => 'opened',
    ({ parts }: Failure) => parts,
  );
}

it("without sudo, the error names root's state, and suggests only sudo", async () => {
  expect(await open(ann, ofAnn, { [ofRoot]: denied })).toEqual({
    exit: 'usage',
    what: `there is no coordinator state in ${ofAnn}`,
    cause: `root has a state directory, ${ofRoot}`,
    next: `sudo ${coordinator()} status`,
  });
  expect(await open(ann, ofRoot, { [ofRoot]: denied })).toMatchObject({
    next: expect.stringContaining('use sudo'),
  });
});

it("with sudo, the error names the user's own state", async () => {
  expect(await open(0, ofRoot, { [ofAnn]: ownedBy(ann) })).toMatchObject({
    cause: `ann has a state directory, ${ofAnn}`,
    next: `${coordinator()} status   # as ann, without sudo`,
  });
});

it('the usual advice remains if no state exists, or if the directory is not the default', async () => {
  const usual = { next: expect.stringMatching(/^to create a cluster/) };
  expect(await open(ann, ofAnn, {})).toMatchObject(usual);
  expect(await open(0, ofRoot, {})).toMatchObject(usual);
  expect(await open(ann, '/srv/mistyped', { [ofRoot]: denied })).toMatchObject(usual);
});
