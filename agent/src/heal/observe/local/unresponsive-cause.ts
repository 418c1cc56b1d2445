/** Finds the work that explains why the local etcd does not respond, so that it is not taken for a hang. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import type { DataDirFacts, LocalEtcdState } from '../../plan/observed-state.js';
import type { MaintenanceState } from '../maintenance-state.js';
import { BusyEtcdDetector, busyEtcdText } from './busy-etcd-detector.js';
import { snapshotContainsOwnName } from './local-facts.js';

export class UnresponsiveCause {
  private readonly busyDetector: BusyEtcdDetector;
  /** Description and deadline of any operator-initiated maintenance on the local etcd. */
  private work: { readonly what: string; readonly untilMs: number } | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly maintenance: MaintenanceState,
  ) {
    this.busyDetector = new BusyEtcdDetector(host);
  }

  /** See `Healer.expectUnresponsive`. */
  expect(work: { readonly what: string; readonly forMs: number } | undefined): void {
    this.work =
      work === undefined
        ? undefined
        : { what: work.what, untilMs: this.host.clock.monotonicMs() + work.forMs };
    this.maintenance.block('announced', work?.what ?? '', work?.forMs ?? 0);
  }

  /** Looks for a known reason why etcd is unresponsive, such as operator-initiated maintenance or an incoming snapshot. */
  async find(
    spec: MemberSpec,
    own: LocalEtcdState,
    isJoining: boolean,
    pid: number | undefined,
  ): Promise<Pick<DataDirFacts, 'busy' | 'nameCame'>> {
    const unresponsivePid = own.kind === 'silent' ? pid : undefined;
    const isWorking = await this.busyDetector.isProgressing(
      unresponsivePid,
      spec.etcd.dataDir,
      spec.healing.hangMs,
    );
    if (own.kind !== 'silent') return { busy: '', nameCame: false };
    // Check for operator-initiated maintenance first. Looking for etcd's temporary file is less reliable, because the
    // file no longer exists in the last phase of defragmentation.
    const automatic =
      this.maintenance.runningStep() === 'defragment' ? 'automatic defragmentation' : undefined;
    const announced =
      this.work !== undefined && this.host.clock.monotonicMs() < this.work.untilMs
        ? this.work.what
        : automatic;
    return {
      busy:
        announced ??
        ((await this.busyDetector.activeTemporaryFile(spec.etcd.dataDir, spec.healing.hangMs)) ||
          (isWorking ? busyEtcdText : '')),
      nameCame: isJoining && (await snapshotContainsOwnName(this.host, spec)),
    };
  }
}
