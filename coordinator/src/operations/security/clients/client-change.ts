import { join, resolve } from 'node:path';
import {
  createCsr,
  generateKey,
  isLeafKey,
  PkiError,
  readCertificate,
  readCertificateRequest,
  toPkcs8,
} from '@etcd-agent/pki';
import { FileError, linuxFiles } from '@etcd-agent/platform';
import { selectedCluster } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { readInputText } from '../../../base/input-file.js';
import { describeGrant } from '../../../cluster/auth/plan/users.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { clientSubject, issueClientCertificate } from '../../../store/ca/issue.js';
import {
  type IssuedCertificate,
  readClientCertificates,
  readIssuedCertificates,
  saveIssuedCertificates,
} from '../../../store/ca/ledger/issued-certificates.js';
import { assertNotRevoked } from '../../../store/ca/ledger/ledger.js';
import { readRotation, rotationAdvice } from '../../../store/ca/rotation-record.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import { isDefaultStateDir } from '../../../store/state/state-dir.js';
import type { AuditedSteps, Change } from '../../runner/change.js';
import { rehearseCredentialsOnMembers } from '../certificates/rehearse-chains.js';
import { rehearseClientChain } from '../certificates/rehearse-locally.js';
import { applyUserPlan, observeUser, type UserResult } from './client-user.js';
import { type ClientApplication, programOf } from './plan/access.js';
import {
  type ClientCertificatePlan,
  type ClientCertificateRequest,
  planClientCertificate,
} from './plan/plan-client.js';
import { planUser, type UserPlan } from './plan/plan-user.js';
import { clientTlsFileNames, passwordFileName } from './plan/settings.js';

type Observed = Awaited<ReturnType<typeof observe>>;

interface ClientPlan extends ClientCertificatePlan {
  readonly application: ClientApplication;
  readonly user: UserPlan;
}

export function clientCertificateChange(
  context: CommandContext,
  request: ClientCertificateRequest,
): Change<Observed, ClientPlan, IssuedCertificate & UserResult> {
  return {
    action: 'certs client',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    observe: () => observe(context.stateDir, request),
    plan(observed) {
      const plan = planClientCertificate(request, observed);
      const application: ClientApplication = {
        name: request.name,
        hasCN: plan.hasCN && observed.cluster.topology.etcd.clientCertificates === undefined,
        program: programOf(request.name, plan.program),
        keyElsewhere: plan.key === 'elsewhere' || undefined,
      };
      return { ...plan, application, user: planUser(application, request, observed.user) };
    },
    outline: ({ key, user }, { directory }) => ({
      steps: [
        ...(key === 'generate' ? ['generate a key'] : []),
        `issue a certificate for ${request.name}`,
        `write the files to ${directory}`,
        ...(user.kind === 'managed'
          ? [`give the etcd user ${request.name} ${describeGrant(user.grant)}`]
          : []),
        ...(request.newPassword ? ['replace its password'] : []),
      ],
    }),
    async execute(plan, observed, operation) {
      const issued = await issue(context, request.name, plan, observed, operation);
      const result = await applyUserPlan(plan.application, plan.user, observed, operation);
      const { password } = result;
      // Patroni's password is in its printed section.
      if (password !== undefined && plan.program !== 'patroni')
        await operation.step('write the password', () =>
          linuxFiles.writeAtomic(join(observed.directory, passwordFileName), `${password}\n`, {
            mode: 0o600,
          }),
        );
      return { ...issued, ...result };
    },
    audit: ({ name, certificate }) => ({ after: { name, serial: readCertificate(certificate).serial } }),
  };
}

/** Applications of two clusters can have the same name. */
function defaultDirectory(stateDir: string, name: string): string {
  const cluster = isDefaultStateDir(stateDir) ? undefined : selectedCluster();
  return cluster === undefined ? name : `${cluster}-${name}`;
}

async function observe(stateDir: string, { name, out, csr: csrFile }: ClientCertificateRequest) {
  const cluster = await openCluster(stateDir);
  const { state, nodeAddresses } = cluster;
  const record = await readClusterRecord(state);
  const rotation = await readRotation(state);
  const authority = await readAuthority(state, 'etcd', new Date());
  const issued = await readIssuedCertificates(state);
  const own = issued.filter((each) => each.name === name);
  const directory = resolve(out ?? own.at(-1)?.directory ?? defaultDirectory(stateDir, name));
  const { key, isForeign } = await readClientDirectory(directory, own, authority.trusted);
  const csr = csrFile === undefined ? undefined : await readCsr(csrFile);
  const proof = csr ?? (key && (await createCsr({ key, subject: { CN: 'client', names: [] } })));
  return {
    cluster,
    authority,
    issued,
    directory,
    key,
    isForeign,
    csr,
    publicKeySha256: proof === undefined ? undefined : (await readCertificateRequest(proof)).publicKeySha256,
    endpoints: desiredNodes(nodeAddresses, record).map(({ clientURL }) => clientURL),
    members: record?.completedAt === undefined ? [] : desiredNodes(nodeAddresses, record),
    replaced: (await readClientCertificates(state, new Date()))
      .filter((each) => each.name === name && each.isAccepted)
      .map(({ certificate }) => readCertificate(certificate).serial),
    blockingRotation: rotation?.stage === 'trusting' ? rotationAdvice(rotation) : undefined,
    user: await observeUser(cluster, record, name, own.at(-1)),
  };
}

