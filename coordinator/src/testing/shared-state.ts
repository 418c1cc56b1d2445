/** Two state directories of one cluster, whose fake agents and bucket keep copies. The commands are the real ones. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { readCertificate } from '@etcd-agent/pki';
import { Fault, type StateVersion } from '@etcd-agent/protocol';
import { onTestFinished, vi } from 'vitest';
import { type CommandContext, silentContext } from '../base/context.js';
import { backUpChangedState } from '../cli/commands/backup/after-change.js';
import { type Cluster, openCluster } from '../cluster/record/open-cluster.js';
import { readRecoveryFile } from '../operations/backup/bucket/recovery-file.js';
import { initBackup } from '../operations/backup/state/init-backup.js';
import { refreshState, type StateRefreshRequest } from '../operations/backup/state/refresh-state.js';
import * as runningCas from '../operations/backup/state/running-cas.js';
import { createStateFromFiles, importStateFiles } from '../operations/backup/state/transfer-state.js';
import { addBucket, type FakeBucket } from '../operations/recovery/testing/fake-bucket.js';
import { FakeCluster } from '../operations/recovery/testing/fake-cluster.js';
import { temporaryDirectory } from '../operations/recovery/testing/test-state.js';
import { runChange } from '../operations/runner/run-change.js';
import { createAuthorities } from '../store/ca/authority.js';
import { addRevocations } from '../store/ca/ledger/ledger.js';
import { MemoryStateDir } from '../store/state/memory-state.js';
import { ledgerOf, listedCertificates } from '../store/state/plan/merge-certificates.js';
import { StateDir } from '../store/state/state-dir.js';
import { decryptStateFiles, exportTimeOf, type StateFiles } from '../store/state/state-encryption.js';
import { readDigestedFiles } from '../store/state/state-files.js';
import { addApplication } from './certified-cluster.js';

/** Names the changes that a state has, as `Operator` returns them. */
export function changesIn(files: StateFiles): string[] {
  return [
    ...listedCertificates(files, 'issued').map(
      ({ certificate }) => `issued ${readCertificate(certificate).serial}`,
    ),
    ...ledgerOf(files).revoked.etcd.map((serial) => `revoked ${serial}`),
    ...Object.keys(files).flatMap((path) => /^releases\/(setting-.*)\.json$/.exec(path)?.[1] ?? []),
  ].sort();
}

export class SharedState {
  readonly copies = new Map<string, { text: string; version: StateVersion }>();
  readonly passphrases: string[] = [];
  /** Called after an agent has replaced a copy. */
  onReplace: (previous: string, next: string) => void = () => {};
  first!: Operator;
  second!: Operator;

  private constructor(
    readonly fake: FakeCluster,
    readonly bucket: FakeBucket,
  ) {}

  static async create(): Promise<SharedState> {
    const fake = await FakeCluster.create();
    // The fake agents have no certificates.
    const spy = vi.spyOn(runningCas, 'lacksRunningCas').mockResolvedValue(false);
    onTestFinished(() => spy.mockRestore());
    const shared = new SharedState(fake, await addBucket(fake));
    for (const node of fake.nodes) Object.assign(node.handlers, shared.handlersOf(node.nodeAddress.name));
    shared.first = new Operator(shared, fake.context.stateDir);
    await shared.first.rotateKey();
    shared.second = new Operator(shared, join(temporaryDirectory(), 'state'));
    await createStateFromFiles(
      shared.second.path,
      await shared.decrypt(shared.copies.get('etcd0')!.text),
      'etcd0',
    );
    return shared;
  }

  /** The state backups, oldest first. */
  get backups(): string[] {
    const keys = [...this.bucket.objects.keys()].filter((key) => /\/state\/\d/.test(key));
    return keys.sort().map((key) => String(this.bucket.objects.get(key)));
  }

  /** Tries every recovery file. */
  async decrypt(text: string): Promise<StateFiles> {
    return Promise.any(this.passphrases.map((passphrase) => decryptStateFiles(text, passphrase, 'a copy')));
  }

  async withoutAgents<T>(act: () => Promise<T>, nodes = this.fake.nodes.slice()): Promise<T> {
    for (const node of nodes) node.isAgentUp = false;
    return act().finally(() => {
      for (const node of nodes) node.isAgentUp = true;
    });
  }

