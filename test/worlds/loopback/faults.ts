/** Faults to inject into a node of a loopback cluster. Healing them is left to the agents. */

import { once } from 'node:events';
import {
  closeSync,
  cpSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'vitest';
import { isPlanted } from '../../support/foreign-files.js';
import { kill, killAndWait, suspendAndWait, type TestNode } from '../../support/index.js';
import type { TestCluster } from '../../support/test-cluster.js';

/** Sends SIGSTOP to etcd, so that it holds its ports but does not respond until it is killed. */
export function suspendEtcd(node: TestNode): Promise<void> {
  return suspendAndWait(node.etcdPid()!);
}

/** Empties the data directory. etcd either runs on its open files for up to 30 s, or is killed immediately. */
export async function wipeDataDir(node: TestNode, etcd: 'running' | 'killed'): Promise<void> {
  for (const name of readdirSync(node.dataDir))
    if (!isPlanted(name)) removeAtomically(join(node.dataDir, name));
  if (etcd === 'killed') await node.killEtcd();
}

/** Keeps the directories: etcd lists them every 30 s to purge old files, and exits if one is missing. */
export function deleteDataFiles(node: TestNode): void {
  for (const name of ['wal', 'snap']) {
    const directory = join(node.dataDir, 'member', name);
    for (const file of readdirSync(directory)) if (!isPlanted(file)) rmSync(join(directory, file));
  }
}

/** Removes the data directory itself, and kills etcd. */
export async function removeDataDir(node: TestNode): Promise<void> {
  removeAtomically(node.dataDir);
  await node.killEtcd();
}

// Rename first, or an etcd that starts during the deletion would see some of the files.
function removeAtomically(path: string): void {
  const trash = `${path}.taken`;
  renameSync(path, trash);
  rmSync(trash, { recursive: true, force: true });
}

/** Flips one byte of a client's key in the middle of the WAL, and kills etcd. */
export async function corruptWal(node: TestNode): Promise<void> {
  await modifyThenKill(node, () => flipWalByte(node.dataDir, 'round-'));
}

/** Flips one byte in the middle occurrence of `text` in the WAL. etcd must not be running. */
export function flipWalByte(dataDir: string, text: string): void {
  const directory = join(dataDir, 'member', 'wal');
  const path = join(directory, readdirSync(directory).find((name) => name.endsWith('.wal'))!);
  const bytes = readFileSync(path);
  const found = offsetsOf(bytes, text);
  if (found.length < 4) throw new Error(`${path} contains too few client writes`);
  const at = found[found.length >> 1]!;
  overwrite(path, at, Buffer.of(bytes[at]! ^ 0xff));
}

/**
 * Clears one bit in the length of a record in the middle of the WAL. etcd must not be running. etcd 3.6 and earlier
 * treat the unreadable record as a torn write, and discard the log from there on.
 */
export function shortenWalRecord(dataDir: string): void {
  const directory = join(dataDir, 'member', 'wal');
  const path = join(directory, readdirSync(directory).find((name) => name.endsWith('.wal'))!);
  const bytes = readFileSync(path);
  const records: number[] = [];
  for (let at = 0; bytes.readUInt32LE(at) !== 0;) {
    const length = bytes.readUInt32LE(at);
    if (withoutHighestBit(length) >= recordHeaderBytes) records.push(at);
    const padding = bytes[at + 7]! & 0x80 ? bytes[at + 7]! & 0x07 : 0;
    at += 8 + length + padding;
  }
  const at = records[records.length >> 1]!;
  const shorter = Buffer.alloc(4);
  shorter.writeUInt32LE(withoutHighestBit(bytes.readUInt32LE(at)));
  overwrite(path, at, shorter);
}

/**
 * A record's type, checksum and data length. A record cut within these may still parse, and then fails its checksum.
 */
const recordHeaderBytes = 12;

function withoutHighestBit(length: number): number {
  return length ^ (1 << (31 - Math.clz32(length)));
}

/** The first pages of the database: the two meta pages and the one after them. */
const dbHeaderBytes = 3 * 4_096;

/** Truncates the database file after its first pages, and kills etcd. */
export async function truncateDb(node: TestNode): Promise<void> {
  await modifyThenKill(node, () => truncateSync(join(node.dataDir, 'member', 'snap', 'db'), dbHeaderBytes));
}

// If etcd were killed first, the agent would restart it while its files are being changed.
async function modifyThenKill(node: TestNode, change: () => void): Promise<void> {
  await suspendEtcd(node);
  change();
  await node.killEtcd();
}

function offsetsOf(bytes: Buffer, text: string): number[] {
  const found: number[] = [];
  for (let at = bytes.indexOf(text); at !== -1; at = bytes.indexOf(text, at + 1)) found.push(at);
  return found;
}

function overwrite(path: string, at: number, bytes: Buffer): void {
  const file = openSync(path, 'r+');
  writeSync(file, bytes, 0, bytes.length, at);
  closeSync(file);
}

/** Simulates a power failure by killing the agent and etcd. */
export async function powerOff(node: TestNode): Promise<void> {
  await node.terminateAgent();
  await Promise.all(node.etcdPids().map(killAndWait));
}

/** Copies the data directory of a powered-off host. */
export function copyDisk(node: TestNode): string {
  const copy = join(node.dir, 'copy-of-data');
  rmSync(copy, { recursive: true, force: true });
  cpSync(node.dataDir, copy, { recursive: true, preserveTimestamps: true });
  return copy;
}

/** Copies the data directory of a running etcd, which is suspended during the copy. */
export function copyLiveDataDir(node: TestNode): string {
  const pid = node.etcdPid()!;
  kill(pid, 'SIGSTOP');
  try {
    return copyDisk(node);
  } finally {
    kill(pid, 'SIGCONT');
  }
}

/** Replaces the contents of a powered-off host's data directory with `copy`. The directory itself is kept. */
export function rollBackDataDir(node: TestNode, copy: string): void {
  for (const name of readdirSync(node.dataDir)) {
    if (!name.startsWith('.quarantine-') && !isPlanted(name))
      rmSync(join(node.dataDir, name), { recursive: true, force: true });
  }
  cpSync(copy, node.dataDir, { recursive: true, preserveTimestamps: true });
}

/** The directories in a full host backup, including the agent's. Backups never include `/run`. */
const backedUp = ['stateDir', 'dataDir', 'confDir'] as const;

/** Backs up a powered-off host. */
export function backUpHost(node: TestNode): void {
  for (const name of backedUp)
    cpSync(node[name], backupOf(node, name), { recursive: true, preserveTimestamps: true });
}

/** Restores a powered-off host from its backup. */
export function restoreHost(node: TestNode): void {
  rmSync(node.runDir, { recursive: true, force: true });
  for (const name of backedUp) {
    rmSync(node[name], { recursive: true, force: true });
    cpSync(backupOf(node, name), node[name], { recursive: true, preserveTimestamps: true });
  }
}

function backupOf(node: TestNode, name: string): string {
  return join(node.dir, 'backup', name);
}

/** Deletes etcd.conf and etcd's certificates and keys, and kills etcd. */
export async function deleteEtcdConfig(node: TestNode): Promise<void> {
  rmSync(node.confDir, { recursive: true, force: true });
  await node.killEtcd();
}

/** Changes a value directly in a member's database file, bypassing the WAL. Returns the number of occurrences. */
export async function divergeStore(
  node: Pick<TestNode, 'dataDir' | 'etcdPids'>,
  value: string,
): Promise<number> {
  const path = join(node.dataDir, 'member', 'snap', 'db');
  const pids = node.etcdPids();
  try {
    // A commit could reuse a free page between the read and the write, which would then damage the tree.
    await Promise.all(pids.map(suspendAndWait));
    const bytes = readFileSync(path);
    const offsets = offsetsOf(bytes, value);
    for (const at of offsets) overwrite(path, at, Buffer.of(bytes[at]! ^ 0x20));
    return offsets.length;
  } finally {
    for (const pid of pids) kill(pid, 'SIGCONT');
  }
}

/** Reboots the hosts at new addresses and returns the `apply` command. Loopback cannot lose an address, so the old ports are occupied instead. */
export async function loseAddresses(
  cluster: TestCluster,
  { onTestFinished }: TestContext,
): Promise<string[]> {
  await cluster.killEverything();
  for (const [at, node] of cluster.nodes.entries()) {
    for (const port of [node.ports.client, node.ports.peer]) {
      const server = createServer((socket) => socket.destroy()).listen(port, node.address);
      onTestFinished(() => void server.close());
      await once(server, 'listening');
    }
    node.address = `127.0.0.${21 + at}`;
    node.configure({});
  }
  await cluster.startAgents();
  const stored = readFileSync(cluster.topologyFile, 'utf8');
  cluster.writeTopology(cluster.topologyText() + (/^snapshots:.*\n/m.exec(stored)?.[0] ?? ''));
  return ['apply', '-f', cluster.topologyFile, '--no-converge'];
}
