/** Writes text to the standard streams, so that it cannot control the terminal. */
import { escapeControlCharacters } from '@etcd-agent/protocol';

/** Returns false if the caller should wait for `drain`. */
export function writeStdout(text: string): boolean {
  return process.stdout.write(escapeControlCharacters(text));
}

/** Never settles after a write error, which the entry point handles. */
export function stdoutDrained(): Promise<void> {
  return new Promise((resolve) => process.stdout.once('drain', resolve));
}

export function writeStderr(text: string): void {
  process.stderr.write(escapeControlCharacters(text));
}
