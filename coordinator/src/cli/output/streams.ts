/** Writes text to the standard streams, so that it cannot control the terminal. */
import { fchmodSync, fstatSync } from 'node:fs';
import { escapeControlCharacters } from '@etcd-agent/protocol';

/** Returns false if the caller should wait for `drain`. */
export function writeStdout(text: string): boolean {
  return process.stdout.write(escapeControlCharacters(text));
}

/** A shell creates the target of `>` readable by everyone. A file that has content, or another owner, keeps its mode. */
export function makeStdoutPrivate(): void {
  const file = fstatSync(process.stdout.fd);
  if (file.isFile() && file.size === 0 && file.uid === process.geteuid?.())
    fchmodSync(process.stdout.fd, file.mode & 0o700);
}

/** Never settles after a write error, which the entry point handles. */
export function stdoutDrained(): Promise<void> {
  return new Promise((resolve) => process.stdout.once('drain', resolve));
}

export function writeStderr(text: string): void {
  process.stderr.write(escapeControlCharacters(text));
}
