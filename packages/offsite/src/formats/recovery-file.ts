/**
 * The recovery file is an age identity file, so `age --identity` accepts it. Its comment lines hold the other values
 * that a recovery needs, except for the S3 credentials.
 */
import { ageRecipientProblem, parseAgeIdentities } from './age-keys.js';
import { type S3Destination, s3DestinationSchema } from './destination.js';
import { OffsiteError } from './offsite-error.js';
import { trimmedLines } from './text-lines.js';

export interface RecoveryFile {
  /** The private key that decrypts snapshots. */
  readonly identity: string;
  readonly recipient: string;
  /** Opens the state backups. One line, without leading or trailing spaces. */
  readonly passphrase: string;
  readonly cluster: string;
  readonly destination?: S3Destination | undefined;
}

const title = '# etcd-agent recovery file.';
const destinationFields = ['endpoint', 'bucket', 'prefix', 'region', 'addressing', 'proxy'] as const;

export function formatRecoveryFile(recovery: RecoveryFile): string {
  const { cluster, destination } = recovery;
  return [
    `${title} Keep it secret, and store it away from the cluster and the coordinator.`,
    '# Backups cannot be decrypted without it.',
    '# To replace a lost coordinator, run on a node: coordinator state import /var/lib/etcd-agent/coordinator.state --recovery-file THIS_FILE',
    '# To decrypt a snapshot manually, run: age --decrypt --identity THIS_FILE --output snapshot.db NAME.db.age',
    '#',
    field('cluster', cluster),
    field('passphrase', recovery.passphrase),
    ...(destination === undefined ? [] : destinationLines(destination)),
    field('public key', recovery.recipient),
    recovery.identity,
    '',
  ].join('\n');
}

/** The lines may appear anywhere in the file. */
export function destinationLines(destination: S3Destination): string[] {
  return [
    ...destinationFields.flatMap((name) => (destination[name] ? [field(name, destination[name])] : [])),
    ...(destination.ca ? trimmedLines(destination.ca.trim()).map((line) => field('ca', line)) : []),
  ];
}

/** @throws {OffsiteError} `invalidFile` */
export function parseRecoveryFile(text: string, fileName: string): RecoveryFile {
  const invalid = (problem: string) =>
    new OffsiteError(
      'invalidFile',
      `the recovery file ${fileName} ${problem}`,
      'Use a complete copy of the file that "coordinator backup init" wrote, including the lines that start with #.',
    );
  const identity = parseAgeIdentities(text, fileName)[0] as string;
  const lines = trimmedLines(text);
  const values = (name: string) =>
    lines.filter((line) => line.startsWith(`# ${name}:`)).map((line) => line.slice(name.length + 3).trim());
  const required = (name: string): string => {
    const [value, ...others] = values(name);
    if (!value) throw invalid(`has no "# ${name}:" line`);
    if (others.length > 0) throw invalid(`has more than one "# ${name}:" line`);
    return value;
  };
  const recovery = {
    identity,
    passphrase: required('passphrase'),
    cluster: required('cluster'),
    recipient: required('public key'),
  };
  if (ageRecipientProblem(recovery.recipient) !== undefined) throw invalid('has a damaged public key');
  const fields = destinationFields.flatMap((name) => (values(name)[0] ? [[name, required(name)]] : []));
  if (fields.length === 0) return recovery;
  const ca = values('ca').length > 0 ? { ca: `${values('ca').join('\n')}\n` } : {};
  const result = s3DestinationSchema.safeParse({ prefix: '', ...Object.fromEntries(fields), ...ca });
  if (result.success) return { ...recovery, destination: result.data };
  throw invalid(`has a missing or invalid "# ${String(result.error.issues[0]?.path[0])}:" line`);
}

/** Returns the last of several concatenated recovery files. */
export function lastRecoveryText(text: string): string {
  return text.slice(Math.max(0, text.lastIndexOf(title)));
}

function field(name: string, value: string): string {
  if (/[\r\n]/.test(value) || value !== value.trim())
    throw new Error(`the ${name} in a recovery file must be one line without leading or trailing spaces`);
  return `# ${name}: ${value}`.trimEnd();
}
