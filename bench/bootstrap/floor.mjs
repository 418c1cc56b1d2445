// The floor: the same etcd with what the product rendered, started by hand. Nothing is made, checked or written down on the way.
import { existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { stepMsMax } from './arguments.mjs';
import { end, start } from './owned-processes.mjs';
import { freePorts } from './ports.mjs';
import { writeThrough } from './write-through.mjs';

/** The etcd.conf files of a cluster of the product, as environments for a new cluster of the same shape. */
export function floorFrom({ nodes }) {
  return nodes.map(({ dir, name, clientPort, peerPort }) => {
    const text = readFileSync(join(dir, 'etc/etcd.conf'), 'utf8');
    const values = Object.fromEntries(
      [...text.matchAll(/^(ETCD_[A-Z_]+)="(.*)"$/gm)].map(([, key, value]) => [key, value]),
    );
    return { name, clientPort, peerPort, etc: join(dir, 'etc'), values };
  });
}

/** Milliseconds from the start of the three etcds to the last first write through one of them. Stops them again. */
export async function runFloor(members, { dir, etcd }) {
  mkdirSync(dir, { recursive: true });
  const read = ({ etc }, name) => readFileSync(join(etc, name));
  const targets = members.map((member) => ({
    host: '127.0.0.1',
    port: member.clientPort,
    ca: read(member, 'etcd-root-ca.pem'),
    cert: read(member, 'etcd.pem'),
    key: read(member, 'etcd-key.pem'),
  }));
  const began = performance.now();
  const startMember = ({ name, values }) => {
    const log = openSync(join(dir, `${name}.log`), 'a');
    const changed = {
      ETCD_DATA_DIR: join(dir, name),
      ETCD_INITIAL_CLUSTER_STATE: 'new',
      ETCD_INITIAL_CLUSTER_TOKEN: `floor-${dir}`,
    };
    const env = { PATH: process.env.PATH, ...values, ...changed };
    return start(etcd, [], { stdio: ['ignore', log, log], env, cwd: '/' });
  };
  // A new member queries its peers in URL order, and waits a second for each one that is also still starting. Members that
  // start together therefore lose 0, 1 or 2 s at random. As in the product, the first member starts ahead of the others.
  const [first, ...others] = members.toSorted((a, b) => a.peerPort - b.peerPort);
  const children = [startMember(first)];
  const hasWal = () => existsSync(join(dir, first.name, 'member/wal'));
  while (others.length > 0 && !hasWal() && performance.now() - began < stepMsMax) await sleep(2);
  children.push(...others.map(startMember));
  await Promise.all(targets.map((target) => writeThrough(target, stepMsMax)));
  const ms = performance.now() - began;
  await end(
    children.map(({ pid }) => pid),
    'SIGKILL',
  );
  return ms;
}

/** Milliseconds from the start of a single etcd with this member's settings and a 50 ms election timeout to its first write. */
export async function runSingleFloor(member, options) {
  const [clientPort, peerPort] = await freePorts(2);
  const [clientURL, peerURL] = [clientPort, peerPort].map((port) => `https://127.0.0.1:${port}`);
  const values = {
    ...member.values,
    ETCD_LISTEN_CLIENT_URLS: clientURL,
    ETCD_ADVERTISE_CLIENT_URLS: clientURL,
    ETCD_LISTEN_PEER_URLS: peerURL,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peerURL,
    ETCD_INITIAL_CLUSTER: `${member.name}=${peerURL}`,
    ETCD_HEARTBEAT_INTERVAL: '10',
    ETCD_ELECTION_TIMEOUT: '50',
  };
  return runFloor([{ ...member, clientPort, values }], options);
}
