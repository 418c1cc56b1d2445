/** Each node's health, latency, database size and agent. */
import type { LiveCluster, LiveNode } from '@etcd-agent/coordinator';
import { activityState, failedNodesFirst, nodeState, roleOf } from '../model/states.js';
import { formatDate, formatSize, formatTime } from '../model/text.js';
import { Badge } from './icon.js';
import { Panel } from './panel.js';

/** With more nodes than this, routine details are omitted so that all nodes fit on one screen. */
const detailedNodesMax = 4;
/** Below this share of the quota, a bar is too short to show how much of the database is in use. */
const meterPercentMin = 5;

type DatabaseSizes = NonNullable<LiveNode['database']>;

export function Members({ cluster: { nodes, alarms, nearQuotaRatio } }: { cluster: LiveCluster }) {
  const types = [...new Set(alarms.map(({ type }) => type))];
  const aside =
    types.length > 0 ? (
      <Badge tone="bad" word={`Alarm: ${types.join(', ')}`} />
    ) : (
      nodes.some(({ database }) => database !== null && hasMeter(database)) && (
        <span class="aside key" aria-hidden="true">
          <span class="used">in use</span>
          <span class="allocated">reclaimable</span>
        </span>
      )
    );
  return (
    <Panel id="members" title="Members" aside={aside}>
      <ul class={nodes.length > detailedNodesMax ? 'rows compact' : 'rows'}>
        {failedNodesFirst(nodes).map((node) => (
          <Member
            key={`${node.name} ${node.address ?? node.member?.id}`}
            node={node}
            nearQuotaRatio={nearQuotaRatio}
          />
        ))}
      </ul>
    </Panel>
  );
}

function Member({ node, nearQuotaRatio }: { node: LiveNode; nearQuotaRatio: number }) {
  const { name, address, member, latency, database, activity, pendingRestart, drainedUntil } = node;
  const role = roleOf(node);
  const facts = [address, member?.version && `etcd ${member.version}`, member?.id]
    .filter(Boolean)
    .join(' · ');
  return (
    <li class="member" data-node={name}>
      <div class="line">
        <h3 title={`${name} · ${facts}`}>{name}</h3>
        {role && <span class={`role ${role}`}>{role}</span>}
        {latency?.delay && (
          <span class="facts delay" title={latency.figures}>
            {latency.delay}
          </span>
        )}
        <Badge {...nodeState(node)} />
      </div>
      <p class="facts routine">{facts}</p>
      <dl>
        {latency && <Latency {...latency} />}
        {database && (
          <div>
            <dt>Database</dt>
            <Database database={database} nearQuotaRatio={nearQuotaRatio} />
          </div>
        )}
        <div class={activity.kind === 'idle' ? 'routine' : ''}>
          <dt>Agent</dt>
          <dd class="activity" title={activity.text}>
            <strong class={activity.kind === 'idle' ? '' : activityState(activity).tone}>
              {activityState(activity).word}
            </strong>{' '}
            · {activity.text}
          </dd>
        </div>
        {drainedUntil !== undefined && (
          <div>
            <dt>Drained</dt>
            <dd>
              until {formatDate(new Date(drainedUntil))} {formatTime(new Date(drainedUntil))}
            </dd>
          </div>
        )}
        {pendingRestart !== null && (
          <div>
            <dt>Restart</dt>
            <dd class="activity" title={pendingRestart}>
              <strong class="warn">Pending</strong> · {pendingRestart}
            </dd>
          </div>
        )}
      </dl>
    </li>
  );
}

function Latency({ figures, slow }: NonNullable<LiveNode['latency']>) {
  return (
    <div class={slow ? 'latency' : 'latency routine'}>
      <dt>Latency</dt>
      <dd class="activity" title={figures}>
        {slow && <strong class="warn">Cause: {slow.cause}</strong>}
        {slow ? ` · ${slow.figure}` : figures}
      </dd>
    </div>
  );
}

/** The solid part of the bar is in use; defragmentation would free the pale part. */
function Database({ database, nearQuotaRatio }: { database: DatabaseSizes; nearQuotaRatio: number }) {
  const { sizeBytes, inUseBytes, quotaBytes } = database;
  if (quotaBytes === null || quotaBytes <= 0) return <dd>{formatSize(sizeBytes)}, quota unknown</dd>;
  const percent = Math.floor((100 * sizeBytes) / quotaBytes);
  const width = (bytes: number) => `${Math.min(100, Math.max(1, (100 * bytes) / quotaBytes))}%`;
  const inUse = inUseBytes === null ? undefined : `${formatSize(inUseBytes)} in use`;
  if (!hasMeter(database)) {
    const share = `${percent === 0 ? '<1' : percent}% of ${formatSize(quotaBytes)}`;
    return (
      <dd class="database small">{[formatSize(sizeBytes), inUse, share].filter(Boolean).join(' · ')}</dd>
    );
  }
  const tone = percent >= 100 ? 'bad' : sizeBytes / quotaBytes >= nearQuotaRatio ? 'warn' : undefined;
  return (
    <dd class={`database ${tone ?? ''}`} title={inUse}>
      <svg class="meter" aria-hidden="true">
        <rect class="allocated" width={width(sizeBytes)} height="100%" />
        <rect class="used" width={width(inUseBytes ?? sizeBytes)} height="100%" />
      </svg>
      <span class="size">
        {formatSize(sizeBytes)} of {formatSize(quotaBytes)}
      </span>
      <span class="percent">{tone ? <Badge tone={tone} word={`${percent}%`} /> : `${percent}%`}</span>
      <span class="spoken">{inUse}</span>
    </dd>
  );
}

function hasMeter({ sizeBytes, quotaBytes }: DatabaseSizes): boolean {
  return quotaBytes !== null && 100 * sizeBytes >= meterPercentMin * quotaBytes;
}
