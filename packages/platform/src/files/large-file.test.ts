import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { fileHandlePrototype } from '../testing/file-handles.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { appendAt, replaceSymlink, sha256OfFile } from './large-file.js';

describe('appendAt', () => {
  it('appends a chunk only if its offset is the end of the file', async () => {
    const path = join(temporaryDirectory(), 'part');
    expect(await appendAt(path, 0, Buffer.from('abc'))).toBe(3);
    expect(await appendAt(path, 0, Buffer.from('xyz'))).toBe(3);
    expect(await appendAt(path, 7, Buffer.from('xyz'))).toBe(3);
    expect(await appendAt(path, 3, Buffer.from('def'))).toBe(6);
    expect(readFileSync(path, 'utf8')).toBe('abcdef');
    expect(await sha256OfFile(path)).toBe(createHash('sha256').update('abcdef').digest('hex'));
  });

  it('rolls back a chunk that cannot be synced', async () => {
    const path = join(temporaryDirectory(), 'part');
    writeFileSync(path, 'abc');
    vi.spyOn(await fileHandlePrototype(), 'datasync').mockRejectedValueOnce(new Error('disk full'));
    await expect(appendAt(path, 3, Buffer.from('def'))).rejects.toThrow('disk full');
    expect(readFileSync(path, 'utf8')).toBe('abc');
  });

  it('does not write through a symlink', async () => {
    const directory = temporaryDirectory();
    symlinkSync(join(directory, 'elsewhere'), join(directory, 'part'));
    await expect(appendAt(join(directory, 'part'), 0, Buffer.from('x'))).rejects.toMatchObject({
      code: 'ELOOP',
    });
    expect(existsSync(join(directory, 'elsewhere'))).toBe(false);
  });
});

describe('replaceSymlink', () => {
  it('creates a symlink and switches it to another target', async () => {
    const path = join(temporaryDirectory(), 'current');
    await replaceSymlink(path, '3.5.16');
    await replaceSymlink(path, '3.5.30');
    await replaceSymlink(path, '3.5.30');
    expect(readlinkSync(path)).toBe('3.5.30');
  });

  it('succeeds after an interrupted attempt left a temporary link', async () => {
    const directory = temporaryDirectory();
    symlinkSync('x', join(directory, '.current.new'));
    await replaceSymlink(join(directory, 'current'), '3.5.30');
    expect(readlinkSync(join(directory, 'current'))).toBe('3.5.30');
  });

  it('never replaces a directory or a regular file', async () => {
    const directory = temporaryDirectory();
    mkdirSync(join(directory, 'd'));
    writeFileSync(join(directory, 'f'), 'kept');
    for (const name of ['d', 'f'])
      await expect(replaceSymlink(join(directory, name), '3.5.30')).rejects.toMatchObject({ code: 'EEXIST' });
    expect(readFileSync(join(directory, 'f'), 'utf8')).toBe('kept');
  });
});
