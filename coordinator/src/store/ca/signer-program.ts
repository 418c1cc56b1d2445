/** Runs a user's signing program, with limits on its time and output. */
import { spawn } from 'node:child_process';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';

export const answerBytesMax = 64 * 1024;
/** How long to wait for output after the program has exited. */
const leftMs = 1_000;

/** `ETCD_CERTIFICATE` tells the program which one it is, for a profile of its CA. */
export function runSigner(
  [program, ...args]: readonly string[],
  { name, request }: { readonly name: string; readonly request: string },
  msMax: number,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const child = spawn(program!, args, {
      env: { ...process.env, ETCD_CERTIFICATE: name },
      stdio: ['pipe', 'pipe', 'pipe'],
      // With whatever it starts, which may hold its output open for ever.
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
    const timer = setTimeout(() => fail(`has not answered within ${msMax / 1_000} s`), msMax);
    let answer = Buffer.alloc(0);
    let said = '';
    child.stdout.on('data', (bytes: Buffer) => {
      answer = Buffer.concat([answer, bytes]);
      if (answer.length > answerBytesMax) fail(`answers with more than ${answerBytesMax} bytes`);
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      said = (said + text).slice(-2_000);
    });
    // It need not read all of it.
    child.stdin.on('error', () => {});
    child.on('error', (error) => fail(`cannot be run: ${error.message}`));
    const settle = (code: number | null) => {
      if (isOver) return;
      if (code !== 0) return fail(`ended with ${code}: ${said.trim().split('\n').at(-1) ?? ''}`);
      end();
      resolve(answer);
    };
    child.on('close', settle);
    // What it has left running may hold its output open.
    child.on('exit', (code) => setTimeout(settle, leftMs, code).unref());
    child.stdin.end(request);
  });
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // It has ended by itself.
  }
}

export function signingFailure(name: string, why: string, advice = refusals.signerFailed()): Failure {
  return new Failure({
    exit: 'failed',
    what: `there is no certificate ${name}: ${why}`,
    ...advice,
  });
}
