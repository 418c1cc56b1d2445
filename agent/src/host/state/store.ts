/**
 * Typed access to the agent's persistent state: its TLS identity, the member spec and the status of etcd's data
 * directory. Writes are atomic and durable, and reads are validated.
 */

import { join } from 'node:path';
import { isIntactCaBundle, isIntactChain, isKeyPair, isPrivateKey } from '@etcd-agent/pki';
import type { Files } from '@etcd-agent/platform';
import {
  decodeJoinToken,
  etcdSettingsSchema,
  type JoinToken,
  type MemberSpec,
  memberSpecSchema,
  nameSchema,
  pemSchema,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentPaths } from '../config.js';
import { memoizeByText } from '../memoize-by-text.js';
import { readOptionalText } from '../read-optional-text.js';
import { revokeBootPermit } from './boot-permit.js';
import { type Retirement, retirementSchema } from './retirement.js';
import { CachedStateFile, StateError, StateFile } from './state-file.js';

const identitySchema = z.strictObject({
  cluster: nameSchema,
  node: nameSchema,
  /**
   * The agent CA certificate and the agent's own certificate and key, all in PEM format. They share one file so that a
   * power failure cannot leave the key and certificate mismatched.
   */
  agentCa: pemSchema,
  certificate: pemSchema,
  key: pemSchema,
  /** ID of the join token used for enrolment. The token itself is deleted once the new identity has been used. */
  tokenId: z.uuid(),
});
export type StoredIdentity = z.infer<typeof identitySchema>;

const isIntactIdentity = memoizeByText((json) => {
  const { certificate, key, agentCa } = JSON.parse(json) as StoredIdentity;
  return isKeyPair(certificate, key) && isIntactCaBundle(agentCa) && isIntactChain(certificate, agentCa);
});

const enrolmentSchema = z.strictObject({ tokenId: z.uuid(), key: pemSchema, request: pemSchema });
export type PendingEnrolment = z.infer<typeof enrolmentSchema>;

const dataDirSchema = z.strictObject({
  path: z.string(),
  dev: z.number(),
  ino: z.number(),
  bootstrapId: z.uuid(),
  /**
   * Lifecycle stage of etcd's data directory:
   * - `claimed`: the agent found the directory empty and reserved it for this member.
   * - `begun`: the agent has seen a WAL in it. The member must never again start with an empty directory.
   * - `retired`: the directory has been, or is about to be, moved aside. etcd must not start with an empty directory
   *   again under the same bootstrap ID.
   */
  stage: z.enum(['claimed', 'begun', 'retired']),
});
export type DataDirRecord = z.infer<typeof dataDirSchema>;

const configTrialSchema = z.strictObject({
  bootstrapId: z.uuid(),
  /** The last known good settings. */
  good: etcdSettingsSchema,
  /** The last known good etcd binary. Set only if the configuration change switches binaries. */
  program: z.strictObject({ choice: z.string(), version: z.string() }).optional(),
  /**
   * Status of the configuration change. It is `pending` until etcd serves requests with the new configuration. The
   * other values are stages of a rollback.
   */
  stage: z.enum(['pending', 'reverting', 'reverted', 'rolledBack']),
  why: z.string().optional(),
});
export type ConfigTrial = z.infer<typeof configTrialSchema>;

const newToken = 'then enrol this host with a new token from coordinator token NODE';

export class AgentStore {
  private readonly identityFile: StateFile<StoredIdentity>;
  private readonly enrolmentFile: StateFile<PendingEnrolment>;
  private readonly specFile: CachedStateFile<MemberSpec>;
  private readonly retirementFile: CachedStateFile<Retirement>;
  private readonly trialFile: CachedStateFile<ConfigTrial>;
  private readonly dataDirFile: CachedStateFile<DataDirRecord>;

  constructor(
    private readonly files: Files,
    private readonly paths: AgentPaths,
  ) {
    const onDamage = 'fail';
    this.identityFile = new StateFile(files, paths.identity, {
      schema: identitySchema.refine((identity) => isIntactIdentity(JSON.stringify(identity))),
      onDamage,
      afterLoss:
        'then enrol this host with a token from coordinator token NODE --replace, and run coordinator bootstrap',
    });
    this.enrolmentFile = new StateFile(files, paths.pendingEnrolment, {
      schema: enrolmentSchema.refine(({ key }) => isPrivateKey(key)),
      onDamage,
      afterLoss: newToken,
    });
    this.specFile = new CachedStateFile(files, paths.spec, {
      schema: memberSpecSchema,
      onDamage,
      afterLoss: 'then run coordinator apply -f FILE; if this agent was downgraded, upgrade it instead',
    });
    // Without this file, the node counts as having lost its spec, and starts nothing either.
    this.retirementFile = new CachedStateFile(files, join(paths.stateDir, 'retirement.json'), {
      schema: retirementSchema,
      onDamage: 'absent',
    });
    this.trialFile = new CachedStateFile(files, paths.trial, {
      schema: configTrialSchema,
      onDamage,
      afterLoss: 'the agent then uses the latest etcd settings, even if they were rolled back',
    });
    this.dataDirFile = new CachedStateFile(files, paths.dataDirRecord, {
      schema: dataDirSchema,
      onDamage,
      afterLoss: 'the agent then recognizes its data by the WAL',
    });
  }

