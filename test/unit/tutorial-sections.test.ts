/** The production tutorial lets a reader omit S3 or the webhook. test/hosts/tutorial.test.ts replays it with both. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { programPaths } from '../support/programs.js';
import { readTutorial } from '../support/tutorial.js';

const optional = [
  { name: 'S3', secret: 's3-credentials', section: /^ {2}s3:\n( {4}.*\n)+/m },
  { name: 'the webhook', secret: 'webhook-url', section: /^webhook:\n( {2}.*\n)+/m },
];

it.each(optional)(
  'without $name, the production tutorial stores the other secret and has a valid topology',
  (omitted) => {
    const dir = mkdtempSync(join(tmpdir(), 'tutorial-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const secrets = join(dir, 'secrets');
    const blocks = readTutorial('production.md', {
      '/etc/etcd-coordinator': secrets,
      WEBHOOK_URL: 'https://127.0.0.1:1/hook',
      'from: file, file: etcd-v3.6.18-linux-amd64.tar.gz, sha256: CHECKSUM': 'from: package',
    });
    const commands = blocks.filter(({ language, text }) => language === 'sh' && text.includes(secrets));
    for (const { text } of commands) if (!text.includes(omitted.secret)) execFileSync('sh', ['-ec', text]);

    const kept = optional.find((each) => each !== omitted)!;
    expect(readdirSync(secrets)).toEqual([kept.secret]);
    expect(statSync(join(secrets, kept.secret)).mode & 0o777).toBe(0o600);

    const topology = blocks.find(({ language }) => language === 'yaml')!.text.replace(omitted.section, '');
    expect(topology).not.toContain(omitted.secret);
    writeFileSync(join(dir, 'cluster.yaml'), topology);
    const init = ['--state', 'state', 'init', '-f', 'cluster.yaml'];
    execFileSync(process.execPath, [programPaths.coordinator, ...init], { cwd: dir, stdio: 'pipe' });
  },
  120_000,
);
