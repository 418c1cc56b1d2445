/**
 * Enrolment must neither issue an identity to nor accept one from an unauthorized party: wrong tokens, relays and
 * echoed proofs. The legitimate agent must still be able to enrol afterward.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { loadOfflineCommands, silentContext } from '@etcd-agent/coordinator';
import { createCsr, generateKey, readCertificateRequest } from '@etcd-agent/pki';
import {
  agentProof,
  decodeJoinToken,
  encodeJoinToken,
  enrolmentKey,
  type JoinToken,
  linkPaths,
  subprotocols,
  tlsExporterBytes,
  tlsExporterLabel,
} from '@etcd-agent/protocol';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  agentTlsIdentity,
  coordinatorTlsIdentity,
  describeOutcome,
  freePorts,
  listenRaw,
  type ProgramOutcome,
  selfSignedIdentity,
  sleep,
  startMitmRelay,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';

const commands = await loadOfflineCommands();

let cluster: TestCluster;
let node: TestNode;
let other: TestNode;
const undo: (() => unknown)[] = [];

// The tests share a state directory, and each gets its own pair of hosts, `node` and `other`.
const pairsMax = 4;
let used = pairsMax;

beforeEach(async () => {
  if (used === pairsMax) {
    cluster = await testCluster({
      names: Array.from({ length: 2 * pairsMax }, (_, index) => `etcd${index}`),
    });
    await commands.initHandler(silentContext(cluster.stateDir), { file: cluster.topologyFile });
    used = 0;
  }
  [node, other] = cluster.nodes.slice(2 * used, 2 * used + 2) as [TestNode, TestNode];
  used += 1;
});
afterEach(async () => {
  for (const act of undo.splice(0).reverse()) await act();
  await Promise.all([node.terminateAgent(), other.terminateAgent()]);
});

async function tokenFor(name: string): Promise<string> {
  const request = { node: name, lifeMs: 600_000, replace: false };
  const { table } = await commands.tokenHandler(silentContext(cluster.stateDir), request);
  return table!.trim();
}

function read(text: string): JoinToken {
  const reading = decodeJoinToken(text);
  if (reading.kind !== 'ok') throw new Error(reading.why);
  return reading.token;
}

/** Runs `check`, which enrols every node that has a token, and returns the agent finding for one node. */
async function check(
  name: string,
): Promise<{ outcome: ProgramOutcome; result: string; message: string; next?: string }> {
  const outcome = await cluster.coordinator(['check', '-o', 'json']);
  const { findings } = JSON.parse(outcome.stdout) as {
    findings: { node: string; check: string; result: string; message: string; next?: string }[];
  };
  return { outcome, ...findings.find((each) => each.node === name && each.check === 'agent')! };
}

async function expectRefused(
  why: RegExp,
  message = /^the agent on \S+ refused the enrolment$/,
): Promise<void> {
  const { outcome, result, message: found, next } = await check(node.name);
  expect(outcome.code, describeOutcome(outcome)).toBe(7);
  expect(result).toBe('fail');
  expect(found).toMatch(message);
  expect(next).toBe(tokenAdvice());
  expect(existsSync(join(node.stateDir, 'identity.json'))).toBe(false);
  expect(existsSync(join(cluster.stateDir, 'nodes', `${node.name}.json`))).toBe(false);
  await waitFor(`the agent's log to match ${why}`, () => why.test(node.agentLog()));
  expect(audit().filter(({ action }) => action === 'enrol')).toContainEqual(
    expect.objectContaining({ node: node.name, outcome: 'refused' }),
  );
}

async function expectEnrolled(): Promise<void> {
  const { outcome, result } = await check(node.name);
  expect(result, describeOutcome(outcome)).toBe('ok');
  expect(existsSync(join(node.stateDir, 'join-token'))).toBe(false);
  expect(existsSync(join(cluster.stateDir, 'tokens', `${node.name}.json`))).toBe(false);
}

function audit(): { action: string; node?: string; outcome: string; detail?: Record<string, unknown> }[] {
  return readFileSync(join(cluster.stateDir, 'audit.jsonl'), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as ReturnType<typeof audit>[number]);
}