  /**
   * Creates the state directory with mode 0700. Throws if the directory is already used for another purpose (see
   * `refuseForeignStateDir`).
   */
  async prepare(): Promise<void> {
    await refuseForeignStateDir(this.files, this.paths.stateDir);
    await this.files.makeDirectory(this.paths.stateDir, { mode: 0o700 });
    // An unnecessary change would fail on a read-only file system.
    const status = await this.files.stat(this.paths.stateDir);
    if (status.kind !== 'directory' || status.mode !== 0o700)
      await this.files.setAccess(this.paths.stateDir, { mode: 0o700 });
    await this.files.makeDirectory(this.paths.keysDir, { mode: 0o700 });
    await this.files.makeDirectory(this.paths.certificatesDir, { mode: 0o700 });
    await this.files.makeDirectory(this.paths.runDir, { mode: 0o755 });
  }

  identity(): Promise<StoredIdentity | undefined> {
    return this.identityFile.read();
  }

  /** Stores the identity and clears the pending enrolment. */
  async saveIdentity(identity: StoredIdentity): Promise<void> {
    await this.identityFile.save(identitySchema.parse(identity));
    await this.enrolmentFile.save(undefined);
  }

  async joinToken(): Promise<JoinToken | undefined> {
    const text = await readOptionalText(this.files, this.paths.joinToken);
    if (text === undefined) return undefined;
    const reading = decodeJoinToken(text);
    if (reading.kind === 'malformed')
      throw new StateError(
        this.paths.joinToken,
        `is not a valid join token: ${reading.why}`,
        `${newToken}, unless it is enrolled`,
      );
    return reading.token;
  }

  async saveJoinToken(text: string): Promise<void> {
    await this.files.writeAtomic(this.paths.joinToken, `${text.trim()}\n`, { mode: 0o600 });
  }

  async removeJoinToken(): Promise<void> {
    await this.files.remove(this.paths.joinToken);
  }

  /** Returns the key and CSR of an enrolment in progress. Both are persisted before the CSR is sent. */
  pendingEnrolment(): Promise<PendingEnrolment | undefined> {
    return this.enrolmentFile.read();
  }

  savePendingEnrolment(pending: PendingEnrolment): Promise<void> {
    return this.enrolmentFile.save(pending);
  }

  spec(): Promise<MemberSpec | undefined> {
    return this.specFile.read();
  }

  /** Revokes the boot permit first if etcd must not start with its current data under this spec. */
  async saveSpec(spec: MemberSpec): Promise<void> {
    const previous = await this.spec();
    const isReplaced = previous !== undefined && previous.cluster.clusterId !== spec.cluster.clusterId;
    if (isReplaced || spec.hold !== undefined || spec.unwanted.includes(spec.node))
      await revokeBootPermit(this.files, this.paths);
    await this.specFile.save(spec);
    if ((await this.retirementFile.read()) !== undefined) await this.retirementFile.save(undefined);
  }

  /** Returns undefined unless this node is retired. If a power cut has left both files, the spec counts. */
  async retirement(): Promise<Retirement | undefined> {
    return (await this.spec()) === undefined ? this.retirementFile.read() : undefined;
  }

  async retire(retirement: Retirement): Promise<void> {
    await this.retirementFile.save(retirement);
    await this.specFile.save(undefined);
  }

  /**
   * Returns the configuration change that is being tested or rolled back, if any. A change that predates the most
   * recent bootstrap is ignored.
   */
  async trial(): Promise<ConfigTrial | undefined> {
    const value = await this.trialFile.read();
    return value !== undefined && value.bootstrapId === (await this.spec())?.cluster.bootstrapId
      ? value
      : undefined;
  }

  saveTrial(trial: ConfigTrial | undefined): Promise<void> {
    return this.trialFile.save(trial);
  }

  dataDirRecord(): Promise<DataDirRecord | undefined> {
    return this.dataDirFile.read();
  }

  saveDataDirRecord(record: DataDirRecord): Promise<void> {
    return this.dataDirFile.save(record);
  }

  /** Deletes the spec and the state that belongs to it. The agent then leaves etcd alone. */
  async forgetMember(): Promise<void> {
    await revokeBootPermit(this.files, this.paths);
    await this.specFile.save(undefined);
    await this.dataDirFile.save(undefined);
    await this.saveTrial(undefined);
  }

  /** Must be called after the state files have been restored from a backup. */
  dropCache(): void {
    for (const file of [this.specFile, this.dataDirFile, this.trialFile]) file.dropCache();
  }
}

/**
 * File names that identify an etcd-agent state directory. The last two patterns match temporary files that are left
 * behind if the agent is killed.
 */
const ownName =
  /^(join-token|identity\.json|pending-enrolment\.json|member-spec\.json|data-dir\.json|process\.json|healing\.json|agent\.lock\.\d+|\.agent\.lock\.[0-9a-f]+\.lock-tmp|\..+\.etcd-agent-tmp)$/;
/**
 * Entries that are allowed in an otherwise empty state directory: subdirectories left by an interrupted initialization,
 * and `lost+found`.
 */
const beginningName = /^(keys|certificates|lost\+found)$/;

/**
 * Throws if the directory contains files but none of them belong to the agent. Without this check, passing `--state-dir
 * /tmp` by mistake would lock other users out of /tmp. The error's `next` property suggests a fix.
 */
async function refuseForeignStateDir(files: Files, path: string): Promise<void> {
  const status = await files.stat(path);
  if (status.kind !== 'directory') return;
  const names = await files.list(path);
  if (names.some((name) => ownName.test(name)) || names.every((name) => beginningName.test(name))) return;
  throw Object.assign(
    new Error(
      `${path} (stateDir) is not empty and is not an etcd-agent state directory; it was left unchanged`,
    ),
    { next: 'set stateDir in agent.yaml, or --state-dir, to an empty or new directory' },
  );
}
