import { describe, expect, test } from 'vitest';
import { generateAgeIdentity } from '../age/identity.js';
import {
  ageRecipientProblem,
  bucketProblem,
  endpointProblem,
  formatRecoveryFile,
  type OffsiteError,
  parseAgeIdentities,
  parseCredentials,
  parseRecoveryFile,
  parseSnapshotName,
  parseStateBackupObjectKey,
  prefixProblem,
  proxyProblem,
  snapshotName,
  snapshotObjectKeys,
  stateBackupObjectKey,
} from './index.js';

const secret = 'wJalr/K7+MDENG=';
const key = await generateAgeIdentity();
const withTypo = (text: string) => `${text.slice(0, 30)}${text[30] === '2' ? '3' : '2'}${text.slice(31)}`;

function errorOf(run: () => unknown): OffsiteError {
  try {
    run();
  } catch (error) {
    return error as OffsiteError;
  }
  throw new Error('the input was accepted');
}

describe('a credentials file', () => {
  test.for([
    `[default]\naws_access_key_id = ID\naws_secret_access_key = ${secret}`,
    `\uFEFF[backups]\r\n; note\r\n  aws_access_key_id=ID\r\naws_secret_access_key=${secret} # note\r\n`,
    `export AWS_ACCESS_KEY_ID="ID"\nexport AWS_SECRET_ACCESS_KEY='${secret}'\nAWS_REGION=x\nAWS_SESSION_TOKEN=\n`,
    `[a]\naws_access_key_id=A\naws_session_token=T\n[default]\naws_access_key_id=ID\naws_secret_access_key=${secret}`,
  ])('is read from %j', (text) => {
    expect(parseCredentials(text, 'file')).toEqual({ accessKeyId: 'ID', secretAccessKey: secret });
  });

  test('can contain a session token and a proxy login', () => {
    const text = 'AWS_ACCESS_KEY_ID=ID\nAWS_SECRET_ACCESS_KEY=S\nAWS_SESSION_TOKEN=T\nPROXY_AUTH="me:a #b:c"';
    expect(parseCredentials(text, 'file')).toMatchObject({ sessionToken: 'T', proxyAuth: 'me:a #b:c' });
  });

  test.for([
    '',
    `ID:${secret}`,
    `aws_secret_access_key=${secret}`,
    `aws_access_key_id=ID\naws_secret_access_key=${secret} x`,
    `aws_access_key_id=ID\naws_secret_access_key=${secret}\naws_secret_access_key=other`,
    `aws_access_key_id=ID\naws_secret_access_key=S\nproxy_auth=${secret}`,
    `[a]\naws_access_key_id=A\naws_secret_access_key=${secret}\n[b]\naws_access_key_id=B\naws_secret_access_key=S`,
    `aws_access_key_id=ID\naws_secret_access_key=S\nproxy_auth=m\ufffdller:${secret}`,
  ])('is rejected without showing the secret: %j', (text) => {
    const { kind, message, likelyCause } = errorOf(() => parseCredentials(text, 'file'));
    expect(kind).toBe('invalidFile');
    expect(message + likelyCause).not.toContain(secret);
  });
});

describe('a recovery file with the decryption key and location of off-site backups', () => {
  const recovery = { ...key, passphrase: 'correct: horse # battery', cluster: 'prod' };
  const destination = {
    endpoint: 'https://s3.test',
    bucket: 'bucket',
    prefix: '',
    region: 'r',
    ca: 'A\n\nB\n',
  };
  const text = formatRecoveryFile({ ...recovery, destination });

  test('round-trips, even after an editor has saved it on Windows', () => {
    for (const saved of [text, `\uFEFF${text.replaceAll('\n', ' \r\n')}`])
      expect(parseRecoveryFile(saved, 'file')).toEqual({ ...recovery, destination });
    expect(parseRecoveryFile(formatRecoveryFile(recovery), 'file')).toEqual(recovery);
    expect(parseAgeIdentities(text, 'file')).toEqual([key.identity]);
  });

  test('is rejected if it is incomplete or has a typo in a key, without showing a secret', () => {
    for (const broken of [
      text.slice(0, -10),
      key.identity,
      text + text,
      text.replace(key.identity, withTypo),
      text.replace(key.recipient, withTypo),
      text.replace(/# bucket.*\n/, ''),
    ]) {
      const { kind, message } = errorOf(() => parseRecoveryFile(broken, 'file'));
      expect(kind).toBe('invalidFile');
      expect(message).not.toMatch(/horse|AGE-SECRET/);
    }
  });

  test('rejects a value that would inject another line', () => {
    expect(() => formatRecoveryFile({ ...recovery, cluster: 'a\n# passphrase: b' })).toThrow();
  });
});

test.for([
  [
    endpointProblem,
    ['https://s3.test', 'http://[::1]:9000/'],
    ['s3.test', 'https://a:b@s3.test', 'http://s3.test/b'],
  ],
  [
    proxyProblem,
    ['http://proxy.test:3128'],
    ['proxy.test:3128', 'http://a:b@proxy.test', 'socks5://proxy.test'],
  ],
  [bucketProblem, ['my.bucket-1'], ['s3://bucket', 'bucket/prefix', '..', '']],
  [prefixProblem, ['', 'a/b', 'a/'], ['/a', 'a//b', 'a/../b', 'a?b', '/']],
  [ageRecipientProblem, [key.recipient], [withTypo(key.recipient), key.identity, 'ssh-ed25519 AAAA']],
] as const)(
  'valid S3 endpoints, proxies, buckets, prefixes and encryption recipients are accepted, and invalid ones are not: case %$',
  ([problemOf, valid, invalid]) => {
    expect([...valid, ...invalid].filter((text) => problemOf(text) === undefined)).toEqual(valid);
  },
);

test('the S3 object name of a backup contains its timestamp, and names in any other format are not recognized as backups', () => {
  const parts = { takenAt: '2026-01-02T03:04:05.000Z', revision: 42, node: 'etcd-1.a' };
  const name = snapshotName(parts);
  expect(snapshotObjectKeys({ prefix: 'p/' }, 'c', name).data).toBe(
    'p/c/snapshots/20260102T030405Z-rev42-etcd-1.a.db.age',
  );
  expect(parseSnapshotName(name)).toEqual(parts);
  for (const foreign of [`${name}/../x`, name.replace('0102', '0231'), 'latest'])
    expect(parseSnapshotName(foreign)).toBeUndefined();
  expect(stateBackupObjectKey({ prefix: '' }, 'c', parts.takenAt)).toBe(
    'c/state/20260102T030405.000Z.sealed',
  );
  expect(parseStateBackupObjectKey(stateBackupObjectKey({ prefix: 'p' }, 'c', parts.takenAt))).toBe(
    parts.takenAt,
  );
  expect(parseStateBackupObjectKey('c/state/notes.sealed')).toBeUndefined();
});
