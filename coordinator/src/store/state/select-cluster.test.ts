import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { applyCommand, suggestedApplyCommand } from '../../base/advice/apply-commands.js';
import { rerunCommand, setClusterFlag, setCommandArgs } from '../../base/advice/suggested-commands.js';
import { promptForConfirmation } from '../../operations/runner/confirm.js';
import { refuseOtherCluster } from '../topology/other-cluster.js';
import { parseTopology } from '../topology/read.js';
import {
  type ClusterChoice,
  describesOtherCluster,
  refuseBackupOfOtherCluster,
  selectCluster,
} from './select-cluster.js';

let home: string;
const first = 'etcd-coordinator';
const further = (name: string) => `etcd-coordinator-clusters/${name}`;
const yaml = (name: string, ...hosts: number[]) =>
  `name: ${name}\nnodes: [${hosts.map((host) => `{ name: n${host}, address: 10.0.0.${host} }`).join(', ')}]\n`;

function write(path: string, contents: string | Buffer): string {
  mkdirSync(dirname(join(home, path)), { recursive: true });
  writeFileSync(join(home, path), contents);
  return join(home, path);
}

/** Returns the directory relative to the home, and the name that printed commands get. */
function select(choice: ClusterChoice, environment = {}): [string, string | undefined] {
  const { stateDir, name } = selectCluster(choice, { XDG_STATE_HOME: home, ...environment });
  return [stateDir.replace(`${home}/`, ''), name];
}

const apply = (text: string | Buffer, environment = {}) =>
  select({ file: write('file.yaml', text), createsState: true }, environment);
const addStaging = () => write(`${further('staging')}/cluster.yaml`, yaml('staging', 4));

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'clusters-'));
  vi.spyOn(process as { getuid(): number }, 'getuid').mockReturnValue(1000);
  write(`${first}/cluster.yaml`, yaml('prod', 1, 2, 3));
});
afterEach(() => {
  vi.restoreAllMocks();
  setClusterFlag(undefined);
  setCommandArgs([]);
  rmSync(home, { recursive: true });
});

it("a host's only cluster needs no option", () => {
  expect(select({})).toEqual([first, undefined]);
  expect(apply(yaml('prod', 7))).toEqual([first, undefined]);
});

it('a file with another name and other hosts gets its own directory, however it was saved', () => {
  const expected = [further('010'), '010'];
  expect(apply(yaml('010', 4))).toEqual(expected);
  expect(apply(Buffer.from(`\ufeff${yaml('010', 4).replaceAll('\n', '\r\n')}`, 'utf16le'))).toEqual(expected);
});

it("a file with another name and one of a cluster's hosts selects that cluster, which refuses it", () => {
  addStaging();
  expect(apply(yaml('dev', 4, 5))).toEqual([further('staging'), 'staging']);
});

it("a file with one cluster's name and another's host is refused", () => {
  addStaging();
  expect(() => apply(yaml('prod', 1, 2, 4))).toThrow('lists hosts of cluster staging: 10.0.0.4');
});

it('with several clusters, the first stays the default, and each is named', () => {
  addStaging();
  expect(select({})).toEqual([first, 'prod']);
  expect(select({ cluster: 'prod' })).toEqual([first, 'prod']);
  expect(select({}, { COORDINATOR_CLUSTER: 'staging' })).toEqual([further('staging'), 'staging']);
});

it('--state comes first, then --cluster, COORDINATOR_STATE, the file and COORDINATOR_CLUSTER', () => {
  addStaging();
  const both = { COORDINATOR_STATE: '/e', COORDINATOR_CLUSTER: 'staging' };
  expect(select({ state: '/f', cluster: 'staging' }, both)).toEqual(['/f', undefined]);
  expect(select({ cluster: 'prod' }, both)).toEqual([first, 'prod']);
  expect(apply(yaml('prod', 1), both)).toEqual(['/e', undefined]);
  expect(apply(yaml('prod', 1), { ...both, COORDINATOR_STATE: '' })).toEqual([first, 'prod']);
});

