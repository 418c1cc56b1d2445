import type { LiveBackups, LiveCluster } from '@etcd-agent/coordinator';
import type { DisplayState } from '../model/states.js';
import { formatAge } from '../model/text.js';
import { Panel, PanelRow } from './panel.js';

const stateBackups: Readonly<Record<NonNullable<LiveBackups['state']>['state'], DisplayState>> = {
  current: { tone: 'good', word: 'Current' },
  pending: { tone: 'warn', word: 'Not uploaded' },
  noKey: { tone: 'warn', word: 'No encryption key' },
  suspended: { tone: 'paused', word: 'Suspended' },
};

export function Backups({ cluster: { backups, observedAt } }: { cluster: LiveCluster }) {
  const { snapshots, uploads, archive, state } = backups;
  const schedule = snapshots.every === null ? 'not scheduled' : `every ${snapshots.every}`;
  const uploadedMs = state?.uploadedAt ? Date.parse(observedAt) - Date.parse(state.uploadedAt) : undefined;
  return (
    <Panel id="backups" title="Backups">
      <ul class="rows">
        <PanelRow
          name="Snapshots"
          detail={snapshots.newest ? `${schedule}, newest on ${snapshots.newest.node}` : schedule}
          state={ageState(snapshots, snapshots.every !== null)}
        />
        <PanelRow
          name="Off-site"
          detail={uploads?.destination ?? 'no S3 destination'}
          state={uploads ? ageState(uploads, true) : { tone: 'paused', word: 'Off' }}
        />
        {archive && <PanelRow name="Log archive" detail="continuous" state={lagState(archive)} />}
        {state && (
          <PanelRow
            name="State and CAs"
            detail={uploadedMs === undefined ? 'never uploaded' : `uploaded ${formatAge(uploadedMs)} ago`}
            state={stateBackups[state.state]}
          />
        )}
      </ul>
    </Panel>
  );
}

function lagState({ lagMs, degraded }: NonNullable<LiveBackups['archive']>): DisplayState {
  if (lagMs === null) return { tone: 'unknown', word: 'Unknown' };
  const lag = `${formatAge(lagMs)} behind`;
  return degraded ? { tone: 'warn', word: `Degraded, ${lag}` } : { tone: 'good', word: lag };
}

function ageState(
  { newest, overdue }: Omit<LiveBackups['snapshots'], 'every'>,
  isScheduled: boolean,
): DisplayState {
  const age = newest && `${formatAge(newest.ageMs)} ago`;
  if (overdue) return { tone: 'warn', word: age ? `Overdue, ${age}` : 'Overdue' };
  if (!isScheduled) return { tone: 'paused', word: age ?? 'Off' };
  return age ? { tone: 'good', word: age } : { tone: 'unknown', word: 'None yet' };
}
