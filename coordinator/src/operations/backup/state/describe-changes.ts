/** Describes the differences between two states, without revealing a key. */
import { readCertificate } from '@etcd-agent/pki';
import { readCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { loginFile } from '../../../store/ca/etcd-login-file.js';
import { caKeyId } from '../../../store/ca/signing-authority.js';
import { MemoryStateDir } from '../../../store/state/memory-state.js';
import {
  isSameCertificate,
  ledgerOf,
  listedCertificates,
} from '../../../store/state/plan/merge-certificates.js';
import { type FoundCopy, isSettled } from '../../../store/state/plan/plan-sync.js';
import { certificateListFiles, stateVersionsFile } from '../../../store/state/state-digest.js';
import { parseJson } from '../../../store/state/state-dir.js';
import type { StateFiles } from '../../../store/state/state-encryption.js';
import { diffTopologies, formatDifference } from '../../../store/topology/changes/differences.js';

const authorityFiles = { etcd: 'ca/etcd-root-ca.pem', peer: 'ca/peer-ca.pem', agent: 'ca/agent-ca.pem' };

/** Returns at least one line if any file differs. */
export async function describeChanges(before: StateFiles, after: StateFiles): Promise<string[]> {
  const lines = [...(await configurationChanges(before, after)), ...addedCertificates(before, after)];
  return lines.length > 0 ? lines : changedPaths(before, after).map((path) => `${path}: updated`);
}

/** Shows what each side has. Copies with the same content appear once. */
export async function describeConflict(local: StateFiles, newer: readonly FoundCopy[]): Promise<string[]> {
  const lines: string[] = [];
  const shown = new Set<string>();
  for (const { holder, copy } of newer) {
    if (copy.kind !== 'decrypted' || shown.has(copy.text)) continue;
    shown.add(copy.text);
    const section = (title: string, entries: readonly string[]) =>
      entries.length === 0 ? [] : [title, ...entries.map((entry) => `  ${entry}`)];
    lines.push(
      ...section(
        `From this directory to the copy on ${holder}:`,
        await configurationChanges(local, copy.files),
      ),
      ...section('Only in this directory:', ownChanges(local, copy.files)),
      ...section(`Only in the copy on ${holder}:`, ownChanges(copy.files, local)),
    );
  }
  return lines;
}

/** Returns the signers and credential programs that `after` names and `before` does not. */
export async function addedPrograms(before: StateFiles, after: StateFiles): Promise<string[]> {
  const known = await programsOf(before);
  return (await programsOf(after)).filter((program) => !known.includes(program));
}

function ownChanges(files: StateFiles, other: StateFiles): string[] {
  const isUnfinished = !isSettled(files) && isSettled(other);
  const operation = 'ca/rotation.json' in files ? 'an unfinished CA rotation' : 'an unfinished operation';
  return [...addedCertificates(other, files), ...(isUnfinished ? [operation] : [])];
}

async function configurationChanges(before: StateFiles, after: StateFiles): Promise<string[]> {
  const previous = await readConfiguration(before);
  const next = await readConfiguration(after);
  const field = (label: string, from: unknown, to: unknown) =>
    from === to ? [] : [`${label}: ${from} -> ${to}`];
  const record = [
    ...field('generation', previous.record?.generation ?? 0, next.record?.generation ?? 0),
    ...field('cluster ID', previous.record?.clusterId ?? 'none', next.record?.clusterId ?? 'none'),
    ...field('etcd version', previous.record?.etcdVersion ?? 'none', next.record?.etcdVersion ?? 'none'),
  ];
  const settings = diffTopologies(previous.topology, next.topology).map(formatDifference);
  const described = [
    stateVersionsFile,
    ...Object.values(certificateListFiles),
    ...(record.length > 0 ? ['bootstrap.json'] : []),
    ...(settings.length > 0 ? ['cluster.yaml'] : []),
  ];
  const paths = changedPaths(before, after).filter((path) => !described.includes(path));
  return [...record, ...settings, ...paths.map((path) => describeFile(path, before[path], after[path]))];
}

async function readConfiguration(files: StateFiles) {
  const state = new MemoryStateDir('', files);
  return { record: await readClusterRecord(state), topology: (await readCluster(state)).topology };
}

function describeFile(path: string, before: string | undefined, after: string | undefined): string {
  const node = /^nodes\/(.*)\.json$/.exec(path)?.[1];
  if (node !== undefined)
    return `${node}: ${after === undefined ? 'agent certificate removed' : 'new agent certificate'}`;
  if (after === undefined) return `${path}: removed`;
  if (path === loginFile.join('/')) return 'etcd login: copied from the agents';
  if (before === undefined) return `${path}: added`;
  const authority = Object.entries(authorityFiles).find(([, file]) => file === path)?.[0];
  if (authority === undefined) return `${path}: changed`;
  return `${authority} CA: ${caKeyId(before) === caKeyId(after) ? 'certificates changed' : 'rotated'}`;
}

function addedCertificates(before: StateFiles, after: StateFiles): string[] {
  const issued = (['issued', 'monitors'] as const).flatMap((list) => {
    const known = listedCertificates(before, list);
    return listedCertificates(after, list)
      .filter((each) => !known.some((its) => isSameCertificate(each, its)))
      .map(({ name, certificate }) => {
        const holder = list === 'monitors' ? `monitor/${name}` : name;
        return `certificate ${readCertificate(certificate).serial}: issued to ${holder}`;
      });
  });
  const serials = (files: StateFiles) => Object.values(ledgerOf(files).revoked).flat();
  const revoked = new Set(serials(after));
  for (const serial of serials(before)) revoked.delete(serial);
  return [...issued, ...[...revoked].map((serial) => `certificate ${serial}: revoked`)];
}

function changedPaths(before: StateFiles, after: StateFiles): string[] {
  return Object.keys({ ...before, ...after })
    .filter((path) => before[path] !== after[path])
    .sort();
}

async function programsOf(files: StateFiles): Promise<string[]> {
  const { topology } = await readConfiguration(files);
  // The topology can name a file in the state directory as its S3 credentials.
  const credentialPrograms = Object.values(files).flatMap(
    (text) => text.match(/^\s*credential_process\b.*/gim) ?? [],
  );
  return [...new Set([...signersIn([topology.pkiSettings.own, files]), ...credentialPrograms])];
}

/** A signer takes the place of a CA key, and files such as the standby keys embed other files as strings. */
function signersIn(value: unknown): string[] {
  if (typeof value === 'string') return /^\s*[{[]/.test(value) ? signersIn(parseJson(value)) : [];
  if (typeof value !== 'object' || value === null) return [];
  const isSigner = ('program' in value && Array.isArray(value.program)) || 'requests' in value;
  return isSigner ? [`signer ${JSON.stringify(value)}`] : Object.values(value).flatMap(signersIn);
}