async function issue(
  { progress }: CommandContext,
  name: string,
  plan: ClientCertificatePlan,
  observed: Observed,
  operation: AuditedSteps,
): Promise<IssuedCertificate> {
  const { cluster, authority, directory, csr } = observed;
  const { hasCN, expiry, program } = plan;
  const { pkiSettings } = cluster.topology;
  const { leaf } = pkiSettings;
  const newKey =
    plan.key === 'generate' ? await progress.phase('Generate a key', () => generateKey(leaf.key)) : undefined;
  const key = plan.key === 'keep' ? toPkcs8(observed.key!) : newKey;
  const writeKey = () =>
    operation.step('write the CA certificate and the private key', () =>
      writeClientFiles(directory, { ca: authority.trusted, key: key === observed.key ? undefined : key }),
    );
  // With offline signing, save the key now: this run exits after writing the CSR, and the next run needs the same key.
  const isOffline = authority.signer !== undefined && 'requests' in authority.signer;
  if (isOffline) await writeKey();
  const now = new Date();
  const request = csr ?? (await createCsr({ key: key!, subject: clientSubject(leaf, name, hasCN) }));
  const certificate = await issueClientCertificate(
    authority,
    pkiSettings,
    { name, request, expiry, hasCN },
    now,
  );
  await assertNotRevoked(cluster.state, 'etcd', certificate, name);
  if (key !== undefined) await rehearseClientChain(authority, { cert: certificate, key });
  // If we do not have the application's private key, use the operator certificate for the test connection to etcd.
  const identity = key === undefined ? await readAdminCredentials(cluster.state) : { cert: certificate, key };
  await rehearseCredentialsOnMembers(observed.members, { ...identity, ca: authority.trusted });
  if (!isOffline) await writeKey();
  const keyElsewhere = plan.key === 'elsewhere' || undefined;
  const issued: IssuedCertificate = {
    name,
    certificate,
    issuedAt: now.toISOString(),
    directory,
    program,
    expiry,
    keyElsewhere,
  };
  // Record the certificate before handing it out, so that it can always be revoked later.
  await operation.step('record the certificate', () =>
    saveIssuedCertificates(cluster.state, [...observed.issued, issued]),
  );
  await operation.step('write the certificate', () => writeClientFiles(directory, { certificate }));
  return issued;
}

async function readCsr(file: string): Promise<string> {
  const invalid = (why: string) => new Failure({ exit: 'usage', what: `${file}: ${why}` });
  const text = await readInputText(file, (why) => invalid(`cannot be read (${why})`));
  await readCertificateRequest(text).catch((error: unknown) => {
    throw error instanceof PkiError ? invalid(error.message) : error;
  });
  return text;
}

/**
 * Reads an application's private key from the directory at `path`, and checks that the directory belongs to that
 * application: the certificate there must have the same public key as one in `issued`. If a run was interrupted before
 * it wrote the certificate, the check instead compares the CA file with `ca`.
 */
async function readClientDirectory(
  path: string,
  issued: readonly IssuedCertificate[],
  ca: string,
): Promise<{ readonly key: string | undefined; readonly isForeign: boolean }> {
  const [trusted, certificate, key] = await Promise.all(
    [clientTlsFileNames.ca, clientTlsFileNames.certificate, clientTlsFileNames.key].map((name) =>
      textOf(join(path, name)),
    ),
  );
  const isNew = trusted === undefined && certificate === undefined && key === undefined;
  const isOurs =
    certificate === undefined
      ? isNew || trusted === ca
      : issued.some((each) => keySha256(each.certificate) === keySha256(certificate));
  const isForeign = !isOurs || (key !== undefined && !isLeafKey(key));
  return { key: isForeign ? undefined : key, isForeign };
}

/**
 * Writes an application's TLS files. The certificate is written last, because later runs use it to determine which
 * application the directory belongs to.
 */
async function writeClientFiles(
  path: string,
  files: { readonly [File in keyof typeof clientTlsFileNames]?: string | undefined },
): Promise<void> {
  // Create the directory only if it is missing, to preserve the permissions of an existing one.
  if ((await linuxFiles.stat(path)).kind === 'missing') await linuxFiles.makeDirectory(path, { mode: 0o700 });
  for (const file of ['ca', 'key', 'certificate'] as const) {
    const text = files[file];
    if (text !== undefined)
      await linuxFiles.writeAtomic(join(path, clientTlsFileNames[file]), text, {
        mode: file === 'key' ? 0o600 : 0o644,
      });
  }
}

function keySha256(certificate: string): string | undefined {
  try {
    return readCertificate(certificate).publicKeySha256;
  } catch (error) {
    if (error instanceof PkiError) return undefined;
    throw error;
  }
}

async function textOf(path: string): Promise<string | undefined> {
  try {
    return await linuxFiles.readText(path);
  } catch (error) {
    if (error instanceof FileError && error.missing) return undefined;
    throw error;
  }
}
