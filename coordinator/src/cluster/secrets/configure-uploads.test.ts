import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { S3Settings } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { saveBackupKey } from '../../store/state/backup-key.js';
import { MemoryStateDir } from '../../store/state/memory-state.js';
import type { TopologyFile } from '../../store/topology/schema/schema.js';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { bucketPrefixOwnerId } from './claim-prefix.js';
import { readUploadConfig } from './configure-uploads.js';
import { sendMissingSecrets } from './send-missing-secrets.js';

async function setUp() {
  const world = await certifiedCluster();
  const credentialsFile = join(world.directory, 'credentials');
  writeFileSync(credentialsFile, 'aws_access_key_id = id\naws_secret_access_key = secret\n');
  const s3 = { credentialsFile, recipients: [] } as unknown as S3Settings;
  return { ...world, s3 };
}

it('refuses uploads without an encryption key, and encrypts to every configured key', async () => {
  const { state, s3 } = await setUp();
  await expect(readUploadConfig(state, s3)).rejects.toThrow('no key to encrypt');
  await saveBackupKey(state, { recipient: 'age1own', passphrase: 'p', createdAt: new Date().toISOString() });
  expect((await readUploadConfig(state, { ...s3, recipients: ['age1other'] })).recipients).toEqual([
    'age1own',
    'age1other',
  ]);
});

it('configures only the agents that lack the settings, with an owner ID that survives a CA rotation', async () => {
  const { state, s3, nodes, links } = await setUp();
  const settings = { ...s3, recipients: ['age1own'] };
  const owners: Record<string, unknown> = {};
  for (const { handlers, address } of nodes)
    handlers['s3.configure'] = ({ config }) => {
      owners[address.name] = config!.owner;
    };
  nodes[0].handlers['s3.status'] = () => ({ config: { settings } });
  nodes[1].handlers['s3.status'] = () => ({ config: { settings: s3 } });
  await sendMissingSecrets({ state, topology: { snapshots: { s3: settings } } as TopologyFile }, links);
  await state.write('rotated', 'ca', 'agent-ca.pem');
  const owner = await bucketPrefixOwnerId(state);
  expect(owners).toEqual({ n1: owner, n2: owner });
  expect(await bucketPrefixOwnerId(new MemoryStateDir('other', {}))).not.toBe(owner);
});
