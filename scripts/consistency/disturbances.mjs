// What a cluster goes through while `npm run test:consistency` records its clients: members are broken, or a command changes the running
// cluster. Each function yields what it has done, such as "etcd1 wiped", when the cluster is whole again.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';

export const nodes = ['etcd0', 'etcd1', 'etcd2'];
/** The judge reads the log of the first node, which never loses it. */
const others = nodes.slice(1);
const faults = { kill: nodes, hang: nodes, wipe: others, corrupt: others, remove: others };

/**
 * @typedef {object} Scene
 * @property {string} home a directory for files
 * @property {string} seed
 * @property {string[]} route versions of etcd to go to, one after the other
 * @property {(version: string) => void} install puts that etcd where the playground has its own
 * @property {(...words: string[]) => Promise<string>} playground runs `coordinator playground` with them
 * @property {(...words: string[]) => Promise<string>} coordinator runs `coordinator` on the playground's state
 */

/** @type {Record<string, (scene: Scene) => AsyncGenerator<string>>} */
export const disturbances = {
  /** Every fault once; the same seed gives the same faults. */
  async *faults({ seed, playground }) {
    const number = (words) => createHash('sha256').update(`${seed} ${words}`).digest().readUInt32BE();
    for (const fault of Object.keys(faults).sort((a, b) => number(a) - number(b))) {
      const node = faults[fault][number(`${fault} node`) % faults[fault].length];
      await playground('break', node, `--${fault}`);
      yield `${node} ${fault}`;
    }
  },

  async *settings(scene) {
    for (const interval of [120, 100]) yield* setHeartbeat(scene, interval);
  },

  async *moves(scene) {
    for (const node of nodes) yield* movePeerPort(scene, node);
  },

  async *members(scene) {
    for (const node of others) yield* replaceMember(scene, node);
  },

  async *versions({ home, route, install, coordinator }) {
    for (const version of route) {
      install(version);
      await coordinator('upgrade', '--yes', '--snapshot', join(home, `${Date.now()}.db`));
      yield `etcd ${version}`;
    }
  },

  /** One step of each other activity. */
  async *mixed(scene) {
    await scene.playground('break', 'etcd1', '--wipe');
    yield 'etcd1 wipe';
    yield* setHeartbeat(scene, 120);
    yield* movePeerPort(scene, 'etcd0');
    yield* replaceMember(scene, 'etcd2');
    yield* disturbances.versions(scene);
  },
};

async function* setHeartbeat(scene, interval) {
  await applyChanged(scene, (text) =>
    text.replace(/heartbeatInterval: \d+/, `heartbeatInterval: ${interval}`),
  );
  yield `heartbeat ${interval} ms`;
}

/** The client ports stay, because the recording clients know no others. */
async function* movePeerPort(scene, node) {
  const port = await freePort();
  await applyChanged(scene, (text) =>
    text.replace(new RegExp(`(name: ${node},.* peerPort: )\\d+`), `$1${port}`),
  );
  yield `${node} at another port`;
}

async function* replaceMember({ coordinator }, node) {
  // Two members cannot restart without downtime, so the command leaves that pending and exits with 3.
  await coordinator('member', 'remove', node, '--yes').catch((error) => {
    if (!error.facts?.tail?.includes('restart --pending')) throw error;
  });
  yield `${node} removed`;
  await coordinator('member', 'replace', node, '--yes');
  yield `${node} added`;
}

async function applyChanged({ home, coordinator }, change) {
  const file = join(home, 'cluster.yaml');
  writeFileSync(file, change(await coordinator('topology')));
  await coordinator('apply', '-f', file, '--no-converge', '--yes');
}

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  server.close();
  await once(server, 'close');
  return port;
}

/** Exchanges the programs in `to` for those beside `etcd`, as a package manager does: a running one keeps its file. */
export function exchangePrograms(etcd, to) {
  mkdirSync(to, { recursive: true });
  for (const name of readdirSync(dirname(etcd))) {
    copyFileSync(join(dirname(etcd), name), join(to, `${name}.new`));
    renameSync(join(to, `${name}.new`), join(to, name));
  }
}
