/** The way without ssh: what a person runs on every host. Pure. */
import { basename } from 'node:path';
import { coordinator } from '../../base/advice/coordinator.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { DesiredState, LocalPackage } from './plan/plan.js';
import { shownWord } from './remote-shell.js';

/** Three commands a host, to be copied; what stands after `#` is for the reader. */
export function manualText(nodeAddresses: readonly NodeAddress[], source: DesiredState['source']): string {
  return nodeAddresses.map((nodeAddress) => hostText(nodeAddress, source)).join('\n\n');
}

function hostText({ name, address }: NodeAddress, source: DesiredState['source']): string {
  return [
    `# ${name} (${address}): there, as root`,
    ...installLines(source),
    `etcd-agent enrol --token-file -    # paste what prints here: ${coordinator()} token ${name}; then Enter, Ctrl-D`,
    'systemctl enable --now etcd-agent',
  ].join('\n');
}

function installLines(source: DesiredState['source']): string[] {
  if (source.kind === 'repository')
    return ['apt-get install -y etcd-agent    # or: dnf install -y etcd-agent'];
  const [first, ...others] = source.files.map(installLine);
  return [first!, ...others.map((line) => `# or: ${line}`)];
}

function installLine({ kind, path }: LocalPackage): string {
  const file = shownWord(`./${basename(path)}`);
  // A repository that cannot be read, as without a network, would fail it; none is needed.
  return kind === 'deb' ? `apt-get install -y ${file}` : `dnf install -y --disablerepo='*' ${file}`;
}
