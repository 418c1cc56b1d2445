/** Runs a user-provided signer program with a timeout and an output limit. */
import { spawn } from 'node:child_process';
import { rerunToResumeAdvice } from '../../../base/advice/retry.js';
import { Failure } from '../../../base/failure.js';

export const signerResponseBytesMax = 64 * 1024;
/** How long to wait for output after the program has exited. */
const leftMs = 1_000;

/**
 * Runs the signer program with the CSR on stdin and returns its output. The certificate name is passed in
 * `ETCD_CERTIFICATE` so that the program can select a signing profile.
 */
export function runSigner(
  [program, ...args]: readonly string[],
  { name, request }: { readonly name: string; readonly request: string },
  msMax: number,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const child = spawn(program!, args, {
      env: { ...process.env, ETCD_CERTIFICATE: name },
      stdio: ['pipe', 'pipe', 'pipe'],
      // Use a separate process group so that we can also kill any child processes that hold the output pipes open.
      detached: true,
    });
    let isOver = false;
    const end = () => {
      isOver = true;
      clearTimeout(timer);
      if (child.pid !== undefined) killGroup(child.pid);
      for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
    };
    const fail = (why: string) => {
      end();
      reject(signingFailure(name, `${program} ${why}`));
    };
    const timer = setTimeout(() => fail(`timed out after ${msMax / 1_000} s`), msMax);
    let response = Buffer.alloc(0);
    let stderr = '';
    child.stdout.on('data', (bytes: Buffer) => {
      response = Buffer.concat([response, bytes]);
      if (response.length > signerResponseBytesMax)
        fail(`returned more than ${signerResponseBytesMax} bytes`);
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr = (stderr + text).slice(-2_000);
    });
    // Ignore write errors, because the program may exit without reading all of its input.
    child.stdin.on('error', () => {});
    child.on('error', (error) => fail(`cannot be run: ${error.message}`));
    const settle = (code: number | null) => {
      if (isOver) return;
      if (code !== 0)
        return fail(
          `${code === null ? 'was killed by a signal' : `exited with code ${code}`}: ${stderr.trim().split('\n').at(-1) ?? ''}`,
        );
      end();
      resolve(response);
    };
    child.on('close', settle);
    // `close` never fires if a background child process holds the output pipes open. As a fallback, settle the promise
    // shortly after `exit`.
    child.on('exit', (code) => setTimeout(settle, leftMs, code).unref());
    child.stdin.end(request);
  });
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // The process group has already exited.
  }
}

export function signingFailure(
  name: string,
  why: string,
  advice = { next: `fix the external signer, then ${rerunToResumeAdvice}` },
): Failure {
  return new Failure({
    exit: 'failed',
    what: `cannot issue certificate ${name}: ${why}`,
    ...advice,
  });
}