it('a mistyped or contradictory name selects nothing', () => {
  addStaging();
  expect(() => select({ cluster: 'stagin' })).toThrow('this host has no cluster stagin');
  expect(() => select({ cluster: '../x', createsState: true })).toThrow('not a valid cluster name');
  expect(() => select({ cluster: '' })).toThrow('not a valid cluster name');
  const file = write('prod.yaml', yaml('prod', 1));
  expect(() => select({ cluster: 'staging', file })).toThrow('but --cluster names staging');
});

it('after the first cluster is destroyed, no other becomes the default', () => {
  addStaging();
  rmSync(join(home, first, 'cluster.yaml'));
  write(`${first}/destruction.json`, '{"cluster": "prod"}');
  expect(select({})).toEqual([first, 'prod']);
  expect(apply(yaml('dev', 5))).toEqual([further('dev'), 'dev']);
  rmSync(join(home, first, 'destruction.json'));
  expect(() => select({})).toThrow('no default cluster');
  expect(apply(yaml('staging', 4))).toEqual([further('staging'), 'staging']);
  expect(apply(yaml('dev', 5))).toEqual([first, 'dev']);
});

it('a damaged first directory is reported instead of being bypassed by a second one', () => {
  write(`${first}/cluster.yaml`, '\0\0');
  expect(apply(yaml('prod', 1))[0]).toBe(first);
  expect(() => select({ cluster: 'staging' })).toThrow('no cluster staging');
});

it("advice does not name a file that has become another cluster's", () => {
  expect(describesOtherCluster(write('cluster.yaml', yaml('staging', 4)), 'prod')).toBe(true);
  expect(describesOtherCluster(join(home, 'cluster.yaml'), 'staging')).toBe(false);
});

it("another cluster's backup is refused with the command that selects that cluster", () => {
  setCommandArgs(['apply', '-f', 'x']);
  const refuse = (stateDir: string) =>
    refuseBackupOfOtherCluster(join(home, stateDir), 'the file', 'staging');
  const refusal = {
    parts: expect.objectContaining({ next: expect.stringMatching(/ --cluster staging apply -f x$/) }),
  };
  expect(() => refuse(first)).toThrow(expect.objectContaining(refusal));
  expect(() => refuse('new')).not.toThrow();
  setClusterFlag('stagin');
  expect(() => refuse('new')).toThrow(expect.objectContaining(refusal));
});

it('printed commands and prompts name the cluster, unless a file does', async () => {
  setClusterFlag('staging');
  setCommandArgs(['restart', '--cluster', 'staging', 'n4']);
  expect(rerunCommand('--yes')).toMatch(/coordinator --cluster staging restart n4 --yes$/);
  expect(suggestedApplyCommand()).toMatch(/coordinator --cluster staging apply -f FILE$/);
  expect(applyCommand('staging.yaml')).toMatch(/coordinator apply -f staging.yaml$/);
  const prompt = vi.fn(async () => 'y');
  await promptForConfirmation({ question: 'Remove 2 snapshots?' }, { show() {}, prompt });
  expect(prompt).toHaveBeenCalledWith('Cluster staging: Remove 2 snapshots? [y/N] ');
});

it.each([
  [[4, 5, 6], false],
  [[3, 4, 5], false],
  [[1, 2, 3], true],
])('the refusal of another name with the hosts %j mentions destroy: %s', async (hosts, mentions) => {
  const parse = (text: string) => parseTopology(text, 'c.yaml', () => '').topology;
  const refuse = () =>
    refuseOtherCluster(parse(yaml('prod', 1, 2, 3)), parse(yaml('staging', ...hosts)), 'c.yaml');
  const { parts } = await Promise.try(refuse).then(
    () => expect.unreachable(),
    (error) => error,
  );
  expect(parts.next.includes('destroy')).toBe(mentions);
});