describe('a join token', () => {
  it('with the wrong secret is refused, and the correct token still works', async () => {
    const text = await tokenFor(node.name);
    await node.installJoinToken(
      encodeJoinToken({ ...read(text), secret: Buffer.alloc(16, 7).toString('base64url') }),
    );
    await node.startAgent();
    await expectRefused(/could not prove that it has the join token/);
    await node.installJoinToken(text);
    await expectEnrolled();
  });

  it('for another node is refused', { tags: 'extended' }, async () => {
    await tokenFor(node.name);
    await node.installJoinToken(await tokenFor(other.name));
    await node.startAgent();
    await expectRefused(/requested node etcd\d, but the token is for etcd\d/);
  });

  it('that was superseded by a newer one is refused', { tags: 'extended' }, async () => {
    await node.installJoinToken(await tokenFor(node.name));
    await tokenFor(node.name);
    await node.startAgent();
    await expectRefused(/does not match the token on this host/);
  });

  it('from another coordinator with the same cluster name is refused', { tags: 'extended' }, async () => {
    await tokenFor(node.name);
    const elsewhere = join(cluster.dir, 'elsewhere');
    await cluster.must(['init', '-f', cluster.topologyFile], { stateDir: elsewhere });
    await node.installJoinToken(
      (await cluster.must(['token', node.name], { stateDir: elsewhere })).stdout.trim(),
    );
    await node.startAgent();
    await expectRefused(/does not match the (token on this host|CA pinned in the token)/);
  });

  it('that has expired is refused by etcd-agent enrol, and by the coordinator if it expired after being installed on the host', {
    tags: 'extended',
  }, async () => {
    const text = (await cluster.must(['token', node.name, '--ttl', '6s'])).stdout.trim();
    await node.installJoinToken(text);
    await node.startAgent();
    await sleep(Math.max(0, Date.parse(read(text).expiresAt) - Date.now()) + 50);
    const late = await node.agentCommand(['enrol', '--token-file', '-'], { stdin: text });
    expect(late.code, describeOutcome(late)).toBe(1);
    expect(late.stderr).toMatch(/^etcd-agent: the join token in standard input expired at 20\S+Z$/m);
    expect(late.stderr).toContain(`next: coordinator token ${node.name}`);
    const { outcome, message, next } = await check(node.name);
    expect(outcome.code, describeOutcome(outcome)).toBe(7);
    expect(message).toMatch(/^the join token for etcd\d expired at 20\S+Z$/);
    expect(next).toBe(tokenAdvice());
  });

  it('works only once: a second host with a copy is refused', async () => {
    const text = await tokenFor(node.name);
    await node.installJoinToken(text);
    await node.startAgent();
    await expectEnrolled();
    // Simulates another machine at the same address: a new state directory with the old token.
    await node.terminateAgent();
    rmSync(node.stateDir, { recursive: true });
    await node.installJoinToken(text);
    await node.startAgent();
    const { outcome, message, next } = await check(node.name);
    expect(outcome.code, describeOutcome(outcome)).toBe(7);
    expect(message).toMatch(/^etcd\d presented a certificate .* not issued by this cluster's agent CA/);
    expect(next).toBe(tokenAdvice());
    expect(existsSync(join(node.stateDir, 'identity.json'))).toBe(false);
  });

  it("that a thief uses first is bound to the thief's key, so the real agent is refused and the audit log records it", {
    tags: 'extended',
  }, async () => {
    const text = await tokenFor(node.name);
    const token = read(text);
    const { request, publicKeySha256 } = await requestOf(node.name);
    // The thief knows the secret and gets its CSR signed, but disconnects before receiving the certificate.
    const server = await listenRaw(
      node.ports.agent,
      subprotocols.enrolment,
      await selfSignedIdentity(),
      (channel) => {
        channel.onFrame((frame) => {
          const { id, method } = JSON.parse(frame) as { id: number; method: string };
          if (method !== 'enrolment.prove') return channel.close(1000, '');
          const key = enrolmentKey(token.secret, channel.exportKey(tlsExporterLabel, tlsExporterBytes));
          const result = { request, proof: agentProof(key, token, publicKeySha256) };
          channel.send(JSON.stringify({ jsonrpc: '2.0', id, result }));
        });
      },
    );
    const first = await cluster.coordinator(['check']);
    expect(first.code, describeOutcome(first)).not.toBe(0);
    await server.close();
    await node.installJoinToken(text);
    await node.startAgent();
    const { outcome, message, next } = await check(node.name);
    expect(outcome.code, describeOutcome(outcome)).toBe(7);
    expect(message).toBe(`${node.name} was not enrolled: the token was already used with a different key`);
    expect(next).toBe(tokenAdvice());
    expect(audit()).toContainEqual(
      expect.objectContaining({
        action: 'enrol',
        outcome: 'refused',
        detail: expect.objectContaining({ why: expect.stringContaining('different key') }),
      }),
    );
    // A new token fixes it.
    await node.installJoinToken(await tokenFor(node.name));
    await expectEnrolled();
  });

  it('that is truncated or altered is refused by the host and is not echoed', {
    tags: 'extended',
  }, async () => {
    const text = await tokenFor(node.name);
    for (const broken of [
      text.slice(0, -9),
      text.replace('.', ' .'),
      `${text.slice(0, 60)}\n${text.slice(60)}`,
      '',
    ]) {
      const outcome = await node.agentCommand(['enrol', '--token-file', '-'], { stdin: broken });
      expect(outcome.code, describeOutcome(outcome)).toBe(1);
      expect(outcome.stderr).toMatch(/^etcd-agent: standard input does not contain a valid join token: /);
      expect(outcome.stderr).toContain('next: run coordinator token NODE');
      expect(outcome.stderr).not.toContain(text.slice(20, 60));
    }
    expect(existsSync(join(node.stateDir, 'join-token'))).toBe(false);
  });
});

describe('a man in the middle', () => {
  // The topology points to the relay, and the agent listens on another port.
  async function throughRelay(tlsFiles: { certificate: string; key: string }): Promise<string[]> {
    const [hidden] = (await freePorts(1)) as [number];
    await node.installJoinToken(await tokenFor(node.name));
    node.configure({ listen: `127.0.0.1:${hidden}` });
    const starting = node.startAgent();
    const to = { port: hidden, path: linkPaths.enrolment, subprotocol: subprotocols.enrolment };
    const middle = await startMitmRelay(node.ports.agent, to, tlsFiles);
    undo.push(() => middle.close());
    await starting;
    await waitFor('the agent behind the relay', () => node.agentLog().includes('"listening"'));
    return middle.frames;
  }

  async function expectEnrolsWithoutRelay(): Promise<void> {
    for (const act of undo.splice(0).reverse()) await act();
    await node.terminateAgent();
    node.configure({});
    await node.startAgent();
    await expectEnrolled();
  }

  it('with a self-issued certificate gets no CSR from the agent', { tags: 'extended' }, async () => {
    const frames = await throughRelay(await selfSignedIdentity('coordinator'));
    await expectRefused(/the caller's certificate is not usable/);
    expect(frames.some((text) => text.includes('CERTIFICATE REQUEST'))).toBe(false);
  });

  it('with the certificate of another agent in this cluster gets no CSR', { tags: 'extended' }, async () => {
    await other.installJoinToken(await tokenFor(other.name));
    await other.startAgent();
    expect((await check(other.name)).result).toBe('ok');
    const frames = await throughRelay(agentTlsIdentity(other));
    await expectRefused(/the caller is etcd-agent:\/\/test\/agent\/etcd\d, not the coordinator of test/);
    expect(frames.some((text) => text.includes('CERTIFICATE REQUEST'))).toBe(false);
  });

  // The strongest case: the relay has the coordinator's link key and forwards a real coordinator that has the token.
  it("with the coordinator's certificate cannot relay the proof of the join token, which is bound to one TLS connection", async () => {
    const frames = await throughRelay(coordinatorTlsIdentity(cluster));
    await expectRefused(/could not prove that it has the join token/);
    expect(frames.some((text) => text.includes('"enrolment.prove"'))).toBe(true);
    expect(frames.some((text) => text.includes('CERTIFICATE REQUEST'))).toBe(false);
    await expectEnrolsWithoutRelay();
  });
});

describe('an impostor agent without the token', () => {
  it("gets no certificate by echoing the coordinator's proof, and the token stays valid", async () => {
    const text = await tokenFor(node.name);
    const { request } = await requestOf(node.name);
    const receivedFrames: string[] = [];
    const server = await listenRaw(
      node.ports.agent,
      subprotocols.enrolment,
      await selfSignedIdentity(),
      (channel) => {
        channel.onFrame((frame) => {
          receivedFrames.push(frame);
          const { id, params } = JSON.parse(frame) as { id: number; params: { proof: string } };
          channel.send(JSON.stringify({ jsonrpc: '2.0', id, result: { request, proof: params.proof } }));
        });
      },
    );
    const { outcome, message, next } = await check(node.name);
    expect(outcome.code, describeOutcome(outcome)).toBe(7);
    expect(message).toBe(
      `${node.name} was not enrolled: the agent does not have the token secret, or the connection is being intercepted`,
    );
    expect(next).toBe(tokenAdvice());
    expect(receivedFrames.some((frame) => frame.includes('enrolment.install'))).toBe(false);
    expect(receivedFrames.some((frame) => frame.includes(read(text).secret))).toBe(false);
    await server.close();
    await node.installJoinToken(text);
    await node.startAgent();
    await expectEnrolled();
  });
});

describe('an already enrolled node', () => {
  it('keeps its identity until a new token is installed on it', async () => {
    await node.installJoinToken(await tokenFor(node.name));
    await node.startAgent();
    await expectEnrolled();
    const before = agentTlsIdentity(node).certificate;
    const text = await tokenFor(node.name);
    expect((await check(node.name)).result).toBe('ok');
    expect(agentTlsIdentity(node).certificate).toBe(before);
    await node.installJoinToken(text);
    await expectEnrolled();
    expect(agentTlsIdentity(node).certificate).not.toBe(before);
  });
});

const tokenAdvice = () =>
  `coordinator --state ${cluster.stateDir} token ${node.name} > F, copy the file F to the host, then run on that host: etcd-agent enrol --token-file F`;

async function requestOf(CN: string): Promise<{ request: string; publicKeySha256: string }> {
  const key = await generateKey({ algo: 'ecdsa', size: 256 });
  const request = await createCsr({ key, subject: { CN, names: [] } });
  return { request, publicKeySha256: (await readCertificateRequest(request)).publicKeySha256 };
}
