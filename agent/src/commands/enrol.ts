/** `etcd-agent enrol` installs a join token for the agent. The coordinator then completes the enrolment. */

import { readFileSync } from 'node:fs';
import { linuxFiles } from '@etcd-agent/platform';
import { decodeJoinToken } from '@etcd-agent/protocol';
import { decodeText } from '@etcd-agent/strict-yaml';
import { authorizeNewCoordinator } from '../certificates/replaced-coordinator.js';
import { agentPaths, type ConfigSources, loadConfig } from '../host/config.js';
import { AgentStore } from '../host/state/store.js';

export async function enrol(
  sources: ConfigSources,
  tokenFile: string,
  replacesCoordinator: boolean,
): Promise<void> {
  const config = loadConfig(sources);
  const source = tokenFile === '-' ? 'standard input' : tokenFile;
  const decoded = decodeText(read(tokenFile), { allowsInvalidBytes: true });
  if (decoded.kind === 'problem') throw new Error(`${source} ${decoded.message}`);
  const { text } = decoded;
  const reading = decodeJoinToken(text);
  if (reading.kind === 'malformed') {
    throw withNext(
      `${source} does not contain a valid join token: ${reading.why}`,
      'run coordinator token NODE on the coordinator to create a token',
    );
  }
  const { token } = reading;
  if (Date.parse(token.expiresAt) <= Date.now()) {
    throw withNext(
      `the join token in ${source} expired at ${token.expiresAt}`,
      `coordinator token ${token.node}`,
    );
  }
  const paths = agentPaths(config);
  const store = new AgentStore(linuxFiles, paths);
  await store.prepare();
  const identity = await store.identity();
  const spec = replacesCoordinator ? await store.spec() : undefined;
  // The cluster's name was lost with the state directory, so the new coordinator may have chosen another one.
  if (identity !== undefined && identity.cluster !== token.cluster && spec === undefined) {
    throw withNext(
      `this host is enrolled as ${identity.node} of cluster ${identity.cluster}, but the token is for ${token.node} of ${token.cluster}`,
      `move ${config.stateDir} aside first if you intend to enrol this host in a different cluster; if the coordinator's state is lost, add --replace-coordinator (see docs/guides/lost-coordinator.md)`,
    );
  }
  if (identity !== undefined && identity.node !== token.node) {
    throw withNext(
      `this host is enrolled as ${identity.node}, but the token is for ${token.node}`,
      `use the token for ${identity.node}, or move ${config.stateDir} aside`,
    );
  }
  if (spec !== undefined) await authorizeNewCoordinator({ files: linuxFiles, paths }, token, spec);
  await store.saveJoinToken(text);
  process.stderr.write(
    `Token for ${token.node} of cluster ${token.cluster} installed, valid until ${token.expiresAt}.\n` +
      `  next: ${spec === undefined ? 'coordinator bootstrap' : 'coordinator adopt take'}, on the coordinator host (etcd-agent must be running on this host)\n`,
  );
}

function read(tokenFile: string): Buffer {
  try {
    return readFileSync(tokenFile === '-' ? 0 : tokenFile);
  } catch (error) {
    throw new Error(`cannot read ${tokenFile}: ${(error as Error).message}`, { cause: error });
  }
}

function withNext(message: string, next: string): Error {
  return Object.assign(new Error(message), { next });
}