  private handlersOf(node: string) {
    return {
      'stateCopy.describe': () => ({ version: this.copies.get(node)?.version ?? null, path: '/copy' }),
      'stateCopy.read': () => ({ text: this.copies.get(node)?.text ?? null }),
      'stateCopy.write': (params: { text: string; version: StateVersion; replaces: StateVersion | null }) => {
        const stored = this.copies.get(node);
        if (isDeepStrictEqual(stored?.version, params.version)) return {};
        if (stored !== undefined && !isDeepStrictEqual(stored.version, params.replaces))
          throw new Fault('refused', 'another coordinator has just replaced the copy of the state');
        this.copies.set(node, params);
        if (stored !== undefined) this.onReplace(stored.text, params.text);
        return {};
      },
    };
  }
}

export class Operator {
  readonly printed: string[] = [];
  readonly context: CommandContext;
  /** Makes the commands stop before their backup, as if they were killed. */
  isInterrupted = false;
  private changes = 0;

  constructor(
    private readonly shared: SharedState,
    readonly path: string,
  ) {
    this.context = {
      ...silentContext(path),
      terminal: { show: (line) => this.printed.push(line), prompt: undefined },
    };
  }

  files(): Promise<StateFiles> {
    return readDigestedFiles(StateDir.unchecked(this.path));
  }

  issue(name = 'app'): Promise<string> {
    return this.change(
      async (cluster) => `issued ${readCertificate(await addApplication(cluster, name)).serial}`,
    );
  }

  /** @param issued a result of `issue` */
  revoke(issued: string): Promise<string> {
    const serial = issued.split(' ')[1]!;
    return this.change(({ state }) =>
      addRevocations(state, { etcd: [serial] }).then(() => `revoked ${serial}`),
    );
  }

  /** Makes a change that is not a certificate, and that no other change overwrites. */
  configure(more: (cluster: Cluster) => Promise<unknown> = async () => {}): Promise<string> {
    const sha256 = createHash('sha256')
      .update(`${this.path} ${this.changes++}`)
      .digest('hex');
    const name = `setting-${sha256.slice(0, 8)}`;
    return this.change(async (cluster) => {
      await more(cluster);
      await cluster.state.makeDirectory('releases');
      await cluster.state.writeJson({ sha256 }, 'releases', `${name}.json`);
      return name;
    });
  }

  rotateCa(): Promise<string> {
    return this.configure(async ({ state, topology }) => {
      const created = new MemoryStateDir('', {});
      await createAuthorities(created, 'c1', topology.pkiSettings, new Date());
      for (const file of ['peer-ca.pem', 'peer-ca-key.pem'])
        await state.write((await created.text('ca', file))!, 'ca', file);
    });
  }

  async rotateKey() {
    const recoveryFile = join(temporaryDirectory(), 'recovery');
    const result = await initBackup(this.context, { recoveryFile, rotate: true });
    this.shared.passphrases.push((await readRecoveryFile(recoveryFile)).passphrase);
    await this.backUp();
    return result;
  }

  async refresh(request: StateRefreshRequest = {}) {
    const result = await refreshState(this.context, request);
    if (result.isAhead && !request.dryRun) await this.backUp();
    return result;
  }

  async import(text: string, request: StateRefreshRequest = {}) {
    const imported = await importStateFiles(this.path, {
      name: 'file',
      at: exportTimeOf(text)!,
      files: await this.shared.decrypt(text),
    });
    return this.refresh({ ...request, copies: 'agents', imported: imported! });
  }

  read(name: string): string {
    return readFileSync(join(this.path, name), 'utf8');
  }

  async backUp(): Promise<void> {
    if (!this.isInterrupted) await backUpChangedState(this.context, 'always');
  }

  async change<T>(act: (cluster: Cluster) => Promise<T>, options: { dryRun?: boolean } = {}): Promise<T> {
    let result: T | undefined;
    await runChange(
      this.context,
      {
        ...{
          action: 'test',
          interruptsMembers: false,
          excludesMaintenance: false,
          duringAdoption: 'allowed',
        },
        observe: () => openCluster(this.path),
        plan() {},
        outline: () => ({ steps: ['change the state'] }),
        async execute(_, cluster, { step }) {
          result = await step('change the state', () => act(cluster));
        },
      },
      options,
    );
    await this.backUp();
    return result!;
  }
}
