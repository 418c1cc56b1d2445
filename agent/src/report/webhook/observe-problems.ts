/** Collects the input for `findClusterProblems` from the agent's components. It sends no requests. */
import { classifyExpiry } from '@etcd-agent/pki';
import { fallBackTo } from '@etcd-agent/platform';
import type { Archiver } from '../../backup/history/archiver.js';
import type { SnapshotSchedule } from '../../backup/snapshots/schedule.js';
import type { Uploader } from '../../backup/uploads/uploader.js';
import { certificateViews } from '../../certificates/node-keys.js';
import type { AgentHost } from '../../host/agent-host.js';
import type { Reconciler } from '../../reconciler/reconciler.js';
import {
  findClusterProblems,
  findProblemsDuringStall,
  type ProblemChecks,
  type ProblemInputs,
} from './plan/problems.js';

/** The healing loop normally observes every few seconds, but a single step can take longer. */
const observationMsMax = 120_000;
const certificatesMs = 60_000;

interface Sources {
  readonly reconciler: Reconciler;
  readonly schedule: SnapshotSchedule;
  readonly uploader: Uploader;
  readonly archiver: Pick<Archiver, 'status'>;
  readonly clones: { readonly isClone: boolean };
  isChanging(): boolean;
}

export function problemObserver(host: AgentHost, sources: Sources): () => Promise<ProblemChecks | undefined> {
  const { reconciler, schedule, uploader } = sources;
  let expiring: ProblemInputs['expiring'] = [];
  let certificatesAtMs = Number.NEGATIVE_INFINITY;
  return async () => {
    const assessment = reconciler.healer.lastAssessment();
    const nowMs = host.clock.monotonicMs();
    // A clone's problems would be reported under the name of the original.
    if (assessment === undefined || sources.clones.isClone) return undefined;
    if (reconciler.healer.conditions.find('diskStalled') !== undefined)
      return findProblemsDuringStall({ observed: assessment.observed, waiting: reconciler.waiting() });
    if (nowMs - assessment.atMs > observationMsMax) return undefined;
    const { spec, observed, plan } = assessment;
    if (nowMs - certificatesAtMs >= certificatesMs) {
      certificatesAtMs = nowMs;
      // An unreadable certificate must not silence the other checks. The healing rules report it.
      expiring = await expiringCertificates(host).catch(
        fallBackTo(expiring, host.log, 'cannot read the certificates'),
      );
    }
    const last = (await schedule.view('inMemory'))?.last;
    const uploads = spec.s3 && (await uploader.status());
    const ageOf = (time: string) => observed.wallMs - Date.parse(time);
    return findClusterProblems({
      observed,
      waiting: [...plan.waiting, ...reconciler.waiting()],
      isChanging: sources.isChanging() || reconciler.healer.maintenance.isOffline,
      expiring,
      ...(!observed.localNode.addressHere && { otherAddresses: host.machine.addresses() }),
      repairMs: observed.journal && ageOf(observed.journal.startedAt),
      archive: sources.archiver.status() ?? undefined,
      backups: spec.snapshots && {
        everyMs: spec.snapshots.everyMs,
        unchangedMs: await specAgeMs(host),
        ageMs: schedule.ageMs(),
        failure: last?.ok === false ? last.text : undefined,
        uploads: uploads && {
          isConfigured: uploads.config !== null,
          failure: uploads.failure && {
            forMs: ageOf(uploads.failure.since),
            message: uploads.failure.problem.message,
          },
        },
      },
    });
  };
}

async function specAgeMs({ files, paths, clock }: AgentHost): Promise<number> {
  const status = await files.stat(paths.spec);
  const changedMs = status.kind === 'file' ? status.changedMs : undefined;
  return changedMs === undefined ? 0 : clock.now().getTime() - changedMs;
}

async function expiringCertificates(host: AgentHost): Promise<ProblemInputs['expiring']> {
  return (await certificateViews(host)).filter(({ notBefore, notAfter }) => {
    const validity = { notBefore: new Date(notBefore), notAfter: new Date(notAfter) };
    return ['urgent', 'expired'].includes(classifyExpiry(validity, host.clock.now()));
  });
}
