import { Failure } from '../../base/failure.js';
import { readInputFile } from '../../base/input-file.js';
import { processTerminal } from '../output/terminal.js';

export async function readPassphrase(
  file: string | undefined,
  options: { readonly confirm: boolean },
): Promise<string> {
  if (file !== undefined) {
    // Existing exports were encrypted with the line as it is, so a byte order mark must remain part of the passphrase.
    const text = String(
      await readInputFile(
        file,
        (why) => new Failure({ exit: 'usage', what: `cannot read the passphrase file ${file} (${why})` }),
      ),
    );
    return text.split(/\r?\n/, 1)[0]!;
  }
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
