/** A certificate for an application. What it was made with the last time counts again, but for what is asked for now. */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import {
  createRequest,
  generateKey,
  type KeyRequest,
  PkiError,
  readCertificate,
  readRequest,
} from '@etcd-agent/pki';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { Progress } from '../../base/progress.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { audit } from '../../store/audit/audit.js';
import { clientSubject, issueClient } from '../../store/ca/issue.js';
import { type Issued, keepIssued, readIssued } from '../../store/ca/issued.js';
import { readAuthority } from '../../store/ca/signing-authority.js';
import { keyIn, writeClientFile } from './client-directory.js';
import type { Program } from './plan/settings.js';

export interface ClientOrder {
  readonly name: string;
  readonly out: string | undefined;
  /** A request: the key stays where it was made. */
  readonly csr: string | undefined;
  /** Whether its name is the common name, by which etcd takes it for a user. */
  readonly cn: boolean | undefined;
  readonly expiry: string | undefined;
  readonly program: Program | undefined;
}

/** The state is locked. */
export async function makeClient(
  { state, topology }: Pick<Cluster, 'state' | 'topology'>,
  progress: Progress,
  { name, csr, ...order }: ClientOrder,
): Promise<Issued> {
  const now = new Date();
  const authority = await readAuthority(state, 'etcd', now);
  const all = await readIssued(state);
  const own = all.filter((each) => each.name === name);
  const last = own.at(-1);
  const program = order.program ?? last?.program;
  const expiry = order.expiry ?? last?.expiry;
  const hadCN = last === undefined || readCertificate(last.certificate).subject.CN !== '';
  const hasCN = order.cn ?? (order.program === 'patroni' ? false : hadCN);
  const directory = resolve(order.out ?? last?.directory ?? name);
  if (csr === undefined && order.out === undefined && last?.keyElsewhere === true)
    throw new Failure({ exit: 'usage', what: `the key of ${name} is elsewhere`, ...refusals.needsRequest() });
  const lost = all.filter(({ revokedAt }) => revokedAt !== undefined).map(keyOf);
  let request = csr === undefined ? '' : await requestIn(csr, lost);
  const kept = await keyIn(directory, own, authority.trusted);
  await writeClientFile(directory, 'ca', authority.trusted);
  if (csr === undefined) {
    const { leaf } = topology.pkiSettings;
    const key = await progress.phase('Key', () => usableKey(kept, lost, leaf.key));
    // Before anybody signs for it.
    if (key !== kept) await writeClientFile(directory, 'key', key);
    request = await createRequest({ key, subject: clientSubject(leaf, name, hasCN) });
  }
  const certificate = await issueClient(
    authority,
    topology.pkiSettings,
    { name, request, expiry, hasCN },
    now,
  );
  const issued: Issued = {
    ...{ name, certificate, issuedAt: now.toISOString(), directory },
    ...(program === undefined ? {} : { program }),
    ...(expiry === undefined ? {} : { expiry }),
    ...(csr === undefined ? {} : { keyElsewhere: true }),
  };
  // So that there is none that nobody knows of.
  await keepIssued(state, [...all, issued]);
  const { serial } = readCertificate(certificate);
  await audit(state, { action: 'certs client', outcome: 'ok', detail: { name, serial } });
  await writeClientFile(directory, 'certificate', certificate);
  return issued;
}

/** The one that the application has, unless somebody else may have it too. */
async function usableKey(
  kept: string | undefined,
  lost: readonly string[],
  wanted: KeyRequest,
): Promise<string> {
  if (kept === undefined) return generateKey(wanted);
  const request = await createRequest({ key: kept, subject: { CN: 'client', names: [] } });
  return lost.includes((await readRequest(request)).publicKeySha256) ? generateKey(wanted) : kept;
}

async function requestIn(file: string, lost: readonly string[]): Promise<string> {
  const wrong = (why: string) => new Failure({ exit: 'usage', what: `${file}: ${why}` });
  const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw wrong(`cannot be read (${error.code})`);
  });
  const { publicKeySha256 } = await readRequest(text).catch((error: unknown) => {
    throw error instanceof PkiError ? wrong(error.message) : error;
  });
  if (lost.includes(publicKeySha256)) throw wrong('a certificate for this key was revoked');
  return text;
}

function keyOf({ certificate }: Issued): string {
  return readCertificate(certificate).publicKeySha256;
}
