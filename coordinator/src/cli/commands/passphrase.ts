import { Failure } from '../../base/failure.js';
import { readInputFile, readInputText } from '../../base/input-file.js';
import { processTerminal } from '../output/terminal.js';

export async function readPassphrase(
  file: string | undefined,
  options: { readonly confirm: boolean },
): Promise<string> {
  if (file !== undefined) return readPassphraseFile(file);
  if (processTerminal().prompt === undefined) {
    throw new Failure({
      exit: 'usage',
      what: 'a passphrase is required, but there is no terminal to prompt for it',
      next: 'pass --passphrase-file FILE',
    });
  }
  const first = await promptWithoutEcho('Passphrase: ');
  if (options.confirm && (await promptWithoutEcho('Confirm passphrase: ')) !== first) {
    throw new Failure({ exit: 'usage', what: 'the passphrases do not match' });
  }
  return first;
}

async function readPassphraseFile(file: string): Promise<string> {
  const passphrase = firstLine(await readInputText(file, (why) => unreadable(file, why)));
  if (passphrase === '') throw unreadable(file, 'its first line is empty');
  // All invalid bytes decode to this character, so a different passphrase would open the export.
  if (passphrase.includes('\ufffd')) throw unreadable(file, 'it contains invalid UTF-8; save it as UTF-8');
  return passphrase;
}

/** Exports up to format 16 used the undecoded line. Returns undefined if decoding makes no difference. */
export async function readOldFormatPassphrase(file: string): Promise<string | undefined> {
  const text = String(await readInputFile(file, (why) => unreadable(file, why)));
  return /[\0\ufeff\ufffd]/.test(text) ? firstLine(text) : undefined;
}

function firstLine(text: string): string {
  return text.split(/\r?\n/, 1)[0]!;
}

function unreadable(file: string, why: string): Failure {
  return new Failure({ exit: 'usage', what: `cannot read the passphrase file ${file} (${why})` });
}

/** Prompts on the terminal without echoing the input. */
export function promptWithoutEcho(prompt: string): Promise<string> {
  const { stdin, stderr } = process;
  stderr.write(prompt);
  return new Promise((resolve, reject) => {
    let text = '';
    const finish = (act: () => void) => {
      stdin.setRawMode(false);
      stdin.pause();
      stdin.off('data', onData);
      stderr.write('\n');
      act();
    };
    const onData = (chunk: Buffer) => {
      for (const character of chunk.toString('utf8')) {
        if (character === '\r' || character === '\n') return finish(() => resolve(text));
        if (character === '\u0003')
          return finish(() => reject(new Failure({ exit: 'interrupted', what: 'interrupted' })));
        text = character === '\u007f' ? text.slice(0, -1) : text + character;
      }
    };
    stdin.setRawMode(true);
    stdin.resume();
    stdin.on('data', onData);
  });
}
