/** Certificates by expiry. Those with the same name and expiry day share a row. If all are good, one line is enough. */
import type { LiveCertificate } from '@etcd-agent/coordinator';
import { useState } from 'preact/hooks';
import type { DisplayState } from '../model/states.js';
import { formatDate, pluralize } from '../model/text.js';
import { Badge } from './icon.js';
import { Panel, PanelRow } from './panel.js';

export function Certificates({ certificates }: { certificates: readonly LiveCertificate[] }) {
  const [isExpanded, setExpanded] = useState(false);
  // An untrusted certificate can have years left, and must not be at the end of the list.
  const isGood = ({ standing }: LiveCertificate) => Number(standing === 'good');
  const sorted = certificates.toSorted((a, b) => isGood(a) - isGood(b));
  const groups = Map.groupBy(sorted, ({ name, daysLeft, standing }) => `${name} ${daysLeft} ${standing}`);
  const [first] = certificates;
  const expiry = first && `earliest expiry ${formatDate(new Date(first.notAfter))}`;
  const isHealthy = first !== undefined && certificates.every(isGood);
  const aside = isHealthy ? (
    <span class="line" title={expiry}>
      <Badge {...expiryState(first)} />
      <button type="button" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
        Details
      </button>
    </span>
  ) : (
    <span class="aside">{expiry}</span>
  );
  return (
    <Panel id="certificates" title="Certificates" aside={aside} isCollapsed={isHealthy && !isExpanded}>
      {first === undefined && <p class="empty">No certificates were reported.</p>}
      <ul class="rows">
        {[...groups].map(([key, group]) => (
          <PanelRow
            key={key}
            name={group[0]!.name}
            detail={group.map(({ node }) => node).join(', ')}
            state={expiryState(group[0]!)}
          />
        ))}
      </ul>
    </Panel>
  );
}

function expiryState({ standing, daysLeft }: LiveCertificate): DisplayState {
  const left = daysLeft < 1 ? 'under a day' : pluralize(daysLeft, 'day');
  switch (standing) {
    case 'good':
      return { tone: 'good', word: left };
    case 'soon':
      return { tone: 'warn', word: `Renew soon, ${left}` };
    case 'urgent':
      return { tone: 'bad', word: `Renew now, ${left}` };
    case 'expired':
      return { tone: 'bad', word: 'Expired' };
    case 'untrusted':
      return { tone: 'bad', word: 'Not trusted' };
  }
}
