/** Generates the instructions for installing the agent manually, without ssh. Performs no I/O. */

import { basename } from 'node:path';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { DesiredHostState, LocalPackage } from './plan/plan.js';

/**
 * Returns manual installation instructions that can be pasted into a shell. There are three commands per host, with
 * explanations in shell comments.
 */
export function manualInstallInstructions(
  nodeAddresses: readonly NodeAddress[],
  source: DesiredHostState['source'],
  replacesCoordinator = false,
  enrolled: ReadonlyMap<string, unknown> = new Map(),
): string {
  const option = replacesCoordinator ? ' --replace-coordinator' : '';
  return nodeAddresses
    .map((nodeAddress) => hostText(nodeAddress, source, option, enrolled.has(nodeAddress.name)))
    .join('\n\n');
}

function hostText(
  { name, address }: NodeAddress,
  source: DesiredHostState['source'],
  option: string,
  isEnrolled: boolean,
): string {
  const files = source.kind === 'files' ? source.files.map(({ path }) => JSON.stringify(path)) : [];
  return [
    `# ${name} (${address}): ${files.length === 0 ? '' : `copy ${files.join(' or ')} there, and `}run as root`,
    ...installLines(source),
    `${isEnrolled ? '# only on a reinstalled host: ' : ''}etcd-agent enrol${option} --token-file -    # paste the output of "${coordinator()} token ${name}${isEnrolled ? ' --replace' : ''}", then press Enter and Ctrl-D`,
    'systemctl enable --now etcd-agent',
  ].join('\n');
}

function installLines(source: DesiredHostState['source']): string[] {
  if (source.kind === 'repository')
    return ['apt-get install -y etcd-agent    # or: dnf install -y etcd-agent'];
  const [first, ...others] = source.files.map(installLine);
  return [first!, ...others.map((line) => `# or: ${line}`)];
}

function installLine({ kind, path }: LocalPackage): string {
  const file = shellQuote(`./${basename(path)}`);
  // Disable the repositories: none is needed, and an unreachable one would make dnf fail.
  return kind === 'deb' ? `apt-get install -y ${file}` : `dnf install -y --disablerepo='*' ${file}`;
}
