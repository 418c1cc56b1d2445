/**
 * Certificates of a CA whose key is somewhere else: a program of the user's signs each request, or people do. What comes back is checked as if
 * anybody had sent it.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import {
  type IssueInput,
  isDue,
  PkiError,
  readCertificate,
  readHost,
  readRequest,
  verifyChain,
} from '@etcd-agent/pki';
import { linuxFiles, systemClock } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { Signer } from '../topology/pki-settings.js';
import type { SigningAuthority } from './signing-authority.js';

const signerMsMax = 60_000;
const answerBytesMax = 64 * 1024;
/** For the last words of a program that has ended. */
const leftMs = 1_000;
const livesMsMin = 3 * 24 * 3_600_000;
/** Many CAs let a certificate begin at this moment, and the clocks of the nodes are not the same to the second. */
const clockMs = 3_000;

export interface Elsewhere extends Pick<IssueInput, 'subject' | 'hosts' | 'usages' | 'now'> {
  /** Of its files, such as `etcd0-server`. */
  readonly name: string;
  /** It has these names. */
  readonly request: string;
}

/** People have to sign these first. */
export class UnsignedRequests extends Failure {
  constructor(readonly files: readonly string[]) {
    super({
      exit: 'refused',
      what:
        files.length === 1 ? 'a request waits to be signed' : `${files.length} requests wait to be signed`,
      where: files,
      ...refusals.requestsWait(),
    });
  }
}

/** The certificate, with the CAs that follow it. Throws Failure where it is not what was asked for. `msMax`: for a program. */
export async function signElsewhere(
  signer: Signer,
  authority: Pick<SigningAuthority, 'known' | 'chain'>,
  asked: Elsewhere,
  msMax = signerMsMax,
): Promise<string> {
  if ('program' in signer) {
    const answer = await answerOf(signer.program, asked, msMax);
    await untilValid(answer);
    const objection = await objectionTo(answer, authority, { ...asked, now: systemClock.now() });
    if (objection === undefined) return withChain(answer, authority);
    throw refused(asked, `${signer.program[0]} answers with another certificate: ${objection}`);
  }
  const { requests } = signer;
  const file = (end: string) => join(requests, `${asked.name}.${end}`);
  const [signed, before] = await Promise.all(
    ['pem', 'csr'].map((end) => linuxFiles.readText(file(end)).catch(() => undefined)),
  );
  if (signed !== undefined) {
    const objection = await objectionTo(signed, authority, asked);
    // One that is to be renewed is in use already.
    if (objection === undefined && !isDue(readCertificate(signed), asked.now))
      return withChain(signed, authority);
    if (objection !== undefined && before !== undefined && (await areSame(before, asked.request)))
      throw refused(asked, `${file('pem')} is another certificate: ${objection}`);
  }
  if ((await linuxFiles.stat(requests)).kind === 'missing')
    await linuxFiles.makeDirectory(requests, { mode: 0o755 });
  await linuxFiles.writeAtomic(file('csr'), asked.request, { mode: 0o644 });
  throw new UnsignedRequests([file('csr')]);
}

/** Whether they ask for the same: a node may have another name by now. */
async function areSame(one: string, other: string): Promise<boolean> {
  const requests = await Promise.all([one, other].map((text) => readRequest(text).catch(() => undefined)));
  return requests[0]?.contentSha256 === requests[1]?.contentSha256;
}

async function untilValid(pem: string): Promise<void> {
  const earlyMs = (notBeforeOf(pem)?.getTime() ?? 0) + clockMs - systemClock.now().getTime();
  if (earlyMs > 0 && earlyMs <= 2 * clockMs) await systemClock.sleep(earlyMs);
}

function notBeforeOf(pem: string): Date | undefined {
  try {
    return readCertificate(pem).notBefore;
  } catch (error) {
    if (error instanceof PkiError) return undefined;
    throw error;
  }
}

function withChain(answer: string, { chain }: Pick<SigningAuthority, 'chain'>): string {
  const [leaf] = answer.slice(answer.indexOf('-----BEGIN ')).split(/(?<=-----END CERTIFICATE-----)/);
  return `${leaf}\n${chain}`;
}

/** Undefined: it is for this key, these names and uses, and of this CA. */
async function objectionTo(
  pem: string,
  { known, chain }: Pick<SigningAuthority, 'known' | 'chain'>,
  { request, subject, hosts, usages, now }: Elsewhere,
): Promise<string | undefined> {
  try {
    const { publicKeySha256 } = await readRequest(request);
    const found = readCertificate(pem);
    if (found.publicKeySha256 !== publicKeySha256) return 'it is for another key';
    if (found.subject.CN !== subject.CN)
      return `its common name is ${JSON.stringify(found.subject.CN)}, not ${JSON.stringify(subject.CN)}`;
    const names = [...found.dns, ...found.ips];
    const missing = hosts.map(canonical).filter((host) => !names.includes(host));
    if (missing.length > 0) return `it is not for ${missing.join(', ')}`;
    if (found.notAfter.getTime() - now.getTime() < livesMsMin)
      return `it expires at ${found.notAfter.toISOString()}, before the daily renewals have had three tries`;
    for (const usage of ['server auth', 'client auth'] as const) {
      if (!usages.includes(usage)) continue;
      const verdict = verifyChain({ leaf: withChain(pem, { chain }), authority: known, now, usage });
      if (!verdict.ok) return verdict.message;
    }
    return undefined;
  } catch (error) {
    if (error instanceof PkiError) return error.message;
    throw error;
  }
}

function canonical(host: string): string {
  const read = readHost(host);
  return read.kind === 'bad' ? host : read.name;
}

/** `ETCD_CERTIFICATE` tells the program which one it is, for a profile of its CA. */
function answerOf(
  [program, ...args]: readonly string[],
  { name, request }: Pick<Elsewhere, 'name' | 'request'>,
  msMax: number,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(program!, args, {
      env: { ...process.env, ETCD_CERTIFICATE: name },
      stdio: ['pipe', 'pipe', 'pipe'],
      // With whatever it starts, which may hold its output open for ever.
      detached: true,
    });
    let isOver = false;
    const end = () => {
      isOver = true;
      clearTimeout(timer);
      if (child.pid !== undefined) killGroup(child.pid);
      for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
    };
    const fail = (why: string) => {
      end();
      reject(refused({ name }, `${program} ${why}`));
    };
    const timer = setTimeout(() => fail(`has not answered within ${msMax / 1_000} s`), msMax);
    let [answer, said] = ['', ''];
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      answer += text;
      if (answer.length > answerBytesMax) fail(`answers with more than ${answerBytesMax} bytes`);
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      said = (said + text).slice(-2_000);
    });
    // It need not read all of it.
    child.stdin.on('error', () => {});
    child.on('error', (error) => fail(`cannot be run: ${error.message}`));
    const settle = (code: number | null) => {
      if (isOver) return;
      if (code !== 0) return fail(`ended with ${code}: ${said.trim().split('\n').at(-1) ?? ''}`);
      end();
      resolve(answer);
    };
    child.on('close', settle);
    // What it has left running may hold its output open.
    child.on('exit', (code) => setTimeout(settle, leftMs, code).unref());
    child.stdin.end(request);
  });
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // It has ended by itself.
  }
}

function refused({ name }: Pick<Elsewhere, 'name'>, why: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `there is no certificate ${name}: ${why}`,
    ...refusals.signerFailed(),
  });
}
